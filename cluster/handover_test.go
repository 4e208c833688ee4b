package cluster_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// Leadership is to go to a node that hangs, twice, and then there is no majority for a
// moment. Writes go on at the old leader after the attempts, and wherever it leads later.
//
// Fault: Leadership is to be handed to a node that hangs.
// Expected: The attempt fails, writes go on, and nothing of it is left in later terms.
func TestTransferToANodeThatHangs(t *testing.T) {
	t.Parallel()
	for name, behind := range map[string]bool{"behind": true, "up to date": false} {
		t.Run(name, func(t *testing.T) { transferToANodeThatHangs(t, behind) })
	}
}

func transferToANodeThatHangs(t *testing.T, behind bool) {
	h := newHangs()
	// With one follower that hangs, the leader loses its lease whenever the other is late.
	c := testcluster.New(t, 3, calm, h.option(), testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.IOTimeout = time.Minute // no exchange ends in time by itself
	}))
	leader := c.Leader(t)
	node, hung, other := c.Node(leader), (leader+1)%3, (leader+2)%3
	if !behind { // it is sent the request to stand for election, and never answers
		c.WaitApplied(t, mustPut(t, node, "p", "1").Index)
	}
	wakeHung := h.hang(hung)
	defer wakeHung()
	if behind {
		mustPut(t, node, "p", "1") // which the leader does not know to be there
	}
	for range 2 {
		if err := node.TransferLeadership(ctxFor(t, 10*time.Second), c.Node(hung).ID()); err == nil {
			t.Fatal("leadership went to a node that hangs")
		}
	}
	if _, err := node.Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put("p", "2")}); err != nil {
		t.Errorf("write after attempts to transfer leadership: %v", err)
	}

	wakeOther := h.hang(other)
	defer wakeOther()
	testcluster.Wait(t, "the leader to step down without a majority", func() error {
		if node.Status().Role == storage.RoleLeader {
			return errors.New("it still leads")
		}
		return nil
	})
	wakeHung()
	wakeOther()
	testcluster.Wait(t, "the first leader to lead again", func() error {
		if now := c.Leader(t); now != leader {
			return errors.Join(fmt.Errorf("node %d leads", now), c.Node(now).TransferLeadership(ctxFor(t, 5*time.Second), node.ID()))
		}
		return nil
	})
	if _, err := node.Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put("p", "3")}); err != nil {
		t.Errorf("write when it leads again: %v", err)
	}
}

// If no target is given, the transfer skips the hung node.
func TestTransferFindsANodeThatAnswers(t *testing.T) {
	t.Parallel()
	h := newHangs()
	c := testcluster.New(t, 3, h.option())
	leader := c.Leader(t)
	defer h.hang((leader + 1) % 3)()
	testcluster.Wait(t, "a transfer of leadership", func() error {
		return c.Node(leader).TransferLeadership(ctxFor(t, 10*time.Second), "")
	})
	mustPut(t, c.Node((leader+2)%3), "p", "1")
}
