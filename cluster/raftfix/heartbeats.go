package raftfix

import "github.com/hashicorp/raft"

// The library takes heartbeats on the goroutine of their connection, so that a follower
// whose main loop waits for its disk is not taken for dead. But it takes them like any
// other message of a leader, and so changes term and state beside the main loop, which
// may be anywhere: a leader that writes an entry finds itself in a term that another one
// leads, and replicates the entry as one of that term (hashicorp/raft#695).
//
// Here every heartbeat reaches Raft through its main loop. Only the answer to one is
// given beside it, and only where it says what holds anyway: this node follows that
// leader in that term. Nothing is changed for it. The heartbeat itself waits for the
// main loop, where it restarts the follower's patience with its leader. As what the loop
// was busy with ends with the same, a loop that was held up does not begin an election
// for the heartbeats that it has not seen. One that waits is enough.

// SetHeartbeatHandler implements raft.Transport. The library's own handler is left out.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(t.heartbeat)
}

// heartbeat takes one from its connection, whose goroutine then waits for the answer.
func (t *Transport) heartbeat(rpc raft.RPC) {
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if view := t.raft.Load(); ok && view != nil && followsIn(view, raft.ServerID(a.ID), a.Term) {
		rpc.Respond(&raft.AppendEntriesResponse{
			RPCHeader: raft.RPCHeader{ProtocolVersion: a.ProtocolVersion}, Term: a.Term, LastLog: view.LastIndex(), Success: true,
		}, nil)
		select {
		case t.beats <- raft.RPC{Command: a, RespChan: make(chan raft.RPCResponse, 1)}:
		default: // one waits already
		}
		return
	}
	select {
	case t.beats <- rpc:
	case <-t.done:
		rpc.Respond(nil, raft.ErrTransportShutdown)
	}
}

// followsIn reports whether a Raft follows leader in term.
func followsIn(r *raft.Raft, leader raft.ServerID, term uint64) bool {
	_, known := r.LeaderWithID()
	return known == leader && r.State() == raft.Follower && r.CurrentTerm() == term
}
