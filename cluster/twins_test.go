package cluster_test

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// copyDir copies the directory of a node that is down, beside it: what is there outlives
// the nodes.
func copyDir(t *testing.T, dir, name string) string {
	t.Helper()
	to := filepath.Join(filepath.Dir(dir), name)
	if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	return to
}

// putBack replaces the directory of a node that is down by a copy.
func putBack(t *testing.T, dir, from string) {
	t.Helper()
	if err := errors.Join(os.RemoveAll(dir), os.CopyFS(dir, os.DirFS(from))); err != nil {
		t.Fatal(err)
	}
}

// sumOf is a checksum of all files in a directory, but for the lock.
func sumOf(t *testing.T, dir string) string {
	t.Helper()
	sum := sha256.New()
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() || entry.Name() == "LOCK" {
			return err
		}
		data, err := os.ReadFile(path)
		_, _ = fmt.Fprintf(sum, "%s %x\n", strings.TrimPrefix(path, dir), sha256.Sum256(data))
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// twinOf makes a place for a node with a copy of the directory of node i, which is down.
func twinOf(t *testing.T, c *testcluster.Cluster, i int) int {
	t.Helper()
	k := c.Add(c.Size())
	c.Config(k).NodeName = c.Config(i).NodeName
	c.Config(k).DataDir = copyDir(t, c.Config(i).DataDir, fmt.Sprintf("copy-%d", k))
	return k
}

// wantRefused checks that a node did not start because a node with the same identity runs at addr.
func wantRefused(t *testing.T, err error, addr string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), addr) || !strings.Contains(err.Error(), "copy") || strings.Count(err.Error(), "127.0.0.1:") < 2 {
		t.Errorf("start: %v, want it refused with both addresses, one %s", err, addr)
	}
}

// A machine is cloned, and both run: the second is refused, and nothing of it is changed.
//
// Fault: A data directory is copied, and both run.
// Expected: The second is refused with both addresses, and changes nothing; of two that start at
// once at most one runs.
func TestCopyOfARunningNodeIsRefused(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	mustPut(t, c.Node(0), "p", "1")
	first := (c.Leader(t) + 1) % 3
	c.Stop(first)
	second := twinOf(t, c, first)
	c.Restart(first)
	c.WaitReady()
	before := sumOf(t, c.Config(second).DataDir)
	wantRefused(t, c.TryStart(second), c.Node(first).ClusterAddr())
	if sumOf(t, c.Config(second).DataDir) != before {
		t.Error("the copy was changed")
	}
	c.WaitVoters(t, 3)
	mustPut(t, c.Node(first), "p", "2")
}

// The original is down while its copy runs: then the copy is the node, and the original
// is refused when it comes back.
func TestOriginalIsRefusedWhileItsCopyRuns(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	mustPut(t, c.Node(0), "p", "1")
	original := (c.Leader(t) + 1) % 3
	c.Stop(original)
	mustPut(t, c.Node((original+1)%3), "p", "2") // which the node never acknowledged
	replica := twinOf(t, c, original)
	c.Start(replica)
	c.WaitReady()
	mustPut(t, c.Node(replica), "p", "3")
	wantRefused(t, c.TryStart(original), c.Node(replica).ClusterAddr())
	c.WaitVoters(t, 3)
}

// Fault: A copy of a follower calls the other follower, and is gone before gossip has noticed it.
// Expected: That follower finds the original again.
func TestAddressOfAShortLivedCopyIsForgotten(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	leader := c.Leader(t)
	original, other := c.Node((leader+1)%3), c.Node((leader+2)%3)
	allAnswer := func() error {
		members, err := other.Members(t.Context())
		for _, m := range members {
			if !m.Alive {
				return errors.New(m.Error)
			}
		}
		return err
	}
	for range 5 { // at first, news in gossip may mend the address by chance
		other.CalledFrom(original.Status().NodeID, "127.0.0.1:1")
		testcluster.Wait(t, "all members answer", allAnswer)
	}
}

// Both copies are started at once: at most one of them runs.
func TestTwoCopiesStartAtOnce(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	mustPut(t, c.Node(0), "p", "1")
	down := (c.Leader(t) + 1) % 3
	c.Stop(down)
	twin := twinOf(t, c, down)
	var wg sync.WaitGroup
	var errs [2]error
	var nodes [2]*cluster.Node
	for i, k := range []int{down, twin} {
		nodes[i] = cluster.New(*c.Config(k), cluster.Deps{})
		wg.Go(func() { errs[i] = nodes[i].Open(context.Background()) })
	}
	wg.Wait()
	if errs[0] == nil && errs[1] == nil {
		t.Error("both have started, want at least one refused")
	}
	for i, err := range errs {
		if err != nil {
			wantRefused(t, err, nodes[1-i].ClusterAddr())
			continue
		}
		// This one is none of the test cluster's own, and has no seeds: the leader has heard of it.
		testcluster.Wait(t, "the leader to see all members", func() error {
			return checkMembers(t, c.Node(c.Leader(t)), 3)
		})
		mustPut(t, nodes[i], "p", "2")
		if err := nodes[i].Close(); err != nil {
			t.Error(err)
		}
	}
}

// yesterdayOfAFollower copies a follower's data directory, with a package p of version 1, and
// starts it again.
func yesterdayOfAFollower(t *testing.T, c *testcluster.Cluster) (node int, dir, yesterday string) {
	t.Helper()
	mustPut(t, c.Node(0), "p", "1")
	node = (c.Leader(t) + 1) % 3
	dir = c.Config(node).DataDir
	c.Stop(node)
	yesterday = copyDir(t, dir, "yesterday")
	c.Restart(node)
	c.WaitReady()
	return node, dir, yesterday
}

// A node gets back its volume of yesterday, and so has forgotten what it acknowledged. It
// does not vote with that, and comes back as a new one, also when somebody else leads by
// now.
//
// Fault: A node starts with an old copy of its volume.
// Expected: It does not vote. It moves the old data aside and joins anew.
func TestDirectoryOfYesterdayDoesNotVote(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	node, dir, yesterday := yesterdayOfAFollower(t, c)
	id := c.Node(node).ID()
	last := mustPut(t, c.Node(node), "p", "2")
	leader := c.Leader(t)
	next := 3 - leader - node
	testcluster.Wait(t, "the others to have heard of it", func() error {
		if got := c.Node(next).HeardOf(id); got < last.Index {
			return fmt.Errorf("a follower knows that it has %d of %d", got, last.Index)
		}
		return nil
	})
	c.Stop(node)
	testcluster.Wait(t, "a transfer of leadership", func() error {
		return c.Node(leader).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(next).ID())
	})
	putBack(t, dir, yesterday)

	c.Config(node).Join = []string{c.Node(next).GossipAddr()}
	if err := c.TryStart(node); err == nil || !strings.Contains(err.Error(), "older than") || !strings.Contains(err.Error(), "aside") {
		t.Fatalf("start: %v, want that it is older and was moved aside", err)
	}
	c.Start(node)
	c.WaitVoters(t, 3)
	if c.Node(node).ID() == id {
		t.Error("the node votes as who forgot what it acknowledged")
	}
	wantValue(t, c.Node(node), storage.ReadOptions{}, "p", "2")
}

// A second machine has the name of a node that runs: it is refused with both addresses,
// and the first stays a member.
//
// Fault: A second machine has the name of a node that runs.
// Expected: Refused with both addresses. Members of an earlier release that share a name stay while
// they run.
func TestSecondNodeOfOneNameIsRefused(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3)
	first := (c.Leader(t) + 1) % 3
	second := c.Add(3)
	c.Config(second).NodeName = c.Config(first).NodeName
	node := c.Start(second)
	select {
	case <-node.Done():
	case <-ctxFor(t, time.Minute).Done():
		t.Fatal("the second node runs on")
	}
	for _, addr := range []string{c.Node(first).ClusterAddr(), node.ClusterAddr()} {
		if !strings.Contains(node.Err().Error(), addr) {
			t.Errorf("it ended with %v, which does not name %s", node.Err(), addr)
		}
	}
	c.CrashFaulted(second)
	c.WaitVoters(t, 3)
	if got := len(c.Node(first).ConfiguredAddrs()); got != 3 {
		t.Errorf("%d servers are members, want the three from before", got)
	}
}

// A second machine comes while the node whose name it has is being started again, and so is
// let in: it gives way when the first is back, and is told why. One that is gone by then
// does not stay a member either.
//
// Fault: A second machine with a node's name joins while that node restarts.
// Expected: The second is added, gives way when the first is back, and says why.
func TestNamesakeOfANodeThatStartsAgainGivesWay(t *testing.T) {
	t.Parallel()
	for _, gone := range []bool{false, true} {
		t.Run(fmt.Sprintf("gone=%t", gone), func(t *testing.T) {
			c := testcluster.New(t, 3, testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
				cfg.Autopilot.ServerStabilizationTime = 6 * time.Second // the first is back before that, on a busy machine, too
			}))
			first := (c.Leader(t) + 1) % 3
			c.Crash(first)
			second := c.Add(3)
			c.Config(second).NodeName = c.Config(first).NodeName
			node := c.Start(second)
			testcluster.Wait(t, "the second to be added", func() error {
				if got := len(c.Node(c.Leader(t)).ConfiguredAddrs()); got != 4 {
					return fmt.Errorf("%d members", got)
				}
				return nil
			})
			if gone {
				c.Crash(second)
			}
			c.Restart(first)
			if !gone {
				select {
				case <-node.Done():
				case <-ctxFor(t, time.Minute).Done():
					t.Fatal("the second node runs on")
				}
				if err := node.Err().Error(); !strings.Contains(err, c.Node(first).ClusterAddr()) || !strings.Contains(err, "name of its own") {
					t.Errorf("it ended with %v, which does not say who has its name", err)
				}
				c.CrashFaulted(second)
			}
			testcluster.Wait(t, "three members", func() error {
				if got := len(c.Node(c.Leader(t)).ConfiguredAddrs()); got != 3 {
					return fmt.Errorf("%d members", got)
				}
				return nil
			})
			c.WaitVoters(t, 3)
		})
	}
}

// snapshotOf copies the directory of a node that runs, as a snapshot of its volume does.
func snapshotOf(t *testing.T, dir string) string {
	t.Helper()
	var to string
	testcluster.Wait(t, "a copy that nothing was written to meanwhile", func() error {
		to = filepath.Join(t.TempDir(), "snapshot")
		if err := os.CopyFS(to, os.DirFS(dir)); err != nil {
			return err
		}
		report, err := datadir.Check(to)
		if err == nil && len(report.Problems) > 0 {
			err = fmt.Errorf("problems: %+v", report.Problems)
		}
		return err
	})
	return to
}

// A leader sends no acknowledgments, but is still part of the majority that has an entry. So, like
// a follower, it must not vote after its volume is rolled back.
func TestLeaderOfYesterdayDoesNotVote(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	mustPut(t, c.Node(0), "p", "1")
	leader := c.Leader(t)
	witness, late := others(c, leader)[0], others(c, leader)[1]
	dir := c.Config(leader).DataDir
	yesterday := snapshotOf(t, dir)
	c.Crash(late)
	last := mustPut(t, c.Node(leader), "p", "2") // which only the leader and the witness have
	testcluster.Wait(t, "the witness to have heard that it is committed", func() error {
		if got := c.Node(witness).HeardOf(c.Node(leader).ID()); got < last.Index {
			return fmt.Errorf("it knows that the leader has %d of %d", got, last.Index)
		}
		return nil
	})
	c.Crash(leader)
	putBack(t, dir, yesterday)

	c.Config(leader).DefaultTimeout = time.Second // how long it waits for another leader
	if err := c.TryStart(leader); err == nil || !strings.Contains(err.Error(), "older than") {
		t.Fatalf("start: %v, want it refused: with its vote the third could lead, which lacks what was acknowledged", err)
	}
	c.Start(late)
	c.Leader(t)
	wantValue(t, c.Node(witness), storage.ReadOptions{}, "p", "2")
}

// Two of three volumes are put back, and their majority decides anew. The third node has applied
// other entries there: it ends and keeps them.
//
// Fault: A node starts with an old copy of its volume after all nodes were down.
// Expected: No node can detect that. They go on with what a majority has; a node that would have
// to delete an applied entry exits.
func TestAppliedEntriesAreNeverDeleted(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 3, calm)
	c.WaitApplied(t, mustPut(t, c.Node(0), "p", "yesterday").Index)
	leader := c.Leader(t)
	rest, copies := others(c, leader), map[int]string{}
	for _, i := range rest {
		c.Stop(i)
		copies[i] = copyDir(t, c.Config(i).DataDir, fmt.Sprint("yesterday-", i))
		c.Restart(i)
		c.WaitReady()
	}
	today := mustPut(t, c.Node(leader), "p", "today")
	c.WaitApplied(t, today.Index)
	term := c.Node(leader).Status().Term
	for i := range 3 {
		c.Crash(i)
	}
	for i, yesterday := range copies {
		putBack(t, c.Config(i).DataDir, yesterday)
		c.Start(i)
	}
	// Entries of the same index and term would look equal to Raft.
	testcluster.Wait(t, "a later term", func() error {
		if n := c.Node(c.Leader(t)); n.Status().Term <= term {
			return errors.Join(errors.New("not yet"), n.TransferLeadership(ctxFor(t, time.Minute), ""))
		}
		return nil
	})
	for index := uint64(0); index <= today.Index; {
		index = mustPut(t, c.Node(rest[0]), "p", fmt.Sprint("tomorrow ", index)).Index
	}
	c.Start(leader)
	testcluster.Wait(t, "the node to end", func() error {
		if err := c.Node(leader).Err(); err == nil || !strings.Contains(err.Error(), "cluster rejoin") {
			return errors.Join(errors.New("it names no command that helps"), err)
		}
		return nil
	})
	c.CrashFaulted(leader)
}
