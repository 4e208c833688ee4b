package cluster_test

import (
	"fmt"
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
