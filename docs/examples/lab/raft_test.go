package raft

import "testing"

var a, b, c = Entry{1, 101}, Entry{1, 102}, Entry{1, 103}

// start returns three servers that have elected the first one, and applied one command.
func start() []*Raft {
	servers := make([]*Raft, 3)
	for me := range servers {
		servers[me] = Make(servers, me, &Persister{}, make(chan ApplyMsg, 100))
	}
	servers[0].Become(Candidate, 1, 0)
	servers[1].Become(Follower, 1, 0)
	servers[2].Become(Follower, 1, 0)
	servers[0].Become(Leader, 1, 0)
	agree(servers, 0, a)
	return servers
}

func agree(servers []*Raft, previous int, entry Entry) {
	for _, server := range servers {
		server.AppendEntries(previous, entry)
	}
	for _, server := range servers {
		server.CommitNext()
	}
}

func TestAgree(t *testing.T) {
	agree(start(), 1, b)
}

func TestLateMessage(t *testing.T) {
	servers := start()
	servers[0].AppendEntries(1, b, c)
	servers[2].AppendEntries(1, b, c)
	servers[2].AppendEntries(0, a)
}

func TestCatchUp(t *testing.T) {
	servers := start()
	agree(servers[:2], 1, b)
	servers[1].Become(Candidate, 2, 1)
	servers[2].Become(Follower, 2, 1)
	servers[1].Become(Leader, 2, 1)
	t.Fatal("failed to reach agreement")
}
