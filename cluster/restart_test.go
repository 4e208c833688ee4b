package cluster_test

import (
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// TestStartWithTheState: a restarted node resumes with its state, and an empty server that joins
// later receives all of it.
func TestStartWithTheState(t *testing.T) {
	t.Parallel()
	for _, store := range []string{cluster.LogStoreBolt, cluster.LogStoreWAL} {
		t.Run(store, func(t *testing.T) {
			c := testcluster.New(t, 1, testcluster.WithLogStore(store))
			var last storage.Result
			for i := range 30 {
				last = mustPut(t, c.Node(0), fmt.Sprintf("p%d", i), "1")
			}
			c.Stop(0)
			c.Restart(0)
			c.WaitReady()
			newcomer := c.Add(1)
			c.Start(newcomer)
			c.WaitVoters(t, 2)
			c.WaitApplied(t, last.Index)
			wantValue(t, c.Node(newcomer), storage.ReadOptions{}, "p0", "1")
			if sent := c.Node(0).SnapshotsSent(); sent != 0 {
				t.Errorf("%d snapshots were sent, want the log", sent)
			}
		})
	}
}

// TestStartKeepsTheConfiguration: the servers that were added last are there after all
// of them were stopped.
func TestStartKeepsTheConfiguration(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1)
	for want := 2; want <= 3; want++ {
		c.Start(c.Add(1))
		c.WaitVoters(t, want)
	}
	var last storage.Result
	for i := range 10 {
		last = mustPut(t, c.Node(i%3), "p", fmt.Sprint(i))
	}
	c.WaitApplied(t, last.Index)
	before := c.Node(0).ConfiguredAddrs()
	for i := range 3 {
		c.Stop(i)
	}
	for i := range 3 {
		c.Restart(i)
	}
	c.WaitReady()
	for i := range 3 {
		if got := c.Node(i).ConfiguredAddrs(); !slices.Equal(got, before) {
			t.Errorf("node %d has the servers %v, want %v", i, got, before)
		}
	}
	c.WaitApplied(t, mustPut(t, c.Node(1), "p", "10").Index)
}

// TestSnapshotOfAnotherIsSentOnce: if a leader's log begins after a snapshot that it received, only
// the snapshot holds the term of its last entry. The leader must still know that term after a
// restart, or it would resend the snapshot forever.
func TestSnapshotOfAnotherIsSentOnce(t *testing.T) {
	t.Parallel()
	for _, store := range []string{cluster.LogStoreBolt, cluster.LogStoreWAL} {
		t.Run(store, func(t *testing.T) {
			// Both of the two voters are needed, so a slow one must not cost the other its lease.
			c := testcluster.New(t, 1, calm, testcluster.WithConfig(func(i int, cfg *cluster.Config) {
				cfg.LogStore, cfg.TrailingLogs = store, 1
				if i == 0 {
					cfg.LogStore = cluster.LogStoreBolt // raft-wal still gives entries that were deleted from its newest segment
				}
			}))
			for i := range 20 {
				mustPut(t, c.Node(0), "p", fmt.Sprint(i))
			}
			if err := c.Node(0).TakeSnapshot(); err != nil {
				t.Fatal(err)
			}
			second := c.Add(1)
			c.Start(second)
			c.WaitVoters(t, 2)
			c.WaitApplied(t, mustPut(t, c.Node(0), "p", "20").Index)
			snapshot := c.Node(second).NewestSnapshot()
			if first := c.Node(second).FirstLogIndex(); snapshot == 0 || first != snapshot+1 {
				t.Fatalf("the log begins at index %d and the snapshot ends at %d", first, snapshot)
			}
			c.Stop(second)
			c.Restart(second)
			c.WaitReady()
			testcluster.Wait(t, "a transfer of leadership", func() error {
				return c.Node(0).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(second).ID())
			})
			third := c.Add(1)
			c.Start(third)
			c.WaitVoters(t, 3)
			c.WaitApplied(t, mustPut(t, c.Node(second), "p", "21").Index)
			if sent := c.Node(second).SnapshotsSent(); sent != 1 {
				t.Errorf("%d snapshots were sent, want 1", sent)
			}
		})
	}
}

// TestSnapshotIsDueAcrossStarts: entries from before a start count, or a node that is
// often started would never make a snapshot, and its log would grow for ever.
func TestSnapshotIsDueAcrossStarts(t *testing.T) {
	t.Parallel()
	const threshold = 60
	c := testcluster.New(t, 1, testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.SnapshotInterval, cfg.SnapshotThreshold = 20*time.Millisecond, threshold
	}))
	putUpTo := func(index uint64) (last uint64) {
		for last < index {
			last = mustPut(t, c.Node(0), "p", fmt.Sprint(last)).Index
		}
		return last
	}
	putUpTo(threshold * 2 / 3)
	c.Stop(0)
	c.Restart(0)
	c.WaitReady()
	putUpTo(threshold)
	testcluster.Wait(t, "the snapshot that is due", func() error {
		if c.Node(0).NewestSnapshot() == 0 {
			return errors.New("there is none")
		}
		return nil
	})
}
