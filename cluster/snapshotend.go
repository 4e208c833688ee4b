package cluster

import (
	"context"
	"errors"
	"os"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

// Snapshot implements raft.FSM. On shutdown, the library waits for a snapshot in progress, and with
// a large state that takes longer than a node may take to close. The snapshot is not needed,
// because the log still holds the entries that it would replace. So closing the node aborts it.
func (f nodeFSM) Snapshot() (raft.FSMSnapshot, error) {
	s, err := f.FSM.Snapshot()
	if err != nil {
		return nil, err
	}
	return &endingSnapshot{s, f.node}, nil
}

type endingSnapshot struct {
	raft.FSMSnapshot
	node *Node
}

// Persist implements raft.FSMSnapshot.
func (s *endingSnapshot) Persist(sink raft.SnapshotSink) error {
	// gofail: var snapshotBeforePersist struct{}
	return s.FSMSnapshot.Persist(&endingSink{
		SnapshotSink: sink, ctx: s.node.ctx, path: s.node.dir.File(datadir.SnapsDir, sink.ID()+".tmp", "state.bin"),
	})
}

// endingSink refuses writes once ctx is done. path is the file that it writes.
type endingSink struct {
	raft.SnapshotSink
	ctx  context.Context
	path string
}

// Write implements raft.SnapshotSink.
func (s *endingSink) Write(b []byte) (int, error) {
	if s.ctx.Err() != nil {
		return 0, context.Cause(s.ctx)
	}
	return s.SnapshotSink.Write(b)
}

// Cancel implements raft.SnapshotSink. The library syncs the file before removing it, but truncated
// data needs no sync.
func (s *endingSink) Cancel() error {
	err := os.Truncate(s.path, 0)
	if errors.Is(err, os.ErrNotExist) {
		err = nil
	}
	return errors.Join(err, s.SnapshotSink.Cancel())
}
