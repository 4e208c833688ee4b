package raftfix

import (
	"errors"
	"fmt"
	"io"

	"github.com/hashicorp/raft"
)

// The library's follower does not compare a snapshot with its log (hashicorp/raft#697). So it
//
//   - refuses entries that follow its own snapshot if it has later ones, as after a lost response;
//   - installs a snapshot that it does not need, and deletes acknowledged entries for it;
//   - keeps counting entries that a snapshot has replaced.
//
// Each case leads to an endless series of snapshots, or to a panic.

// inLog reports whether the log has an entry.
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

// covers reports whether the snapshot includes an entry of the leader. A snapshot holds only
// committed entries, and every later leader has those too.
func (s snapshotEnd) covers(index, term uint64) bool {
	return index < s.index && term <= s.term || index == s.index && term == s.term
}

// followSnapshot checks the beginning of a message against the snapshot, and then makes the library
// skip its own check.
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
	// Entries beyond the message may come from another leader.
	a.LeaderCommitIndex = min(a.LeaderCommitIndex, index+uint64(len(rest)))
	a.PrevLogEntry, a.PrevLogTerm, a.Entries = 0, 0, rest
}

// install handles a snapshot from the leader, and reports whether Raft can continue.
func (t *Transport) install(rpc raft.RPC, req *raft.InstallSnapshotRequest) bool {
	r := t.raft.Load()
	// Raft receives and ignores this empty message only after it has written the earlier entries.
	t.hand(raft.RPC{RespChan: make(chan raft.RPCResponse, 1)})
	// Read the term first: from then on, no earlier leader can change the log.
	if term := r.CurrentTerm(); t.inLog(req.LastLogIndex, req.LastLogTerm) || t.newestSnapshot().covers(req.LastLogIndex, req.LastLogTerm) {
		// The leader reads the response only after it has sent the whole snapshot. A leader of a
		// later term retries, and by then its heartbeat has delivered that term.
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
