package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// calm sets timers so that the leader keeps its lease on a busy machine.
var calm = testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
	cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = time.Second, time.Second, time.Second
})

// leave makes node i leave and shuts it down when it says so, as the program
// does.
func leave(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	// A voter that is too busy to answer counts as missing, and then nobody may go.
	testcluster.Wait(t, fmt.Sprintf("node %d to give up its vote", i), func() error {
		return c.Node(i).Leave(ctxFor(t, time.Minute), false)
	})
	waitLeft(t, c, i)
}

func waitLeft(t *testing.T, c *testcluster.Cluster, i int) {
	t.Helper()
	select {
	case <-c.Node(i).Left():
		c.Stop(i)
	case <-time.After(time.Minute):
		t.Fatalf("node %d did not leave", i)
	}
}

// wantServers waits until the leader's configuration has n servers, and keeps
// them.
func wantServers(t *testing.T, c *testcluster.Cluster, n int) {
	t.Helper()
	check := func() error {
		if got := len(c.Node(c.Leader(t)).ConfiguredAddrs()); got != n {
			return fmt.Errorf("%d servers, want %d", got, n)
		}
		return nil
	}
	testcluster.Wait(t, fmt.Sprintf("%d servers", n), check)
	holdsFor(t, 500*time.Millisecond, check)
}

// Nodes leave one by one, the leader too, down to the last, which stays. What
// was written is there to the end.
//
// Fault: Nodes leave or are removed, up to the last.
// Expected: A vote that is needed, and the last one, stay.
func TestLeave(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	mustPut(t, c.Node(0), "p", "1")
	leave(t, c, c.Leader(t))
	c.WaitVoters(t, 2)
	wantServers(t, c, 2)
	mustPut(t, c.Node(c.Up()[0]), "p", "2")
	leave(t, c, others(c, c.Leader(t))[0])
	wantServers(t, c, 1)
	last := c.Node(c.Leader(t))
	mustPut(t, last, "p", "3")

	err := last.Leave(ctxFor(t, time.Minute), false)
	if got, want := model.CodeOf(err), model.CodeFailedPrecondition; got != want {
		t.Errorf("the last voter leaves: %v, want %s", err, want)
	}
	err = last.Remove(ctxFor(t, time.Minute), last.ID(), true)
	if got, want := model.CodeOf(err), model.CodeFailedPrecondition; got != want {
		t.Errorf("the last voter is removed: %v, want %s", err, want)
	}
	select {
	case <-last.Left():
		t.Error("the last voter left")
	default:
	}
}

// A node that left stays away however often it is started, until it is asked back.
//
// Fault: A node that left is started again.
// Expected: It stays away until it is asked back.
func TestLeaveAndReturn(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	i := others(c, c.Leader(t))[0]
	leave(t, c, i)
	wantServers(t, c, 2)
	for range 2 {
		c.Restart(i)
		testcluster.Wait(t, "the others to see it", func() error {
			if c.Node(i).GossipMembers() != 2 {
				return errors.New("it has not met them")
			}
			return nil
		})
		wantServers(t, c, 2)
		if st := c.Node(i).Status(); st.Ready || !strings.Contains(st.Reason, "left its cluster") {
			t.Errorf("the node that left says %+v", st)
		}
		c.Stop(i)
	}
	c.Restart(i)
	if err := c.Node(i).Join(ctxFor(t, time.Minute), []string{c.Node(c.Leader(t)).GossipAddr()}); err != nil {
		t.Fatal(err)
	}
	c.WaitVoters(t, 3)
	res := mustPut(t, c.Node(i), "p", "1")
	c.WaitApplied(t, res.Index)
	c.Stop(i)
	c.Restart(i) // as any other member
	c.WaitReady()
	wantServers(t, c, 3)
}

// Nodes that are stopped to scale down also leave the cluster, and rejoin it when they are started.
func TestScaleDownAndUp(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 5, calm)
	mustPut(t, c.Node(0), "p", "1")
	errs := make(chan error)
	for _, i := range []int{3, 4} {
		node := c.Node(i)
		go func() { errs <- node.LeaveUntilStart(ctxFor(t, time.Minute)) }()
	}
	for range 2 {
		if err := <-errs; err != nil {
			t.Fatalf("leave: %v", err)
		}
	}
	waitLeft(t, c, 3)
	waitLeft(t, c, 4)
	wantServers(t, c, 3)
	// A further one may go at once.
	c.Stop(2)
	mustPut(t, c.Node(c.Leader(t)), "p", "2")
	for i := 2; i < 5; i++ {
		c.Restart(i)
	}
	c.WaitVoters(t, 5)
	wantValue(t, c.Node(4), storage.ReadOptions{}, "p", "2")
	wantServers(t, c, 5)
}

// A node that gave up its vote and died before its removal is still removed after the leader
// changes.
func TestLeaverIsRemovedByTheNextLeader(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 4, calm)
	leaver, next := others(c, c.Leader(t))[0], others(c, c.Leader(t))[1]
	testcluster.Wait(t, "the node to give up its vote", func() error {
		return c.Node(leaver).LeaveUntilStart(ctxFor(t, time.Minute))
	})
	testcluster.Wait(t, "another leader", func() error {
		if c.Leader(t) == next {
			return nil
		}
		return c.Node(c.Leader(t)).TransferLeadership(ctxFor(t, time.Minute), c.Node(next).ID())
	})
	c.Crash(leaver)
	wantServers(t, c, 3)
	c.Restart(leaver)
	c.WaitVoters(t, 4)
}

// Any node can remove a vanished node by name, even if it never met that node. The removal can be
// repeated.
func TestRemoveGoneNode(t *testing.T) {
	t.Parallel()
	// Otherwise the autopilot may give the vote to the new node, and remove the vanished one first.
	c := testcluster.New(t, 3, calm, autopilot(func(a *cluster.AutopilotConfig) {
		a.ServerStabilizationTime, a.DeadServerThreshold = time.Hour, 2*time.Hour
	}))
	gone := others(c, c.Leader(t))[0]
	c.Stop(gone)
	late := c.Add(3)
	c.Start(late)
	wantServers(t, c, 4)
	for _, asked := range []int{late, others(c, late)[0], late} {
		if err := c.Node(asked).Remove(ctxFor(t, time.Minute), c.Config(gone).NodeName, false); err != nil {
			t.Errorf("remove it at node %d: %v", asked, err)
		}
	}
	wantServers(t, c, 3)
}

// A node does not give up a vote that is needed. Here one of three voters is dead.
func TestLeaveOfNeededVoteIsRefused(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	leader := c.Leader(t)
	i, dead := others(c, leader)[0], others(c, leader)[1]
	deadID := c.Node(dead).ID()
	c.Crash(dead)
	for name, do := range map[string]func(ctx context.Context) error{
		"leave":  func(ctx context.Context) error { return c.Node(i).Leave(ctx, false) },
		"remove": func(ctx context.Context) error { return c.Node(leader).Remove(ctx, c.Node(i).ID(), false) },
	} {
		err := do(ctxFor(t, time.Minute))
		if got, want := model.CodeOf(err), model.CodeFailedPrecondition; got != want {
			t.Errorf("%s: %v, want %s", name, err, want)
		}
	}
	mustPut(t, c.Node(i), "p", "1")
	// Without the dead one there are two voters, and the way is open.
	if err := c.Node(i).Remove(ctxFor(t, time.Minute), deadID, false); err != nil {
		t.Fatalf("remove the dead node: %v", err)
	}
	wantServers(t, c, 2)
	leave(t, c, i)
	wantServers(t, c, 1)
}

// A living node is removed by name from any node: it leaves, and stops.
func TestRemoveLivingNode(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	leader := c.Leader(t)
	for _, target := range []int{leader, others(c, leader)[0]} {
		asked := others(c, target)[0]
		if err := c.Node(asked).Remove(ctxFor(t, time.Minute), c.Config(target).NodeName, false); err != nil {
			t.Fatalf("remove node %d: %v", target, err)
		}
		waitLeft(t, c, target)
		wantServers(t, c, len(c.Up()))
	}
	err := c.Node(c.Up()[0]).Remove(ctxFor(t, time.Minute), "nobody", false)
	if got, want := model.CodeOf(err), model.CodeNotFound; got != want {
		t.Errorf("remove nobody: %v, want %s", err, want)
	}
}

// A server that is struck off while it is cut off does not know that it is. When
// it is back it neither unseats the leader nor is added again by the gossip that
// never lost it.
//
// Fault: A removed node is still running.
// Expected: It unseats nobody (pre-vote), and is not added again.
func TestRemovedNodeDoesNotDisturb(t *testing.T) {
	t.Parallel()
	// The gossip of tests may lose it in the time that it is cut off.
	slowly := testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.FastGossip = false })
	c := testcluster.New(t, 3, calm, slowly)
	leader := c.Leader(t)
	i := others(c, leader)[0]
	c.Partition(i)
	if err := c.Node(leader).Remove(ctxFor(t, time.Minute), c.Node(i).ID(), false); err != nil {
		t.Fatal(err)
	}
	before := c.Node(leader).Status()
	c.Heal()
	holdsFor(t, 5*time.Second, func() error {
		if now := c.Node(leader).Status(); now.Term != before.Term || now.Role != before.Role {
			return fmt.Errorf("the leader is %s in term %d, was %s in term %d", now.Role, now.Term, before.Role, before.Term)
		}
		if got := len(c.Node(leader).ConfiguredAddrs()); got != 2 {
			return fmt.Errorf("%d servers, want 2", got)
		}
		return nil
	})
	mustPut(t, c.Node(leader), "p", "1")
	c.Forget(i)
}

// A node that is so busy that it answers only after two seconds is there: others may leave beside
// it, and who removes it makes it leave, or it would soon be a member again.
//
// Fault: Nodes leave or are removed while one of them is so busy that it answers late.
// Expected: Others may still leave. The busy node leaves in good order when it is removed; it is
// not struck off, only to be added again.
func TestBusyNodeIsNotTakenForGone(t *testing.T) {
	t.Parallel()
	h := newHangs()
	patient := testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
		cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = 10*time.Second, 10*time.Second, 10*time.Second
		cfg.IOTimeout = 20 * time.Second
	})
	c := testcluster.New(t, 3, patient, h.option())
	leader := c.Leader(t)
	busy, leaver := others(c, leader)[0], others(c, leader)[1]
	answersLate := func() { time.AfterFunc(2*time.Second, h.hang(busy)) }
	answersLate()
	if err := c.Node(leaver).Leave(ctxFor(t, time.Minute), false); err != nil {
		t.Fatalf("leave: %v", err)
	}
	waitLeft(t, c, leaver)
	wantServers(t, c, 2)
	answersLate()
	if err := c.Node(leader).Remove(ctxFor(t, time.Minute), c.Config(busy).NodeName, false); err != nil {
		t.Fatalf("remove: %v", err)
	}
	waitLeft(t, c, busy)
	wantServers(t, c, 1)
}

// Join connects to nodes that this node was not configured with.
func TestJoinAtRunTime(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	i := c.Add(1)
	c.Config(i).Join = []string{"127.0.0.1:1"} // wait to be added
	c.StartAlone(i)
	err := c.Node(i).Join(ctxFor(t, 10*time.Second), []string{"127.0.0.1:1"})
	if got, want := model.CodeOf(err), model.CodeUnavailable; got != want {
		t.Errorf("join nobody: %v, want %s", err, want)
	}
	if err := c.Node(i).Join(ctxFor(t, time.Minute), []string{c.Node(0).GossipAddr()}); err != nil {
		t.Fatal(err)
	}
	c.WaitVoters(t, 4)
}

// A caller whose deadline passes gets a timeout, and the node stays.
func TestLeaveInTime(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	leader := c.Leader(t)
	for _, i := range others(c, leader) {
		c.Crash(i)
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second)
	defer cancel()
	err := c.Node(leader).Leave(ctx, false)
	if err == nil || !errors.Is(err, context.DeadlineExceeded) && model.CodeOf(err) != model.CodeFailedPrecondition && model.CodeOf(err) != model.CodeUnavailable {
		t.Errorf("leave without a majority: %v, want a refusal", err)
	}
	select {
	case <-c.Node(leader).Left():
		t.Error("it left")
	default:
	}
}
