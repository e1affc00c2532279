// Drives the manual's History from concurrent clients. The test fills in the page's two calls.
package main

import (
	"fmt"
	"os"
	"sync"
)

const awkward = "\"\\\n\t\x01%s é😀\u2028"

type Store struct {
	entries     sync.Map
	dropsWrites bool
	timesOut    bool
}

func (s *Store) Put(key, value string) error {
	if !s.dropsWrites {
		s.entries.Store(key, value)
	}
	if s.timesOut {
		return os.ErrDeadlineExceeded
	}
	return nil
}

func (s *Store) Get(key string) (any, error) {
	if s.timesOut {
		return nil, os.ErrDeadlineExceeded
	}
	value, _ := s.entries.Load(key)
	return value, nil
}

var store Store
var history *History

func write(client, key, value string) error {
	// WRITE
	return err
}

func read(client, key string) (any, error) {
	// READ
	return value, err
}

func runClients() {
	var clients sync.WaitGroup
	for number := 0; number < 4; number++ {
		client := fmt.Sprint("c", number)
		clients.Add(1)
		go func() {
			defer clients.Done()
			for step := 0; step < 200; step++ {
				read(client, "shared")
				write(client, "shared", fmt.Sprint(client, "-", step))
			}
		}()
	}
	clients.Wait()
}

// The write takes effect only after its client has given up and read the old value.
func timeOut() {
	write("c0", "slow", "early")
	store.dropsWrites = true
	store.timesOut = true
	if write("c0", "slow", "late") == nil {
		panic("the caller did not get the error")
	}
	read("c0", "slow")
	store.dropsWrites = false
	store.timesOut = false
	read("c0", "slow")
	store.Put("slow", "late")
	read("c0", "slow")
}

func main() {
	file, err := os.Create("history.jsonl")
	if err != nil {
		panic(err)
	}
	defer file.Close()
	history = &History{Out: file}

	runClients()
	timeOut()
	write(awkward, awkward, awkward)
	read(awkward, awkward)

	store.dropsWrites = os.Args[1] == "buggy"
	write("c1", "cart", "book")
	read("c1", "cart")
}
