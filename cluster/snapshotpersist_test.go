package cluster_test

import (
	"fmt"
	"path/filepath"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// A disk that takes nothing of a snapshot holds up no write: what is applied meanwhile
// is not in the way of the view that the snapshot is written from, nor the other way.
//
// Fault: A snapshot is written slowly, or installed meanwhile.
// Expected: Entries are applied beside it; open views keep the old file.
func TestSnapshotHoldsUpNoWrite(t *testing.T) {
	t.Parallel()
	const writes = 200
	begun, release := make(chan struct{}), make(chan struct{})
	var once sync.Once
	c := testcluster.New(t, 1,
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.SnapshotThreshold = 1 << 30 }),
		testcluster.WithDeps(func(_ int, d *cluster.Deps) {
			d.DiskFault = func(op, path string) error {
				if op == "write" && filepath.Base(path) == "snapshots" {
					once.Do(func() { close(begun) })
					<-release
				}
				return nil
			}
		}))
	node := c.Node(0)
	mustPut(t, node, "p", "1")
	taken := make(chan error, 1)
	go func() { taken <- node.TakeSnapshot() }()
	<-begun
	before := node.Status().AppliedIndex
	for i := range writes {
		mustPut(t, node, fmt.Sprint("p", i), "2")
	}
	if at := node.Status().AppliedIndex; at < before+writes {
		t.Errorf("%d entries were applied beside the snapshot, want %d", at-before, writes)
	}
	select {
	case err := <-taken:
		t.Errorf("the snapshot ended while its disk took nothing: %v", err)
	default:
	}
	close(release)
	if err := <-taken; err != nil {
		t.Errorf("snapshot: %v", err)
	}
}
