package raftfix

import "github.com/hashicorp/raft"

// The library handles heartbeats on their connection's goroutine, so that a follower whose main
// loop waits for the disk is not considered dead. But it handles them like any other message from a
// leader, and so changes term and state concurrently with the main loop. A leader that is writing
// an entry can find itself in another leader's term, and replicates the entry with that term
// (hashicorp/raft#695).
//
// Here every heartbeat reaches Raft through its main loop. Only the response is sent early, and
// only if it confirms what is already true: this node follows that leader in that term. That
// changes no state. The heartbeat itself waits for the main loop, where it resets the follower's
// heartbeat timeout. The work that delayed the loop also resets that timeout, so the loop starts no
// election over heartbeats that it has not seen. One waiting heartbeat is enough.

// SetHeartbeatHandler implements raft.Transport. It ignores the library's handler.
func (t *Transport) SetHeartbeatHandler(func(raft.RPC)) {
	t.NetworkTransport.SetHeartbeatHandler(t.heartbeat)
}

// heartbeat receives a heartbeat from its connection, whose goroutine then waits for the response.
func (t *Transport) heartbeat(rpc raft.RPC) {
	a, ok := rpc.Command.(*raft.AppendEntriesRequest)
	if view := t.raft.Load(); ok && view != nil && followsIn(view, raft.ServerID(a.ID), a.Term) {
		rpc.Respond(&raft.AppendEntriesResponse{
			RPCHeader: raft.RPCHeader{ProtocolVersion: a.ProtocolVersion}, Term: a.Term, LastLog: view.LastIndex(), Success: true,
		}, nil)
		select {
		case t.beats <- raft.RPC{Command: a, RespChan: make(chan raft.RPCResponse, 1)}:
		default: // a heartbeat is already waiting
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
