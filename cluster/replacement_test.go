package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// breakpoint stops the leader right after a change of the Raft configuration, before it can make
// the next. It watches the log, which the leader writes while it still holds its lock.
type breakpoint struct{ armed atomic.Pointer[pause] }

type pause struct {
	matches func(change, server string) bool
	reached chan int // receives the leader's number
	resumed context.Context
}

type breakpointHandler struct {
	slog.Handler
	*breakpoint
	node int
}

func (b *breakpoint) option() testcluster.Option {
	return testcluster.WithDeps(func(i int, d *cluster.Deps) {
		d.Logger = slog.New(breakpointHandler{d.Logger.Handler(), b, i})
	})
}

func (h breakpointHandler) WithAttrs(attrs []slog.Attr) slog.Handler {
	h.Handler = h.Handler.WithAttrs(attrs)
	return h
}

func (h breakpointHandler) Handle(ctx context.Context, r slog.Record) error {
	err := h.Handler.Handle(ctx, r)
	attrs := map[string]string{}
	for a := range r.Attrs {
		attrs[a.Key] = a.Value.String()
	}
	if p := h.armed.Load(); p != nil && p.matches(attrs["change"], attrs["server"]) && h.armed.CompareAndSwap(p, nil) {
		p.reached <- h.node
		<-p.resumed.Done()
	}
	return err
}

// startUntil starts node i, and returns when the leader has stopped after one of the changes. A
// demotion may concern any server; other changes must concern a server that is not in earlier.
func (b *breakpoint) startUntil(t *testing.T, c *testcluster.Cluster, i int, earlier []string, changes ...string) (leader int, resume func()) {
	t.Helper()
	resumed, resume := context.WithCancel(t.Context())
	p := &pause{reached: make(chan int, 1), resumed: resumed, matches: func(change, server string) bool {
		return slices.Contains(changes, change) && (change == demoted || !slices.Contains(earlier, server))
	}}
	b.armed.Store(p)
	c.Start(i)
	select {
	case leader = <-p.reached:
	case <-ctxFor(t, time.Minute).Done():
		t.Fatalf("no leader made one of the changes %q", changes)
	}
	return leader, resume
}

// The changes, as the log names them.
const (
	added    = "add non-voter"
	demoted  = "demote lost voter"
	promoted = "promote to voter"
)

// loseVoters starts a cluster and crashes some of its followers. It returns the first of those, and
// the ids of all nodes.
func loseVoters(t *testing.T, b *breakpoint, voters, count int) (c *testcluster.Cluster, lost int, ids []string) {
	t.Helper()
	c = testcluster.New(t, voters, calm, b.option(), autopilot(func(a *cluster.AutopilotConfig) {
		// A replacement must not depend on the cleanup, nor be held up by its minimum.
		a.CleanupDeadServers, a.MinQuorum, a.Interval = false, voters, 300*time.Millisecond
	}))
	for _, i := range c.Up() {
		ids = append(ids, c.Node(i).ID())
	}
	followers := others(c, c.Leader(t))
	for _, i := range followers[:count] {
		c.Crash(i)
	}
	return c, followers[0], ids
}

// addReplacement adds a slot for an empty node, with the name of node lost or with a new one.
func addReplacement(c *testcluster.Cluster, lost int, sameName bool) int {
	i := c.Add(c.Config(lost).BootstrapExpect)
	if sameName {
		c.Config(i).NodeName = c.Config(lost).NodeName
	}
	return i
}

// waitCaughtUp waits until node i has applied a new write.
func waitCaughtUp(t *testing.T, c *testcluster.Cluster, leader, i int) {
	t.Helper()
	index := mustPut(t, c.Node(leader), "mark", "1").Index
	if err := c.Node(i).WaitApplied(ctxFor(t, time.Minute), index); err != nil {
		t.Fatalf("node %d did not catch up: %v", i, err)
	}
}

// Fault: No further voter may fail, and one replacement after the other dies for good, each one step
// closer to its vote.
// Expected: The other nodes go on writing, and a further replacement gets its vote.
func TestReplacementDiesAtEachStep(t *testing.T) {
	t.Parallel()
	steps := []struct {
		name     string
		after    []string
		caughtUp bool
	}{
		{"added", []string{added}, false},
		{"caught up", []string{added}, true},
		{"the first vote has moved", []string{demoted, promoted}, false},
		{"promoted", []string{promoted}, false},
	}
	for _, voters := range []int{3, 5} {
		for _, sameName := range []bool{true, false} {
			t.Run(fmt.Sprintf("voters=%d,sameName=%t", voters, sameName), func(t *testing.T) {
				t.Parallel()
				var b breakpoint
				c, lost, ids := loseVoters(t, &b, voters, voters/2)
				survivors := c.Up()
				for _, step := range steps {
					i := addReplacement(c, lost, sameName)
					leader, resume := b.startUntil(t, c, i, ids, step.after...)
					ids = append(ids, c.Node(i).ID())
					if step.caughtUp {
						waitCaughtUp(t, c, leader, i)
					}
					c.Crash(i)
					resume()
					for _, k := range survivors {
						mustPut(t, c.Node(k), "p", step.name)
					}
				}
				last := c.Start(addReplacement(c, lost, sameName))
				c.WaitVoters(t, len(survivors)+1)
				wantValue(t, last, storage.ReadOptions{}, "p", "promoted")
				// Once all nodes know of its vote, one more may fail.
				c.WaitApplied(t, mustPut(t, last, "p", "voter").Index)
				c.Crash(survivors[0])
				mustPut(t, last, "p", "last")
			})
		}
	}
}

// Fault: The lost voter returns after it lost its vote, and before its replacement got one.
// Expected: With different names both vote. With one name, one of them gives way and says why.
func TestLostVoterReturnsBetweenTheSteps(t *testing.T) {
	t.Parallel()
	for _, sameName := range []bool{true, false} {
		t.Run(fmt.Sprintf("sameName=%t", sameName), func(t *testing.T) {
			t.Parallel()
			var b breakpoint
			c, lost, ids := loseVoters(t, &b, 3, 1)
			fresh := addReplacement(c, lost, sameName)
			leader, resume := b.startUntil(t, c, fresh, ids, demoted)
			c.Restart(lost)
			waitCaughtUp(t, c, leader, lost)
			resume()
			if sameName {
				var ended int
				testcluster.Wait(t, "one of the two to give way", func() error {
					for _, ended = range []int{lost, fresh} {
						if err := c.Node(ended).Err(); err != nil && strings.Contains(err.Error(), "name of its own") {
							return nil
						}
					}
					return errors.New("both run")
				})
				c.CrashFaulted(ended)
			}
			c.WaitVoters(t, len(c.Up()))
			mustPut(t, c.Node(leader), "p", "1")
		})
	}
}

// Fault: The leader is cut off after it took the lost voter's vote.
// Expected: The next leader promotes the replacement, and the lost voter is removed.
func TestLeaderChangesBetweenTheSteps(t *testing.T) {
	t.Parallel()
	var b breakpoint
	c, lost, ids := loseVoters(t, &b, 5, 1)
	fresh := addReplacement(c, lost, true)
	leader, resume := b.startUntil(t, c, fresh, ids, demoted)
	c.Partition(leader)
	testcluster.Wait(t, "another leader to promote the replacement", func() error {
		state, err := c.Node(fresh).Health(ctxFor(t, time.Second))
		if s, _ := serverIn(state, c.Node(fresh).ID()); err != nil || !s.Voter {
			return errors.Join(err, fmt.Errorf("state %+v", state))
		}
		return nil
	})
	resume()
	c.Heal()
	c.WaitVoters(t, 5)
	testcluster.Wait(t, "the lost voter to go", func() error {
		if got := len(c.Node(fresh).ConfiguredAddrs()); got != 5 {
			return fmt.Errorf("%d servers, want 5", got)
		}
		return nil
	})
}

// Fault: The library keeps the time at which it first saw a server, whatever happens to its health.
// Expected: The time starts again with each change, so the stabilization time does too.
func TestStableSinceFollowsHealth(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	leader := c.Leader(t)
	i := others(c, leader)[0]
	id := c.Node(i).ID()
	waitHealthy := func(want bool, after time.Time) {
		t.Helper()
		testcluster.Wait(t, fmt.Sprintf("healthy=%t since %s", want, after), func() error {
			if s, _ := serverIn(health(t, c.Node(leader)), id); s.Healthy != want || s.StableSince.Before(after) {
				return fmt.Errorf("it is %+v", s)
			}
			return nil
		})
	}
	waitHealthy(true, time.Time{})
	c.Crash(i)
	waitHealthy(false, time.Time{})
	restarted := time.Now()
	c.Restart(i)
	waitHealthy(true, restarted)
}
