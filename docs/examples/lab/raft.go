// Package raft stands in for a lab. It has no elections, timers or network: its tests tell each
// server what to do. It compiles once tracekit.go lies beside it.
package raft

import (
	"encoding/json"
	"sync/atomic"
)

const (
	Follower = iota
	Candidate
	Leader
)

type Entry struct {
	Term    int
	Command interface{}
}

type ApplyMsg struct {
	CommandValid, SnapshotValid bool
	CommandIndex, SnapshotIndex int
	Command                     interface{}
}

type Persister struct{ state []byte }

func (p *Persister) ReadRaftState() []byte { return p.state }

type Raft struct {
	mu        tracedMutex // Step 1.
	peers     []*Raft
	persister *Persister
	applyCh   chan ApplyMsg
	me        int
	dead      int32

	role, currentTerm, votedFor, commitIndex int
	lastIncludedIndex, lastIncludedTerm      int
	log                                      []Entry
	nextIndex                                []int
}

func Make(peers []*Raft, me int, persister *Persister, applyCh chan ApplyMsg) *Raft {
	rf := &Raft{peers: peers, me: me, persister: persister, applyCh: applyCh}
	rf.votedFor = -1
	rf.log = []Entry{{}}
	json.Unmarshal(persister.state, rf.persistent())
	rf.startTracing() // Step 2.
	return rf
}

func (rf *Raft) persistent() *[]interface{} {
	return &[]interface{}{&rf.currentTerm, &rf.votedFor, &rf.log}
}

func (rf *Raft) persist()     { rf.persister.state, _ = json.Marshal(rf.persistent()) }
func (rf *Raft) Kill()        { atomic.StoreInt32(&rf.dead, 1) }
func (rf *Raft) killed() bool { return atomic.LoadInt32(&rf.dead) == 1 }

func (rf *Raft) Become(role, term, vote int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.role, rf.currentTerm, rf.votedFor = role, term, vote
	rf.nextIndex = []int{len(rf.log), len(rf.log), len(rf.log)}
	rf.persist()
}

func (rf *Raft) AppendEntries(previous int, entries ...Entry) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.log = append(rf.log[:previous+1], entries...)
	rf.persist()
}

func (rf *Raft) CommitNext() {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.commitIndex++
	msg := ApplyMsg{CommandValid: true, CommandIndex: rf.commitIndex}
	msg.Command = rf.log[rf.commitIndex].Command
	rf.tracedSend(rf.applyCh, msg) // Step 3.
}
