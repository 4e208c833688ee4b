package raftfix

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// A follower of the library does not compare a snapshot with its log (hashicorp/raft#697). So it
//
//   - refuses entries that follow its own snapshot once it has later ones, as after a lost answer;
//   - installs a snapshot that it has no need of, and deletes acknowledged entries for it;
//   - goes on counting entries that a snapshot has replaced.
//
// Each ends in snapshots without end, or in a panic.

// inLog tells whether the log has an entry.
func (t *Transport) inLog(index, term uint64) bool {
	var entry raft.Log
	return index <= t.raft.Load().LastIndex() && t.deps.Log.GetLog(index, &entry) == nil && entry.Term == term
}

// snapshotEnd is the last entry of a snapshot.
type snapshotEnd struct{ index, term uint64 }

func (t *Transport) newestSnapshot() snapshotEnd {
	list, err := t.deps.Snapshots.List()
	if err != nil || len(list) == 0 || list[0].Index > t.raft.Load().LastIndex() {
		return snapshotEnd{}
	}
	return snapshotEnd{list[0].Index, list[0].Term}
}

// covers tells whether the snapshot holds an entry of the leader. It holds only committed entries,
// and every later leader has those too.
func (s snapshotEnd) covers(index, term uint64) bool {
	return index < s.index && term <= s.term || index == s.index && term == s.term
}

// followSnapshot checks the beginning of a message against the snapshot, and then spares the
// library its own check.
func (t *Transport) followSnapshot(a *raft.AppendEntriesRequest) {
	if a.PrevLogEntry == 0 && len(a.Entries) == 0 || a.PrevLogEntry > 0 && t.inLog(a.PrevLogEntry, a.PrevLogTerm) {
		return
	}
	snapshot, index, term, rest := t.newestSnapshot(), a.PrevLogEntry, a.PrevLogTerm, a.Entries
	for len(rest) > 0 && index < snapshot.index {
		index, term, rest = rest[0].Index, rest[0].Term, rest[1:]
	}
	if !snapshot.covers(index, term) {
		return
	}
	// Entries beyond the message may be those of another leader.
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, index+uint64(len(rest)))
	a.PrevLogEntry, a.PrevLogTerm, a.Entries = 0, 0, rest
}

// install takes a snapshot from the leader, and reports whether Raft can go on.
func (t *Transport) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) bool {
	r := t.raft.Load()
	// Raft takes this empty message, and ignores it, once it has written the entries before.
	t.hand(raft.RPC{RespChan: make(chan raft.RPCResponse, 1)})
	// The term comes first: from then on no earlier leader changes the log.
	if term := r.CurrentTerm(); t.inLog(req.LastLogIndex, req.LastLogTerm) || t.newestSnapshot().covers(req.LastLogIndex, req.LastLogTerm) {
		// The leader reads the answer only after it has sent all. One of a later term tries again,
		// by when its heartbeat has brought that term.
		t.draining.Go(func() {
			_, err := io.Copy(io.Discard, rpc.Reader)
			rpc.Respond(&raft.InstallSnapshotResponse{Term: term, Success: term == req.Term && err == nil}, err)
		})
		return true
	}
	before := r.LastIndex()
	answers := make(chan raft.RPCResponse, 1)
	t.hand(raft.RPC{Command: req, Reader: rpc.Reader, RespChan: answers})
	select {
	case answer := <-answers:
		defer rpc.Respond(answer.Response, answer.Error)
		if installed, _ := answer.Response.(*raft.InstallSnapshotResponse); installed == nil || !installed.Success ||
			before < req.LastLogIndex && r.LastIndex() == req.LastLogIndex {
			return true
		}
		// The library reads the end of its log only when it starts.
		t.deps.Fatal(errors.Join(fmt.Errorf(
			"the snapshot of index %d has replaced uncommitted entries, and Raft still counts them (hashicorp/raft#697): start this node again", req.LastLogIndex),
			t.dropLog()))
	case <-t.done:
	}
	return false
}

// dropLog deletes the entries that the library has left in a log store that allows gaps.
func (t *Transport) dropLog() error {
	first, ferr := t.deps.Log.FirstIndex()
	last, lerr := t.deps.Log.LastIndex()
	if err := errors.Join(ferr, lerr); err != nil || last == 0 {
		return err
	}
	return t.deps.Log.DeleteRange(first, last)
}
