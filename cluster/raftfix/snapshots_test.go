package raftfix

import (
	"strings"
	"sync"
	"testing"

	"github.com/hashicorp/raft"
)

// gapless is a log store like raft-wal: the library empties it after a snapshot.
type gapless struct{ *raft.InmemStore }

func (gapless) IsMonotonic() bool { return true }

var logStores = map[string]func() store{
	"like boltdb": func() store { return raft.NewInmemStore() },
	"like wal":    func() store { return gapless{raft.NewInmemStore()} },
}

// install sends, in a term, the snapshot that ends with entry 10 of term 2.
func (f *follower) install(term uint64) bool { return f.installUpTo(term, 10) }

func (f *follower) installUpTo(term, index uint64) bool {
	f.Helper()
	var answer raft.InstallSnapshotResponse
	must(f.T, f.peer.InstallSnapshot("follower", f.addr, &raft.InstallSnapshotRequest{
		RPCHeader: header("leader", "leader:1"), SnapshotVersion: raft.SnapshotVersionMax, Term: term, LastLogIndex: index, LastLogTerm: 2,
		Configuration: raft.EncodeConfiguration(raft.Configuration{}), Size: 5,
	}, &answer, strings.NewReader("state")))
	return answer.Success
}

func afterSnapshot(term, last uint64) raft.AppendEntriesRequest {
	return raft.AppendEntriesRequest{Term: term, PrevLogEntry: 10, PrevLogTerm: 2, Entries: entries(term, 11, last)}
}

// Fault: A node installed a snapshot, and its answer to the first entries is lost.
// Expected: It accepts them again, without another snapshot.
func TestLostAnswersAfterASnapshot(t *testing.T) {
	t.Parallel()
	for _, newStore := range logStores {
		onlyTheLibrary(t, func(fixed bool) bool {
			f := start(t, fixed, newStore(), raft.NewInmemSnapshotStore())
			f.install(2)
			for lost := range uint64(101) {
				if !f.send(afterSnapshot(2, 11+lost)) {
					return true
				}
			}
			return f.raft.LastIndex() != 111
		})
	}
}

func TestOnlyCheckedEntriesAreCommitted(t *testing.T) {
	t.Parallel()
	f := start(t, true, raft.NewInmemStore(), raft.NewInmemSnapshotStore())
	f.install(2)
	f.send(afterSnapshot(2, 15))
	if f.send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 1}) {
		t.Error("a previous entry of another term was taken")
	}
	if !f.send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 10, PrevLogTerm: 2, LeaderCommitIndex: 15}) || f.raft.CommitIndex() != 10 {
		t.Errorf("got commit index %d, want 10: the later entries are those of the former leader", f.raft.CommitIndex())
	}
}

func TestNeedlessSnapshotKeepsTheLog(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		s := gapless{raft.NewInmemStore()}
		f := start(t, fixed, s, raft.NewInmemSnapshotStore())
		f.send(raft.AppendEntriesRequest{Term: 2, Entries: entries(2, 1, 15)})
		if f.install(1) || !f.install(2) {
			t.Error("want the snapshot refused in term 1, and taken in term 2")
		}
		return s.GetLog(15, &raft.Log{}) != nil
	})
}

// Fault: A node is sent a snapshot, and its own log reaches beyond it with uncommitted entries.
// Expected: The node installs the snapshot and exits, because the library would go on counting
// those entries. It can be started again.
func TestSnapshotOverALongerLog(t *testing.T) {
	t.Parallel()
	for _, newStore := range logStores {
		for _, last := range []uint64{10, 15} {
			onlyTheLibrary(t, func(fixed bool) bool {
				s, snapshots := newStore(), raft.NewInmemSnapshotStore()
				f := start(t, fixed, s, snapshots)
				f.send(raft.AppendEntriesRequest{Term: 1, Entries: entries(1, 1, last)})
				f.install(2)
				if fixed {
					if err := <-f.fatal; !strings.Contains(err.Error(), "start this node again") {
						t.Errorf("got %v, want advice to start again", err)
					}
					f.stop()
					f = start(t, fixed, s, snapshots)
				}
				return !f.send(afterSnapshot(2, 11)) || s.GetLog(9, &raft.Log{}) == nil
			})
		}
	}
}

// A leader walks back past the follower's snapshot when the follower refuses for another reason.
func TestOlderSnapshotKeepsTheLog(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		s := gapless{raft.NewInmemStore()}
		f := start(t, fixed, s, raft.NewInmemSnapshotStore())
		f.install(2)
		f.send(afterSnapshot(2, 15))
		if !f.installUpTo(2, 5) || s.GetLog(15, &raft.Log{}) != nil {
			return true
		}
		if f.send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 2, Entries: entries(3, 6, 7)}) {
			t.Error("entries of a later term than the snapshot's passed for a part of it")
		}
		return !f.send(raft.AppendEntriesRequest{Term: 3, PrevLogEntry: 5, PrevLogTerm: 2, Entries: entries(2, 6, 20)}) || f.raft.LastIndex() != 20
	})
}

// slowStore holds its only write back until release is closed.
type slowStore struct {
	gapless
	writing, release chan struct{}
}

func (s slowStore) StoreLogs(entries []*raft.Log) error {
	close(s.writing)
	<-s.release
	return s.gapless.StoreLogs(entries)
}

// A snapshot is compared with the log only after the entries before it are written.
func TestSnapshotWaitsForEarlierEntries(t *testing.T) {
	t.Parallel()
	s := slowStore{gapless{raft.NewInmemStore()}, make(chan struct{}), make(chan struct{})}
	f := start(t, true, s, raft.NewInmemSnapshotStore())
	var others sync.WaitGroup
	others.Go(func() { f.send(raft.AppendEntriesRequest{Term: 2, Entries: entries(2, 1, 15)}) })
	<-s.writing
	<-f.seen
	others.Go(func() {
		<-f.seen
		close(s.release)
	})
	f.install(2)
	others.Wait()
	if err := s.GetLog(15, &raft.Log{}); err != nil {
		t.Errorf("acknowledged entry 15: %v", err)
	}
}
