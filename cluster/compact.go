package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Compact takes a snapshot, so that old log entries can be deleted, and rewrites the state file
// without the space left by deleted data. The node keeps running meanwhile.
func (n *Node) Compact(ctx context.Context) (storage.Compaction, error) {
	if !n.serving.Load() {
		return storage.Compaction{}, unavailable(ErrClosed, "this node is not running")
	}
	if !n.compacting.TryLock() {
		return storage.Compaction{}, model.Errorf(model.CodeConflict, "this node is compacting already")
	}
	type outcome struct {
		storage.Compaction
		err error
	}
	answer := make(chan outcome, 1)
	if !n.whileOpen(func() {
		// The compaction continues if the caller gives up. Close waits for it.
		n.wg.Go(func() {
			defer n.compacting.Unlock()
			result := storage.Compaction{Node: n.cfg.NodeName}
			err := n.compact(&result)
			answer <- outcome{result, err}
		})
	}) {
		n.compacting.Unlock()
		return storage.Compaction{}, unavailable(ErrClosed, "this node is not running")
	}
	select {
	case o := <-answer:
		return o.Compaction, o.err
	case <-ctx.Done():
		return storage.Compaction{}, unavailable(context.Cause(ctx), "the compaction did not finish in time and is still running")
	}
}

// whileOpen calls fn unless the node is closed, or about to be.
func (n *Node) whileOpen(fn func()) bool {
	n.openMu.Lock()
	defer n.openMu.Unlock()
	if n.closed {
		return false
	}
	fn()
	return true
}

func (n *Node) compact(result *storage.Compaction) error {
	begun := time.Now()
	err := await(n.raft.Snapshot(), n.done)
	if err != nil && !errors.Is(err, raft.ErrNothingNewToSnapshot) {
		return unavailable(err, "no snapshot was made")
	}
	result.Snapshot = err == nil
	result.Before, result.After, err = n.fsm.Compact()
	if err != nil {
		return unavailable(err, "the state file was not compacted")
	}
	n.disk.check()
	n.logger.Info("compacted", "before_bytes", result.Before, "after_bytes", result.After, "dur", time.Since(begun))
	return nil
}
