package cluster_test

import (
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// neverRepeats configures a leader that does not resend its commit index on its own during a test.
func neverRepeats(_ int, c *cluster.Config) { c.CommitTimeout = 10 * time.Minute }

// waitEverywhere waits until all nodes have applied index; nothing else happens in
// the cluster meanwhile that could tell them.
func waitEverywhere(t *testing.T, c *testcluster.Cluster, index uint64) {
	t.Helper()
	for _, i := range c.Up() {
		_, err := c.Node(i).View(ctxFor(t, time.Minute), storage.ReadOptions{Consistency: storage.Stale, MinIndex: index},
			func(storage.Reader) error { return nil })
		if err != nil {
			t.Fatalf("node %d: %v", i, err)
		}
	}
}

// The leader tells its followers of a commit when it has nothing else to send.
func TestFollowersLearnOfACommitAtOnce(t *testing.T) {
	t.Parallel()
	for _, size := range []int{3, 5} {
		t.Run(fmt.Sprint(size), func(t *testing.T) {
			c := testcluster.New(t, size, calm, testcluster.WithConfig(neverRepeats))
			leader := c.Leader(t)
			for i := range size {
				waitEverywhere(t, c, mustPut(t, c.Node(i), "p", fmt.Sprint(i)).Index)
				value := fmt.Sprintf("at the leader, %d", i)
				mustPut(t, c.Node(leader), "p", value)
				wantValue(t, c.Node(i), storage.ReadOptions{}, "p", value)
			}
			waitEverywhere(t, c, mustPut(t, c.Node(leader), "p", "last").Index)
			if n := c.Node(leader).CommitNews(); n == 0 {
				t.Error("the leader told nobody of a commit, but all know of it")
			}
		})
	}
}

// Under load, entries carry the commit index, so almost no extra messages are sent. On a busy
// machine the writers pause, and the leader rightly fills the pauses. So one round in which they
// keep up is enough; a leader that tells of every commit fails all rounds.
func TestCommitNewsAddsNothingUnderLoad(t *testing.T) {
	c := testcluster.New(t, 3, calm, testcluster.WithConfig(neverRepeats))
	const writers, writes = 8, 50
	testcluster.Wait(t, "a round of writes with few messages about commits", func() error {
		leader := c.Node(c.Leader(t))
		before := leader.CommitNews()
		var load sync.WaitGroup
		for w := range writers {
			load.Go(func() {
				for i := range writes {
					if _, err := leader.Apply(t.Context(), storage.Request{Command: testcluster.Put(fmt.Sprint("w", w), fmt.Sprint(i))}); err != nil {
						t.Error(err)
						return
					}
				}
			})
		}
		load.Wait()
		// Each writer's writes are in different entries, so telling both followers of every
		// commit takes twice as many.
		if n := leader.CommitNews() - before; n > writes {
			return fmt.Errorf("%d messages told of commits during %d writes", n, writers*writes)
		}
		return nil
	})
}

// Connections that broke while nobody used them delay no write: a leader that lost
// all of them still has a majority as soon as it can connect.
func TestBrokenConnectionsDelayNoWrite(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, testcluster.WithConfig(neverRepeats))
	leader := c.Leader(t)
	mustPut(t, c.Node(leader), "p", "1")
	for i := range 5 {
		c.Partition(leader)
		c.Heal()
		res, err := c.Node(leader).Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put("p", fmt.Sprint(i))})
		if err != nil {
			t.Fatalf("write %d after connections broke: %v", i, err)
		}
		waitEverywhere(t, c, res.Index)
	}
}
