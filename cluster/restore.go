package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// restoreTimeout bounds a restore on the leader.
	restoreTimeout = 10 * time.Minute
	// raiseShare is the divisor of IOTimeout that gives the time for voters to catch up before the
	// index is raised, and to follow afterward. That is less than a node that forwarded the restore
	// waits on a silent connection.
	raiseShare = 3
	raisePause = 20 * time.Millisecond
)

// errRestored stops a leader run, because the state that it started with was replaced.
var errRestored = errors.New("the state was restored from a backup")

// TempDir is a directory of this node for files that need not survive it. It is
// emptied when the node opens.
func (n *Node) TempDir() (string, error) { return n.dir.TempDir() }

// applyRestore is Apply for a CommitRestore, for which the leader must prepare. If the restore
// outlasts the timeout of a silent connection, the call is retried and gets the same result,
// because the state records which restore it holds.
func (n *Node) applyRestore(ctx context.Context, data []byte) (storage.Result, error) {
	ctx, cancel := n.untilClosed(ctx)
	defer cancel()
	return n.proposeBy(ctx, data, func(ctx context.Context, data []byte, hint string) (storage.Result, error) {
		if n.raft.State() == raft.Leader {
			return n.restoreHere(ctx, data)
		}
		return n.tryLeader(ctx, frameRestore, data, hint)
	})
}

// serveRestore handles a forwarded CommitRestore. It never forwards it again.
func (n *Node) serveRestore(_ context.Context, _ string, payload []byte, respond respond) {
	if n.raft.State() != raft.Leader {
		respond(nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: "this node is not the leader"})
		return
	}
	n.lateWG.Go(func() {
		ctx, cancel := context.WithTimeout(n.ctx, restoreTimeout)
		defer cancel()
		result, err := n.restoreHere(ctx, payload)
		if err != nil {
			respond(nil, n.withHint(err))
			return
		}
		respond(fsm.AppendResult(nil, result), nil)
	})
}

// restoreHere commits a restore through this node. It stops the leader run first; the next run
// starts with the restored state.
func (n *Node) restoreHere(ctx context.Context, data []byte) (storage.Result, error) {
	p, err := fsm.DecodeProposal(data)
	if err != nil {
		return storage.Result{}, remoteErrorf(remoteInvalid, "undecodable proposal: %v", err)
	}
	if err := n.admissible(data); err != nil {
		return storage.Result{}, err
	}
	if !n.transferMu.TryLock() { // Close waits for it
		return storage.Result{}, notProposed(errBusy)
	}
	defer n.transferMu.Unlock()
	defer n.leader.resume()
	if err := n.leader.suspend(ctx); err != nil {
		return storage.Result{}, notProposed(fmt.Errorf("the leader's work did not stop in time: %w", err))
	}
	if first := storage.MinIndex([]storage.Proposal{p}); first > n.raft.LastIndex()+1 {
		if err := n.raise(ctx, first-1); err != nil {
			n.logger.Warn("index was not raised for a restore", "to", first-1, "err", err)
			// Return a result, not a failure, so that the client decides whether to retry.
			return storage.Result{Code: model.CodeUnavailable, Message: fmt.Sprintf(
				"the backup is of index %d and this cluster at %d, which must be raised first: %v", first-1, n.fsm.AppliedIndex(), err)}, nil
		}
	}
	return n.tryLocal(ctx, data)
}

// raise makes the cluster continue at index or later, with its current state. It does so with a
// snapshot that every server must install.
//
// The library does this on the leader first. If the leader dies before a majority has followed, it
// holds an index that the other servers may reuse for different entries. So all voters must be up
// and caught up, nothing is written meanwhile, and a marker file keeps a restarted leader from
// continuing with its data.
func (n *Node) raise(ctx context.Context, index uint64) error {
	release, err := n.proposer.hold(ctx)
	if err != nil {
		return fmt.Errorf("hold writes back: %w", err)
	}
	defer release()
	if err := n.awaitVoters(ctx, n.fsm.AppliedIndex()); err != nil {
		return err
	}
	dir, err := n.TempDir()
	if err != nil {
		return err
	}
	path := filepath.Join(dir, "raised")
	size, err := n.fsm.WriteRaised(path, index)
	if err != nil {
		return err
	}
	defer n.removeTemp(path)
	if err := n.markRaise(index); err != nil {
		return err
	}
	n.logger.Info("raising the index for a restore", "from", n.fsm.AppliedIndex(), "to", index)
	if err := n.restoreSnapshot(path, size, index-1); err != nil {
		if n.fsm.AppliedIndex() < index {
			return errors.Join(err, n.dir.UnmarkRaise())
		}
		n.onFault(fmt.Errorf("this node raised its Raft index to %d, but the others may not have: %w", index, err))
		return err
	}
	// A majority has the snapshot, so the histories can no longer diverge.
	if err := n.dir.UnmarkRaise(); err != nil {
		return err
	}
	if err := n.awaitVoters(ctx, index); err != nil {
		n.logger.Warn("a voter has not reached the restore index yet", "err", err)
	}
	return nil
}

// removeTemp removes a file of TempDir.
func (n *Node) removeTemp(path string) {
	if err := os.Remove(path); err != nil {
		n.logger.Warn("temporary file was not removed", "path", path, "err", err)
	}
}

// markRaise writes the marker that identifies a crash during the raise. A sole voter needs none,
// because it cannot diverge from anyone.
func (n *Node) markRaise(index uint64) error {
	if n.otherVoters() == 0 {
		return nil
	}
	return n.dir.MarkRaise(n.fsm.AppliedIndex(), index)
}

// restoreSnapshot hands the file at path to the library. Raft never responds once a fault has shut
// it down.
func (n *Node) restoreSnapshot(path string, size int64, index uint64) error {
	file, err := os.Open(filepath.Clean(path))
	if err != nil {
		return fmt.Errorf("read snapshot: %w", err)
	}
	// gofail: var raiseBeforeRestore struct{}
	meta := &raft.SnapshotMeta{Version: raft.SnapshotVersionMax, Index: index, Size: size}
	answer := make(chan error, 1)
	go func() { // exits when Raft responds
		// No timeout: the library would count the time that this node takes to install the
		// snapshot, and give up between that and telling the others.
		answer <- errors.Join(n.raft.Restore(meta, file, 0), file.Close())
	}()
	select {
	case err := <-answer:
		return err
	case <-n.done:
		return n.Err()
	}
}

// awaitVoters waits until every voter has applied index.
func (n *Node) awaitVoters(ctx context.Context, index uint64) error {
	ctx, cancel := context.WithTimeout(ctx, n.cfg.IOTimeout/raiseShare)
	defer cancel()
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		for {
			step, done := context.WithTimeout(ctx, memberTimeout)
			st, err := n.askStatus(step, string(s.ID))
			done()
			if err == nil && st.AppliedIndex >= index {
				break
			}
			select {
			case <-time.After(raisePause):
			case <-ctx.Done():
				return fmt.Errorf("every voter must be up and have applied index %d, %s has not: %w",
					index, cmp.Or(n.memberName(string(s.ID)), string(s.ID)), errors.Join(err, context.Cause(ctx)))
			}
		}
	}
	return nil
}
