package raftfix

import (
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// heldStore holds the write of entries.
type heldStore struct {
	*raft.InmemStore
	held, release chan struct{}
}

func (s heldStore) StoreLogs(entries []*raft.Log) error {
	close(s.held)
	<-s.release
	return s.InmemStore.StoreLogs(entries)
}

// busy returns a follower of term 2 whose main loop writes an entry until release.
func busy(t *testing.T, fixed bool) (f *follower, release func()) {
	t.Helper()
	s := heldStore{raft.NewInmemStore(), make(chan struct{}), make(chan struct{})}
	f = start(t, fixed, s, raft.NewInmemSnapshotStore())
	var writing sync.WaitGroup
	writing.Go(func() { f.send(raft.AppendEntriesRequest{Term: 2, Entries: entries(2, 1, 1)}) })
	<-s.held
	return f, func() { close(s.release); writing.Wait() }
}

// Fault: A later leader's heartbeat comes while the leader writes an entry.
// Expected: The entry is of the term in which it was proposed.
func TestHeartbeatChangesNothingBesideTheMainLoop(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		f, release := busy(t, fixed)
		for len(f.seen) > 0 {
			<-f.seen
		}
		answered := make(chan struct{})
		go func() { defer close(answered); f.send(raft.AppendEntriesRequest{Term: 9}) }()
		select {
		case <-f.seen:
		case <-answered:
		}
		during := f.raft.CurrentTerm()
		release()
		if <-answered; f.raft.CurrentTerm() != 9 {
			t.Error("the heartbeat was not taken after the write")
		}
		return during != 2
	})
}

func TestBusyFollowerAnswersItsLeader(t *testing.T) {
	t.Parallel()
	f, release := busy(t, true)
	defer release()
	for range 5 {
		if !f.send(raft.AppendEntriesRequest{Term: 2}) {
			t.Error("a heartbeat was refused")
		}
	}
}
