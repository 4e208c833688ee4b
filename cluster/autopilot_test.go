package cluster_test

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// health asks node i for the cluster's health.
func health(t *testing.T, n *cluster.Node) storage.ClusterState {
	t.Helper()
	state, err := n.Health(ctxFor(t, time.Minute))
	if err != nil {
		t.Fatalf("health: %v", err)
	}
	return state
}

// serverIn finds a server by id.
func serverIn(state storage.ClusterState, id string) (storage.ServerHealth, bool) {
	for _, s := range state.Servers {
		if s.ID == id {
			return s, true
		}
	}
	return storage.ServerHealth{}, false
}

// nodeEvents counts the events of a reason about a node.
func nodeEvents(t *testing.T, n *cluster.Node, name, reason string) int {
	t.Helper()
	count := 0
	_, err := n.View(ctxFor(t, time.Minute), storage.ReadOptions{}, func(r storage.Reader) error {
		events, err := storage.DecodeEvents(r, storage.EventQuery{Kind: model.EventAboutNode, Name: name, Reason: reason})
		count = len(events)
		return err
	})
	if err != nil {
		t.Fatalf("list events: %v", err)
	}
	return count
}

// autopilot changes the autopilot's settings of all nodes.
func autopilot(fn func(a *cluster.AutopilotConfig)) testcluster.Option {
	return testcluster.WithConfig(func(_ int, c *cluster.Config) { fn(&c.Autopilot) })
}

// A new node votes only after it was healthy for the whole stabilization time,
// also when the leader itself is younger than that.
//
// Fault: A new node is slow or flaps.
// Expected: It does not vote before it was stable.
func TestNewNodeIsStableBeforeItVotes(t *testing.T) {
	t.Parallel()
	const stable = 2 * time.Second
	// Each new leader counts that time anew, so a busy machine must not depose one.
	c := testcluster.New(t, 3, calm, autopilot(func(a *cluster.AutopilotConfig) { a.ServerStabilizationTime = stable }))
	c.Stop(c.Leader(t)) // a young leader
	c.Leader(t)
	begin := time.Now()
	i := c.Add(3)
	c.Start(i)
	id := c.Node(i).ID()
	testcluster.Wait(t, "the new node to vote", func() error {
		state, err := c.Node(c.Leader(t)).Health(ctxFor(t, time.Minute))
		if err != nil {
			return err
		}
		s, ok := serverIn(state, id)
		if !ok || !s.Voter {
			return fmt.Errorf("it is %+v", s)
		}
		return nil
	})
	if took := time.Since(begin); took < stable {
		t.Errorf("the new node became a voter after %s, want at least %s", took, stable)
	}
}

// A voter that dies is alarmed at once, long before anything is removed, and so
// is its return. Every node can tell.
//
// Fault: A voter dies.
// Expected: Alarm at once. Removed after the threshold, one at a time, never below the minimum.
func TestDeadVoterIsAlarmedAtOnce(t *testing.T) {
	t.Parallel()
	// A voter that is merely slow must not raise an alarm, and a new leader must not repeat the
	// alarm.
	c := testcluster.New(t, 3, calm, autopilot(func(a *cluster.AutopilotConfig) { a.Interval = time.Second }))
	leader := c.Leader(t)
	dead := others(c, leader)[0]
	id, name := c.Node(dead).ID(), c.Config(dead).NodeName
	alarms := 0 // from the time when the voters had not answered yet
	testcluster.Wait(t, "a tolerance of one", func() error {
		if state := health(t, c.Node(leader)); state.FailureTolerance != 1 || !state.Healthy || state.Voters != 3 {
			return fmt.Errorf("state %+v", state)
		}
		alarms = nodeEvents(t, c.Node(leader), name, "VoterLost")
		if back := nodeEvents(t, c.Node(leader), name, "VoterBack"); back != alarms {
			return fmt.Errorf("%d alarms and %d all-clears", alarms, back)
		}
		return nil
	})
	c.Crash(dead)
	testcluster.Wait(t, "the alarm", func() error {
		for _, i := range c.Up() {
			state := health(t, c.Node(i))
			s, ok := serverIn(state, id)
			if !ok || s.Healthy || s.Alive || s.Reason == "" || s.Name != name || state.FailureTolerance != 0 || state.Healthy {
				return fmt.Errorf("node %d sees %+v", i, state)
			}
		}
		if got := nodeEvents(t, c.Node(leader), name, "VoterLost"); got != alarms+1 {
			return fmt.Errorf("%d events, want %d", got, alarms+1)
		}
		if got := c.Node(leader).DeadVoters(); got != 1 {
			return fmt.Errorf("the metric says %d dead voters", got)
		}
		return nil
	})
	c.Restart(dead)
	testcluster.Wait(t, "the all-clear", func() error {
		if state := health(t, c.Node(c.Leader(t))); state.FailureTolerance != 1 || !state.Healthy {
			return fmt.Errorf("state %+v", state)
		}
		if got := nodeEvents(t, c.Node(leader), name, "VoterBack"); got != alarms+1 {
			return fmt.Errorf("%d events, want %d", got, alarms+1)
		}
		return nil
	})
	// And then there is silence: nothing is written by the passage of time.
	index := c.Node(leader).Status().AppliedIndex
	holdsFor(t, time.Second, func() error {
		if now := c.Node(leader).Status().AppliedIndex; now != index {
			return fmt.Errorf("the log grew from %d to %d", index, now)
		}
		return nil
	})
}

// A dead server is removed after the threshold. If it returns before that, it keeps its role; if it
// returns later, it is added again.
func TestDeadServerIsRemoved(t *testing.T) {
	t.Parallel()
	const threshold = 3 * time.Second
	// Nobody is removed while others are late: five nodes on a busy machine must have time to answer.
	c := testcluster.New(t, 5, calm, autopilot(func(a *cluster.AutopilotConfig) {
		a.DeadServerThreshold, a.Interval = threshold, 500*time.Millisecond
	}))
	leader := c.Leader(t)
	rebooting, dead := others(c, leader)[0], others(c, leader)[1]
	id := c.Node(dead).ID()

	c.Crash(rebooting)
	c.Restart(rebooting)
	// The time counts from its last answer. To close a node takes a while, too.
	begin := time.Now()
	last, _ := serverIn(health(t, c.Node(leader)), id)
	begin = begin.Add(-time.Duration(last.SilentMS) * time.Millisecond)
	c.Crash(dead)
	c.WaitVoters(t, 4)
	testcluster.Wait(t, "the dead server to go", func() error {
		state := health(t, c.Node(leader))
		if _, there := serverIn(state, id); there || state.Voters != 4 {
			return fmt.Errorf("state %+v", state)
		}
		return nil
	})
	if took := time.Since(begin); took < threshold {
		t.Errorf("it went after %s, want at least %s", took, threshold)
	}
	if s, ok := serverIn(health(t, c.Node(leader)), c.Node(rebooting).ID()); !ok || !s.Voter {
		t.Errorf("the node that rebooted is %+v, want a voter", s)
	}
	c.Restart(dead)
	c.WaitVoters(t, 5)
	if got := c.Node(dead).ID(); got != id {
		t.Errorf("the node that came back has id %s, want %s", got, id)
	}
}

// A server that was added and vanished before the current leader heard of it is removed. Otherwise
// it would block the removal of all other servers.
func TestUnknownServerIsRemoved(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	unknown := strings.Repeat("0", 32)
	// No error means that it was added, although the autopilot's next run may already have removed
	// it.
	testcluster.Wait(t, "a server to be added", func() error { return c.Node(c.Leader(t)).AddUnknown(unknown) })
	testcluster.Wait(t, "the unknown server to go", func() error {
		if got := len(c.Node(c.Leader(t)).ConfiguredAddrs()); got != 3 {
			return fmt.Errorf("%d servers, want 3", got)
		}
		return nil
	})
}

// Below the minimum nothing is removed, however long it is dead.
func TestCleanupKeepsMinQuorum(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, autopilot(func(a *cluster.AutopilotConfig) {
		a.DeadServerThreshold, a.MinQuorum = time.Second, 3
	}))
	leader := c.Leader(t)
	c.Crash(others(c, leader)[0])
	holdsFor(t, 4*time.Second, func() error {
		if got := len(c.Node(leader).ConfiguredAddrs()); got != 3 {
			return fmt.Errorf("%d servers, want 3", got)
		}
		return nil
	})
}

// A node of the same name with an empty disk takes the place of its old self,
// long before the threshold; at the same address or at another.
//
// Fault: A voter loses its disk.
// Expected: Its new self gets its vote, and the old one goes.
func TestReplacedNodeTakesItsPlace(t *testing.T) {
	t.Parallel()
	for _, moved := range []bool{false, true} {
		t.Run(fmt.Sprintf("moved=%t", moved), func(t *testing.T) {
			c := testcluster.New(t, 3)
			leader := c.Leader(t)
			lost := others(c, leader)[0]
			res := mustPut(t, c.Node(leader), "p", "1")
			old := c.Node(lost).ID()
			c.Crash(lost)
			if err := os.RemoveAll(c.Config(lost).DataDir); err != nil {
				t.Fatal(err)
			}
			if moved {
				c.Config(lost).ClusterAddr, c.Config(lost).GossipAddr = "127.0.0.1:0", "127.0.0.1:0"
			}
			c.Start(lost)
			fresh := c.Node(lost).ID()
			testcluster.Wait(t, "the new self to vote and the old one to go", func() error {
				state := health(t, c.Node(c.Leader(t)))
				s, ok := serverIn(state, fresh)
				if _, there := serverIn(state, old); there || !ok || !s.Voter || state.Voters != 3 || state.FailureTolerance != 1 {
					return fmt.Errorf("state %+v", state)
				}
				return nil
			})
			c.WaitApplied(t, res.Index)
			wantValue(t, c.Node(lost), storage.ReadOptions{}, "p", "1")
		})
	}
}

// Another node briefly had this node's name and is gone now. When this node loses its disk, its new
// instance still replaces it.
func TestReplacedNodeThatHadANamesake(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	lost := others(c, c.Leader(t))[0]
	old := c.Node(lost).ID()
	for _, i := range others(c, lost) {
		c.Node(i).NoteNamesakes(old, strings.Repeat("0", 32))
	}
	c.Crash(lost)
	if err := os.RemoveAll(c.Config(lost).DataDir); err != nil {
		t.Fatal(err)
	}
	c.Start(lost)
	testcluster.Wait(t, "the old self to go", func() error {
		if state := health(t, c.Node(c.Leader(t))); state.Voters != 3 || state.FailureTolerance != 1 {
			return fmt.Errorf("state %+v", state)
		}
		return nil
	})
}

// withNamesake returns four nodes, of which the last has the name of the first, and all know it.
func withNamesake(t *testing.T) (c *testcluster.Cluster, i int) {
	t.Helper()
	c = testcluster.New(t, 3)
	i = c.Add(3)
	c.Start(i)
	c.WaitVoters(t, 4)
	c.Stop(i)
	c.Config(i).NodeName = c.Config(0).NodeName
	c.Start(i)
	c.WaitVoters(t, 4)
	testcluster.Wait(t, "whoever may lead to know of it", func() error {
		for _, k := range c.Up() {
			if !c.Node(k).HasNamesake(c.Node(i).ID()) {
				return fmt.Errorf("node %d does not", k)
			}
		}
		return nil
	})
	return c, i
}

// Earlier releases let members share a name. That is a mistake, but none of them is removed, even
// if one is down for a while.
func TestLivingNamesakeIsKept(t *testing.T) {
	t.Parallel()
	c, i := withNamesake(t)
	c.Stop(i)
	holdsFor(t, 2*time.Second, func() error {
		if got := len(c.Node(0).ConfiguredAddrs()); got != 4 {
			return fmt.Errorf("%d servers while one is away, want 4", got)
		}
		return nil
	})
	c.Start(i)
	c.WaitVoters(t, 4)
	holdsFor(t, 2*time.Second, func() error {
		if got := len(c.Node(i).ConfiguredAddrs()); got != 4 {
			return fmt.Errorf("%d servers, want 4", got)
		}
		return nil
	})
	if _, err := c.Node(0).Resolve(c.Config(0).NodeName); model.CodeOf(err) != model.CodeConflict {
		t.Errorf("resolve a name of two nodes: %v, want a conflict", err)
	}
}

// TestPlannedStopIsAlarmedLate: the alarm is raised only if the voter is down for longer than a
// restart takes.
func TestPlannedStopIsAlarmedLate(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm, autopilot(func(a *cluster.AutopilotConfig) { a.Interval = time.Second }))
	leader := c.Leader(t)
	testcluster.Wait(t, "all voters", func() error {
		if state := health(t, c.Node(leader)); state.FailureTolerance != 1 {
			return fmt.Errorf("state %+v", state)
		}
		return nil
	})
	name := c.Config(leader).NodeName
	alarms, stopped := nodeEvents(t, c.Node(leader), name, "VoterLost"), time.Now()
	c.Stop(leader)
	testcluster.Wait(t, "the alarm", func() error {
		if got := nodeEvents(t, c.Node(c.Leader(t)), name, "VoterLost"); got == alarms {
			return fmt.Errorf("%d events", got)
		}
		return nil
	})
	if after := time.Since(stopped); after < 5*time.Second {
		t.Errorf("the alarm came after %v, while the node had time to restart", after)
	}
}
