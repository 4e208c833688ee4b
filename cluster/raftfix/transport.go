package raftfix

import (
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

// Deps are the stores of the Raft behind a Transport, and two callbacks.
type Deps struct {
	Log       raft.LogStore
	Snapshots raft.SnapshotStore
	// Seen is called for each message before Raft gets it.
	Seen func(command any)
	// Fatal must stop the process. The next start repairs the cause.
	Fatal func(error)
}

// Transport passes incoming messages through the fixes for hashicorp/raft#695 and #697, and for votes.
type Transport struct {
	*raft.NetworkTransport
	deps Deps
	raft atomic.Pointer[raft.Raft] // nil until Run

	consume, beats chan raft.RPC
	done           chan struct{}
	once           sync.Once
	draining       sync.WaitGroup
}

// NewTransport wraps a transport. Raft gets no message before Run.
func NewTransport(inner *raft.NetworkTransport, deps Deps) *Transport {
	return &Transport{NetworkTransport: inner, deps: deps, consume: make(chan raft.RPC), beats: make(chan raft.RPC, 1), done: make(chan struct{})}
}

// Consumer implements raft.Transport.
func (t *Transport) Consumer() <-chan raft.RPC { return t.consume }

// Close implements raft.WithClose.
func (t *Transport) Close() error {
	t.once.Do(func() { close(t.done) })
	return t.NetworkTransport.Close()
}

// Run hands messages to r until the transport is closed.
func (t *Transport) Run(r *raft.Raft) {
	t.raft.Store(r)
	defer t.draining.Wait()
	for {
		var rpc raft.RPC
		select {
		case rpc = <-t.NetworkTransport.Consumer():
		case rpc = <-t.beats:
		case <-t.done:
			return
		}
		t.deps.Seen(rpc.Command)
		switch command := rpc.Command.(type) {
		case *raft.RequestVoteRequest:
			identify(&command.RPCHeader)
		case *raft.RequestPreVoteRequest:
			identify(&command.RPCHeader)
		case *raft.AppendEntriesRequest:
			t.followSnapshot(command)
		case *raft.InstallSnapshotRequest:
			if !t.install(rpc, command) {
				return
			}
			continue
		}
		t.hand(rpc)
	}
}

func (t *Transport) hand(rpc raft.RPC) {
	select {
	case t.consume <- rpc:
	case <-t.done:
	}
}
