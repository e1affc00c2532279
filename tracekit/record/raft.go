// This file prints a Raft server's state whenever it changes, so that tracekit can check it.
//
//  1. In your Raft struct, change the type of mu to tracedMutex.
//  2. In Make, call rf.startTracing() after readPersist and before any goroutine starts.
//  3. Replace each `rf.applyCh <- msg` with `rf.tracedSend(rf.applyCh, msg)`.
//  4. Adapt stateToTrace to your own names.
//
// Then run: go test -run Rejoin | tracekit analyze -

package raft

import (
	"encoding/json"
	"fmt"
	"hash/crc32"
	"path"
	"runtime"
	"strings"
	"sync"
	"time"
)

// stateToTrace runs while rf.mu is held. Indexes count from 1, as in the paper.
func (rf *Raft) stateToTrace() (s tracedState) {
	s.term = int(rf.currentTerm)
	s.vote = int(rf.votedFor) // -1 for nobody
	s.isLeader = rf.role == Leader
	s.isCandidate = rf.role == Candidate
	s.commit = int(rf.commitIndex)
	s.next = rf.nextIndex

	// Comment these two out until you have snapshots.
	s.snapshotIndex = int(rf.lastIncludedIndex)
	s.snapshotTerm = int(rf.lastIncludedTerm)

	// List the entries after the snapshot. Remove [1:] unless log[0] is always a placeholder.
	for _, entry := range rf.log[1:] {
		s.addEntry(int(entry.Term), entry.Command)
	}
	return s
}

// tracedSend prints a message and sends it to the service.
// If your lab has the package raftapi, import it and write raftapi.ApplyMsg.
func (rf *Raft) tracedSend(applyCh chan<- ApplyMsg, msg ApplyMsg) {
	rf.mu.sending <- true
	defer func() { <-rf.mu.sending }()
	if msg.CommandValid {
		fields := fmt.Sprintf("index=%d command=%s", msg.CommandIndex, tracedCommand(msg.Command))
		rf.mu.print("apply", fields, tracedCallers())
	}
	if msg.SnapshotValid { // Remove this block if your ApplyMsg has no snapshots.
		rf.mu.print("install", fmt.Sprintf("index=%d", msg.SnapshotIndex), tracedCallers())
	}
	applyCh <- msg
}

// The rest uses only the skeleton's names: mu, me, peers, persister and killed.

type tracedRun struct{ term, length int }

type tracedState struct {
	term, vote, commit, snapshotIndex, snapshotTerm int
	isLeader, isCandidate                           bool
	next, lastCommand                               interface{}
	log                                             []tracedRun
}

func (s *tracedState) addEntry(term int, command interface{}) {
	if term <= 0 { // This is a placeholder.
		return
	}
	s.lastCommand = command
	if len(s.log) == 0 || s.log[len(s.log)-1].term != term {
		s.log = append(s.log, tracedRun{term: term})
	}
	s.log[len(s.log)-1].length++
}

func (s tracedState) String() string {
	role := "follower"
	if s.isLeader {
		role = "leader next=" + strings.ReplaceAll(strings.Trim(fmt.Sprint(s.next), "[]"), " ", ",")
	} else if s.isCandidate {
		role = "candidate"
	}
	var runs []string
	for _, run := range s.log {
		runs = append(runs, fmt.Sprintf("%dx%d", run.term, run.length))
	}
	return fmt.Sprintf("term=%d role=%s vote=%d commit=%d snapshot=%d:%d log=%s",
		s.term, role, s.vote, s.commit, s.snapshotIndex, s.snapshotTerm, strings.Join(runs, ","))
}

// tracedMutex takes the place of a sync.Mutex or a sync.RWMutex.
type tracedMutex struct {
	sync.RWMutex
	rf        *Raft
	lastState string
	watchdog  *time.Timer
	sending   chan bool // Senders queue here, so they print in the order in which they send.
	life, seq int
	isStopped bool
}

// tracedOutput keeps the lines of all servers in the order of their times.
var tracedOutput sync.Mutex
var tracedLives int

func (rf *Raft) startTracing() {
	m := &rf.mu
	tracedOutput.Lock()
	tracedLives++
	m.life = tracedLives
	tracedOutput.Unlock()
	m.sending = make(chan bool, 1)
	m.lastState = rf.stateToTrace().String()
	m.rf = rf
	m.print("start", fmt.Sprintf("servers=%d %s", len(rf.peers), m.withSaved()), tracedCallers())
}

func (m *tracedMutex) Lock() {
	m.RWMutex.Lock()
	if m.rf != nil {
		callers := tracedCallers()
		m.watchdog = time.AfterFunc(2*time.Second, func() { m.print("held", "seconds=2", callers) })
	}
}

func (m *tracedMutex) Unlock() {
	defer m.RWMutex.Unlock()
	if m.rf == nil {
		return
	}
	wasHeldLong := m.watchdog != nil && !m.watchdog.Stop()
	state := m.rf.stateToTrace()
	text := state.String()
	if text == m.lastState && !wasHeldLong && !m.rf.killed() {
		return
	}
	m.lastState = text
	fields := m.withSaved()
	if state.isLeader && len(state.log) > 0 {
		fields += " command=" + tracedCommand(state.lastCommand)
	}
	m.print("state", fields, tracedCallers())
}

// withSaved adds a checksum of the disk, which shows the steps that survive a crash.
func (m *tracedMutex) withSaved() string {
	return fmt.Sprintf("%s saved=%x", m.lastState, crc32.ChecksumIEEE(m.rf.persister.ReadRaftState()))
}

func (m *tracedMutex) print(event, fields string, callers []uintptr) {
	fields += " " + tracedPlace(callers) + " "
	tracedOutput.Lock()
	defer tracedOutput.Unlock()
	if m.isStopped {
		return
	}
	if m.rf.killed() { // Its goroutines may go on, but nobody hears from them.
		m.isStopped = true
		event, fields = "stop", ""
	}
	fmt.Printf("%s tracekit-raft/1 %s server=%d %slife=%d seq=%d\n",
		time.Now().Format("2006-01-02T15:04:05.000000Z07:00"), event, m.rf.me, fields, m.life, m.seq)
	m.seq++
}

func tracedCallers() []uintptr {
	callers := make([]uintptr, 24)
	return callers[:runtime.Callers(3, callers)]
}

// tracedPlace names your functions on a stack, from the inside out, and the test that called them.
func tracedPlace(callers []uintptr) string {
	_, ownFile, _, _ := runtime.Caller(0)
	var names []string
	var file, test string
	frames := runtime.CallersFrames(callers)
	for frame, more := frames.Next(); more; frame, more = frames.Next() {
		_, name := path.Split(frame.Function)
		name = strings.TrimPrefix(name[strings.Index(name, ".")+1:], "(*Raft).")
		name = strings.Split(name, ".func")[0]
		onlyLocks := strings.TrimPrefix(strings.ToLower(name), "un") == "lock"
		isTester := strings.HasSuffix(frame.File, "test.go") || path.Base(frame.File) == "config.go"
		if strings.HasPrefix(name, "Test") {
			test = " test=" + name
		} else if path.Dir(frame.File) == path.Dir(ownFile) && !onlyLocks && !isTester {
			if names == nil {
				file = path.Base(frame.File)
			}
			names = append(names, name)
		}
	}
	return fmt.Sprintf("in=%s file=%s%s", strings.Join(names, ","), file, test)
}

// tracedCommand spells a command the same way before and after it has crossed the network,
// which follows pointers, drops private fields and turns empty collections into nil.
func tracedCommand(command interface{}) string {
	encoded, err := json.Marshal(command)
	if err != nil {
		return ""
	}
	text := strings.NewReplacer("[]", "null", "{}", "null", `""`, "null").Replace(string(encoded))
	if len(text) > 24 || strings.Contains(text, " ") {
		return fmt.Sprintf("#%08x", crc32.ChecksumIEEE([]byte(text)))
	}
	return text
}
