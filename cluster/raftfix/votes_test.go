package raftfix

import (
	"errors"
	"math"
	"sync/atomic"
	"testing"

	"github.com/hashicorp/raft"
)

// askVote asks for a vote in a term, as a server at an address.
func (f *follower) askVote(id, addr string, term uint64) (granted bool) {
	f.Helper()
	var answer raft.RequestVoteResponse
	must(f.T, f.peer.RequestVote("follower", f.addr, &raft.RequestVoteRequest{RPCHeader: header(id, addr), Term: term, LastLogIndex: 9, LastLogTerm: 9}, &answer))
	return answer.Granted
}

// Addresses move during an election: a second server asks from where the first one was.
//
// Fault: Servers swap or change their addresses during an election.
// Expected: A vote is for a server, wherever it is.
func TestVoteIsForAServerNotForAnAddress(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		s := raft.NewInmemStore()
		f := start(t, fixed, s, raft.NewInmemSnapshotStore())
		f.askVote("a", "host:1", 5)
		f.stop()
		f = start(t, fixed, s, raft.NewInmemSnapshotStore())
		return f.askVote("b", "host:1", 5) || !f.askVote("a", "host:2", 5) || !f.askVote("b", "host:1", 6)
	})
}

// crashingStore simulates a crash: it drops all writes after a given number.
type crashingStore struct {
	*raft.InmemStore
	left atomic.Int64
}

func (s *crashingStore) written() bool { return s.left.Add(-1) >= 0 }

func (s *crashingStore) Set(key, value []byte) error {
	if !s.written() {
		return errors.New("the process is gone")
	}
	return s.InmemStore.Set(key, value)
}

func (s *crashingStore) SetUint64(key []byte, value uint64) error {
	if !s.written() {
		return errors.New("the process is gone")
	}
	return s.InmemStore.SetUint64(key, value)
}

// A crash in the middle of a vote does not make the vote of an earlier term one of this
// term: whom that was for would get it whatever its log lacks.
//
// Fault: A node is killed while it writes down a vote.
// Expected: In that term it has voted for nobody, or for the intended candidate.
func TestVoteCutShortIsNone(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) (faulty bool) {
		for writes := int64(1); writes <= 3; writes++ { // the term, and two of the vote
			s := &crashingStore{InmemStore: raft.NewInmemStore()}
			s.left.Store(math.MaxInt)
			f := start(t, fixed, s, raft.NewInmemSnapshotStore())
			f.askVote("a", "host:1", 5)
			s.left.Store(writes)
			f.askVote("b", "host:2", 6)
			f.stop()
			must(t, s.StoreLog(&raft.Log{Index: 1, Term: 10}))
			faulty = faulty || start(t, fixed, s.InmemStore, raft.NewInmemSnapshotStore()).askVote("a", "host:1", 6)
		}
		return faulty
	})
}

// A candidate has voted for itself, and not for another server at its address.
func TestOwnVoteIsForTheServer(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		f := start(t, fixed, raft.NewInmemStore(), raft.NewInmemSnapshotStore())
		must(t, f.raft.BootstrapCluster(raft.Configuration{Servers: []raft.Server{{ID: "follower", Address: f.addr}, {ID: "a", Address: f.peer.LocalAddr()}}}).Error())
		must(t, f.peer.TimeoutNow("follower", f.addr, &raft.TimeoutNowRequest{RPCHeader: header("a", "host:1")}, &raft.TimeoutNowResponse{}))
		(<-f.peer.Consumer()).RespChan <- raft.RPCResponse{Response: &raft.RequestVoteResponse{}}
		return f.askVote("a", string(f.addr), 2)
	})
}

// A follower listens to a candidate that is its leader, but not to another server at the leader's
// address.
func TestCandidateIsTheLeaderById(t *testing.T) {
	t.Parallel()
	onlyTheLibrary(t, func(fixed bool) bool {
		f := start(t, fixed, raft.NewInmemStore(), raft.NewInmemSnapshotStore())
		f.send(raft.AppendEntriesRequest{Term: 2})
		return f.askVote("a", "leader:1", 3) || !f.askVote("leader", "host:2", 3)
	})
}
