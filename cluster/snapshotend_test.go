package cluster_test

import (
	"context"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// A node that closes while it writes a snapshot does not write it to its end, which
// for a large state takes longer than a node may take to close.
//
// Fault: A node is told to stop (SIGTERM) while it writes a snapshot.
// Expected: The node abandons the snapshot: the log still holds its entries.
func TestCloseEndsSnapshot(t *testing.T) {
	t.Parallel()
	var writes atomic.Int64
	begun, release := make(chan struct{}), make(chan struct{})
	c := testcluster.New(t, 1,
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.SnapshotThreshold = 1 << 30 }),
		testcluster.WithDeps(func(_ int, d *cluster.Deps) {
			d.DiskFault = func(op, path string) error {
				if op == "write" && filepath.Base(path) == "snapshots" && writes.Add(1) == 1 {
					close(begun)
					<-release
				}
				return nil
			}
		}))
	node := c.Node(0)
	large := strings.Repeat("x", 200<<10)
	for _, name := range []string{"a", "b", "c"} {
		mustPut(t, node, name, large)
	}
	taken, closing, closed := make(chan error, 1), make(chan struct{}), make(chan struct{})
	go func() { taken <- node.TakeSnapshot() }()
	<-begun
	go func() {
		_ = node.Lead(t.Context(), func(ctx context.Context, _ uint64) { <-ctx.Done() })
		close(closing)
	}()
	go func() {
		c.Stop(0)
		close(closed)
	}()
	<-closing
	close(release)
	<-closed
	if err := <-taken; err == nil {
		t.Error("the snapshot was taken to its end")
	}
	if got := writes.Load(); got != 1 {
		t.Errorf("%d parts of the snapshot were written, want none after the node began to close", got-1)
	}
	left, err := filepath.Glob(filepath.Join(c.Config(0).DataDir, "raft", "snapshots", "*"))
	if err != nil || len(left) != 0 {
		t.Errorf("left of the snapshot: %v, %v", left, err)
	}
	if got := c.Start(0).Status().AppliedIndex; got == 0 {
		t.Error("the state was lost")
	}
}
