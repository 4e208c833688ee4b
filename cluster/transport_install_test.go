package cluster_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// Entries as large as they may be get to a node behind a slow link: not more of them at
// a time than pass before the exchange times out.
//
// Fault: Large entries go over a slow link.
// Expected: Messages are bounded in bytes.
func TestLargeEntriesOverASlowLink(t *testing.T) {
	t.Parallel()
	const size, entries = 60 << 10, 40
	link := newSlowLink(2)
	c := testcluster.New(t, 3, link.option(), testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.MaxEntryBytes = 64 << 10
	}))
	if c.Leader(t) == 2 {
		testcluster.Wait(t, "another leader", func() error {
			return c.Node(0).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(0).ID())
		})
	}
	c.Crash(2)
	leader := c.Node(c.Leader(t))
	for i := range entries {
		if err := putState(ctxFor(t, time.Minute), leader, fmt.Sprint("s", i), incompressible(i, size)); err != nil {
			t.Fatal(err)
		}
	}
	// All of them take more than twice as long as an exchange may.
	link.slow(size * entries * int64(time.Second) / int64(2*c.Config(2).IOTimeout+time.Second))
	c.Restart(2)
	c.WaitApplied(t, leader.Status().AppliedIndex)
	wantValue(t, c.Node(2), storage.ReadOptions{Consistency: storage.Stale}, "p", "")
	if sent := leader.SnapshotsSent(); sent != 0 {
		t.Errorf("%d snapshots were sent, want that the log sufficed", sent)
	}
}
