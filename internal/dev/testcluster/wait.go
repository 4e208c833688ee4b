package testcluster

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/storage"
)

// Leader waits for an established leader, and returns its number.
func (c *Cluster) Leader(t testing.TB) int {
	t.Helper()
	leader := -1
	Wait(t, "a leader that all others follow", func() error {
		up := c.Up()
		found := slices.IndexFunc(up, func(i int) bool { return c.Node(i).Status().Role == storage.RoleLeader })
		if found < 0 {
			return fmt.Errorf("none of %v leads", up)
		}
		leader = up[found]
		st := c.Node(leader).Status()
		for _, i := range up {
			other := c.Node(i).Status()
			if other.Term > st.Term {
				return fmt.Errorf("node %d is in term %d, the leader in %d", i, other.Term, st.Term)
			}
		}
		return nil
	})
	return leader
}

// WaitLeader waits until there is a leader.
func (c *Cluster) WaitLeader(t testing.TB) { t.Helper(); c.Leader(t) }

// WaitReady waits until every node that is up is ready.
func (c *Cluster) WaitReady() {
	c.t.Helper()
	Wait(c.t, "all nodes to be ready", func() error {
		for _, i := range c.Up() {
			if st := c.Node(i).Status(); !st.Ready {
				return fmt.Errorf("node %d: %s", i, st.Reason)
			}
		}
		return nil
	})
}

// WaitApplied waits until every node that is up has applied index.
func (c *Cluster) WaitApplied(t testing.TB, index uint64) {
	t.Helper()
	Wait(t, fmt.Sprintf("index %d to be applied everywhere", index), func() error {
		for _, i := range c.Up() {
			if st := c.Node(i).Status(); st.AppliedIndex < index {
				return fmt.Errorf("node %d is at %d", i, st.AppliedIndex)
			}
		}
		return nil
	})
}

// WaitVoters waits until the leader counts n voters that are alive.
func (c *Cluster) WaitVoters(t testing.TB, n int) {
	t.Helper()
	Wait(t, fmt.Sprintf("%d voters", n), func() error {
		members, err := c.Node(c.Leader(t)).Members(context.Background())
		if err != nil {
			return err
		}
		voters := 0
		for _, m := range members {
			if m.Voter && m.Alive {
				voters++
			}
		}
		if voters != n {
			return fmt.Errorf("%d voters of %d members", voters, len(members))
		}
		return nil
	})
}

// Wait polls cond until it returns nil, or fails the test with its last error.
func Wait(t testing.TB, what string, cond func() error) {
	t.Helper()
	deadline := time.Now().Add(waitTimeout)
	tick := time.NewTicker(slowness * 10 * time.Millisecond)
	defer tick.Stop()
	for {
		err := cond()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("waited %s for %s: %v", waitTimeout, what, err)
		}
		<-tick.C
	}
}

// HoldsFor fails when cond stops holding within d.
func HoldsFor(t testing.TB, d time.Duration, cond func() error) {
	t.Helper()
	deadline := time.After(d)
	tick := time.NewTicker(slowness * 10 * time.Millisecond)
	defer tick.Stop()
	for {
		if err := cond(); err != nil {
			t.Error(err)
			return
		}
		select {
		case <-tick.C:
		case <-deadline:
			return
		}
	}
}
