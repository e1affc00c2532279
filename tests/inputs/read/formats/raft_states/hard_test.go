package raft

import (
	"sync"
	"testing"
	"time"
)

func TestCrash(t *testing.T) {
	servers := start()
	old := servers[2]
	disk := *old.persister
	old.Become(Candidate, 2, 2) // The tester has already copied the disk.
	old.Kill()
	servers[2] = Make(servers, 2, &disk, old.applyCh)
	old.Become(Leader, 1, 2)
	servers[2].CommitNext()
	agree(servers, 1, b)
}

func TestConcurrent(t *testing.T) {
	servers := start()
	var done sync.WaitGroup
	for index := 1; index <= 20; index++ {
		for _, server := range servers {
			server.AppendEntries(index, Entry{1, "a long command, which has spaces"})
		}
		for _, server := range servers {
			done.Add(1)
			go func(server *Raft) {
				defer done.Done()
				server.CommitNext()
			}(server)
		}
	}
	done.Wait()

	changed := sync.NewCond(&servers[0].mu)
	changed.L.Lock()
	go func() {
		servers[0].mu.RLock()
		defer servers[0].mu.RUnlock()
		changed.Signal()
	}()
	changed.Wait()
	changed.L.Unlock()
}

func TestCommandsAfterTheNetwork(t *testing.T) {
	type op struct {
		Keys    []string
		private int
	}
	servers := start()
	servers[0].AppendEntries(1, Entry{1, &op{[]string{}, 7}})
	servers[1].AppendEntries(1, Entry{1, op{}})
	servers[0].CommitNext()
	servers[1].CommitNext()
}

func TestDeadlock(t *testing.T) {
	servers := start()
	agree(servers[:2], 1, b)
	blocked := servers[2]
	blocked.AppendEntries(1, b)
	blocked.applyCh = make(chan ApplyMsg)
	linesAfterWarning := blocked.mu.seq + 2
	go blocked.CommitNext()
	for hasWarned := false; !hasWarned; time.Sleep(50 * time.Millisecond) {
		tracedOutput.Lock()
		hasWarned = blocked.mu.seq == linesAfterWarning
		tracedOutput.Unlock()
	}
	t.Fatal("failed to reach agreement")
}
