package raftfix

import (
	"io"
	"sync"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

type store interface {
	raft.LogStore
	raft.StableStore
}

// follower is a real Raft instance. The test plays all other servers.
type follower struct {
	*testing.T
	raft  *raft.Raft
	addr  raft.ServerAddress
	peer  *raft.NetworkTransport
	seen  chan any
	fatal chan error
	stop  func()
}

type noState struct{}

func (noState) Apply(*raft.Log) any                 { return nil }
func (noState) Snapshot() (raft.FSMSnapshot, error) { return nil, io.EOF }
func (noState) Restore(r io.ReadCloser) error       { return r.Close() }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func listen(t *testing.T) *raft.NetworkTransport {
	t.Helper()
	transport, err := raft.NewTCPTransport("127.0.0.1:0", nil, 0, time.Minute, io.Discard)
	must(t, err)
	t.Cleanup(func() { _ = transport.Close() })
	return transport
}

// start runs a Raft with the fixes, or the bare library.
func start(t *testing.T, fixed bool, s store, snapshots raft.SnapshotStore) *follower {
	t.Helper()
	inner := listen(t)
	f := &follower{T: t, addr: inner.LocalAddr(), peer: listen(t), seen: make(chan any, 1000), fatal: make(chan error, 1)}
	cfg := raft.DefaultConfig()
	cfg.LocalID, cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LogOutput = "follower", time.Hour, time.Hour, io.Discard
	var running sync.WaitGroup
	var err error
	if fixed {
		transport := NewTransport(inner, Deps{Log: s, Snapshots: snapshots, Seen: func(c any) { f.seen <- c }, Fatal: func(err error) { f.fatal <- err }})
		f.raft, err = raft.NewRaft(cfg, noState{}, s, NewVotes(s, cfg.LocalID, f.addr), snapshots, transport)
		running.Go(func() { transport.Run(f.raft) })
	} else {
		f.raft, err = raft.NewRaft(cfg, noState{}, s, s, snapshots, inner)
	}
	must(t, err)
	f.stop = func() {
		must(t, f.raft.Shutdown().Error())
		running.Wait()
	}
	t.Cleanup(f.stop)
	return f
}

// onlyTheLibrary runs a scenario that reports whether a fault shows: with the fixes it must not,
// and without them it must.
func onlyTheLibrary(t *testing.T, faulty func(fixed bool) bool) {
	t.Helper()
	if faulty(true) {
		t.Error("the fault shows despite the fix")
	}
	if !faulty(false) {
		t.Error("the bare library does not have the fault any more: remove the fix")
	}
}

func header(id, addr string) raft.RPCHeader {
	return raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax, ID: []byte(id), Addr: []byte(addr)}
}

// send sends a message of the leader, and reports whether it was taken.
func (f *follower) send(a raft.AppendEntriesRequest) bool {
	a.RPCHeader = header("leader", "leader:1")
	var answer raft.AppendEntriesResponse
	if err := f.peer.AppendEntries("follower", f.addr, &a, &answer); err != nil {
		f.Error(err)
	}
	return answer.Success
}

// entries are of one term, at the indexes from first to last.
func entries(term, first, last uint64) (out []*raft.Log) {
	for i := first; i <= last; i++ {
		out = append(out, &raft.Log{Index: i, Term: term})
	}
	return out
}
