// Tests whose output test_real_runners.py reads. The environment chooses what they do.
package depot

import (
	"fmt"
	"log"
	"os"
	"runtime/pprof"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"
)

var clusters int32

// work starts new servers, elects a leader, uses a new store and handles an order.
func work(t *testing.T) {
	say := log.Printf
	if os.Getenv("SAY") == "t.Logf" {
		say = t.Logf
	}
	n := atomic.AddInt32(&clusters, 1)
	lines := []string{
		fmt.Sprintf("n%d leads term 1", n), "c1 got nil", fmt.Sprintf("c1 put %d", n),
		fmt.Sprintf("c1 got %d", n), "queued order=ord-1",
		fmt.Sprintf("charged order=ord-1 card=%d", n),
	}
	if os.Getenv("BUG") != "" && n == 2 {
		lines = append(lines, "n9 leads term 1", "c1 got nil", "charged order=ord-1 card=9")
	}
	for _, line := range lines {
		say("%s", line)
		time.Sleep(2 * time.Millisecond)
	}
}

func TestPlain(t *testing.T) { work(t) }

func TestSubtests(t *testing.T) {
	t.Run("tcp", func(t *testing.T) {
		t.Run("three", work)
		t.Run("five", work)
	})
	t.Run("udp", work)
}

var meeting sync.WaitGroup

func init() { meeting.Add(2) }

func together(t *testing.T) {
	t.Parallel()
	meeting.Done()
	meeting.Wait()
	work(t)
}

func TestParallelA(t *testing.T) { together(t) }
func TestParallelB(t *testing.T) { together(t) }

func TestTogether(t *testing.T) {
	t.Run("a", together)
	t.Run("b", together)
}

func awaitReply(replies chan int) {
	<-replies // hangs
}

var failures = map[string]func(t *testing.T){
	"fatal": func(t *testing.T) { t.Fatalf("shelf 3 is empty") },
	"error": func(t *testing.T) {
		t.Errorf("shelf count is 3, want 4")
		t.Log("cleaning up")
	},
	"block": func(t *testing.T) {
		t.Errorf("\n\tError Trace:\tdepot_test.go:1\n\tError:      \tNot equal:\n\t\texpected: 4")
	},
	"exit": func(t *testing.T) { log.Fatal("the disk is gone") },
	"panic": func(t *testing.T) {
		panic("no such shelf") // panics
	},
	"hang": func(t *testing.T) { awaitReply(make(chan int)) },
	"abort": func(t *testing.T) {
		time.AfterFunc(200*time.Millisecond, func() { syscall.Kill(os.Getpid(), syscall.SIGABRT) })
		awaitReply(make(chan int))
	},
	"watchdog": func(t *testing.T) {
		time.AfterFunc(200*time.Millisecond, func() {
			pprof.Lookup("goroutine").WriteTo(os.Stderr, 2)
			os.Exit(3)
		})
		awaitReply(make(chan int))
	},
	"race": func(t *testing.T) {
		stock := 0
		go func() {
			stock++ // races
		}()
		time.Sleep(50 * time.Millisecond)
		stock++
	},
}

func TestFails(t *testing.T) {
	work(t)
	t.Run("first", func(t *testing.T) { t.Log("all is well") })
	t.Run("second", failures[os.Getenv("FAILURE")])
	t.Run("third", func(t *testing.T) { t.Log("all is well") })
}
