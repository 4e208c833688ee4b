package cluster_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// waitProblem waits until the health at a node has a problem that contains text. With "", it waits for none.
func waitProblem(t *testing.T, n *cluster.Node, text string) {
	t.Helper()
	testcluster.Wait(t, "the problem "+text, func() error {
		state, err := n.Health(ctxFor(t, time.Minute))
		if err == nil && (state.Healthy != (text == "") || !strings.Contains(strings.Join(state.Problems, "\n"), text)) {
			err = fmt.Errorf("healthy is %v, with the problems %q", state.Healthy, state.Problems)
		}
		return err
	})
}

// Fault: Two of three disks are full, so writes are refused.
// Expected: Each node says so, and the health is bad until there is room again.
func TestHealthWithFullDisks(t *testing.T) {
	t.Parallel()
	d := &disks{free: map[string]uint64{}}
	c := testcluster.New(t, 3, withDisks(d)...)
	full := others(c, c.Leader(t))
	for _, step := range []struct {
		free    uint64
		problem string
	}{{1, "writes fail: "}, {50 * gib, ""}} {
		for _, i := range full {
			d.set(i, step.free)
		}
		for i := range 3 {
			waitProblem(t, c.Node(i), step.problem)
			testcluster.Wait(t, "the node to know of it", func() error {
				if refusal := c.Node(i).Status().Refusal; (refusal == "") != (step.problem == "") {
					return fmt.Errorf("its refusal is %q", refusal)
				}
				return nil
			})
		}
	}
}

// Fault: Two of three nodes are dead.
// Expected: The third one still tells its health, and names the two.
func TestHealthWithoutLeader(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	c.Crash(1)
	c.Crash(2)
	waitProblem(t, c.Node(0), "node-0 reaches no leader; of 3 voters, it gets no answer from node-1")
	if state, err := c.Node(0).Health(ctxFor(t, 10*time.Second)); err != nil || state.Healthy || len(state.Servers) != 3 {
		t.Errorf("got %+v and %v, want the three servers in time", state, err)
	}
}
