package cluster_test

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// patient configures a leader that keeps its leadership on a busy machine.
func patient(_ int, c *cluster.Config) {
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = 2*time.Second, 2*time.Second, 2*time.Second
}

// elections counts the elections that the nodes started because a leader was gone.
func elections(c *testcluster.Cluster) (n uint64) {
	for _, i := range c.Up() {
		n += c.Node(i).Elections()
	}
	return n
}

// When the leader's process exits, the followers don't wait for the library's next timer check.
// That check sometimes comes first, so the test tries several times.
func TestGoneLeaderHurriesTheElection(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	for range 5 {
		waitEverywhere(t, c, mustPut(t, c.Node(0), "p", "1").Index)
		leader := c.Leader(t)
		c.Exit(leader)
		waitEverywhere(t, c, mustPut(t, c.Node(c.Up()[0]), "p", "2").Index)
		if elections(c) > 0 {
			return
		}
		c.Start(leader)
	}
	t.Error("no follower has hurried an election")
}

// refusingNetwork refuses to connect to one address.
type refusingNetwork struct {
	cluster.Network
	mu      sync.Mutex
	refused string
}

func (n *refusingNetwork) refuse(addr string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.refused = addr
}

func (n *refusingNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	n.mu.Lock()
	refused := n.refused != "" && addr == n.refused
	n.mu.Unlock()
	if refused {
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	}
	return n.Network.Dial(ctx, addr)
}

// A live leader keeps its leadership when all connections break, and when it refuses only one
// follower.
func TestLivingLeaderIsNotReplaced(t *testing.T) {
	t.Parallel()
	networks := make([]*refusingNetwork, 3)
	c := testcluster.New(t, 3, testcluster.WithConfig(patient), testcluster.WithDeps(func(i int, d *cluster.Deps) {
		networks[i] = &refusingNetwork{Network: d.Network}
		d.Network = networks[i]
	}))
	mustPut(t, c.Node(0), "p", "1")
	leader := c.Leader(t)
	term := c.Node(leader).Status().Term
	rest := others(c, leader)
	check := func(what string) {
		t.Helper()
		waitEverywhere(t, c, mustPut(t, c.Node(rest[0]), "p", what).Index)
		if st := c.Node(rest[0]).Status(); st.Term != term || st.LeaderID != c.Node(leader).ID() {
			t.Errorf("%s: node %s leads in term %d, want %s and %d", what, st.LeaderID, st.Term, c.Node(leader).ID(), term)
		}
	}
	for range 3 {
		c.Partition(leader)
		c.Heal()
		check("connections broke")
	}
	networks[rest[0]].refuse(c.Node(leader).ClusterAddr())
	c.Partition(rest[0]) // until all connections from the leader have ended
	testcluster.Wait(t, "a suspicion", func() error {
		if c.Node(rest[0]).Suspicions() == 0 {
			return errors.New("the follower does not suspect a leader that refuses it")
		}
		return nil
	})
	c.Heal()
	networks[rest[0]].refuse("")
	check("one was refused")
}
