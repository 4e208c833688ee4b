package cluster_test

import (
	"bytes"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// raisedTo is the index of a backup that makes a cluster raise its own.
const raisedTo = 1 << 20

// laterBackup is a backup of what a node holds, as if it were of a later index.
func laterBackup(t *testing.T, n *cluster.Node, index uint64) []byte {
	t.Helper()
	var file bytes.Buffer
	_, err := n.View(t.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		file.Reset()
		_, err := backup.Write(t.Context(), &file, backup.Header{Index: index}, r)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return file.Bytes()
}

// raiseAlone starts a restore that raises the index. It crashes the leader when only the leader has
// the raised index and the other nodes are still receiving the state. It returns the result of the
// restore.
func raiseAlone(t *testing.T, c *testcluster.Cluster, link *slowLink, file []byte) (leader int, err error) {
	t.Helper()
	leader = c.Leader(t)
	node, follower := c.Node(leader), c.Node((leader+1)%3)
	link.slow(512 << 10)
	var restoring sync.WaitGroup
	restoring.Go(func() {
		_, _, err = backup.Restore(ctxFor(t, 30*time.Second), follower, bytes.NewReader(file), backup.RestoreOptions{Force: true})
	})
	testcluster.Wait(t, "the leader to raise its index", func() error {
		if at := node.Status().AppliedIndex; at < raisedTo {
			return fmt.Errorf("it is at %d", at)
		}
		return nil
	})
	c.PrepareCrash(leader)()
	for _, i := range c.Up() {
		if at := c.Node(i).Status().AppliedIndex; at >= raisedTo {
			t.Errorf("node %d followed to index %d before the leader was gone", i, at)
		}
	}
	link.slow(0)
	restoring.Wait()
	return leader, err
}

// A leader is killed between raising its own index and the moment when a majority has
// it. The others go on without the restore and keep what they have; it does not start
// again before it rejoined with its data moved aside, and then the restore succeeds.
//
// Fault: The leader dies while it raises the index.
// Expected: The others go on without the restore; it refuses to start, and says how it rejoins.
func TestRaiseSurvivesTheLeader(t *testing.T) {
	t.Parallel()
	link := newSlowLink(0, 1, 2)
	c := testcluster.New(t, 3, calm, link.option()) // only the leader that begins the raise can end it
	node := c.Node(c.Leader(t))
	mustPut(t, node, "p", "restored")
	file := laterBackup(t, node, raisedTo)
	mustPut(t, node, "p", "kept")
	var last storage.Result
	for i := range 64 { // data that is slow to transfer
		if err := putState(t.Context(), node, fmt.Sprint("s", i), incompressible(i, 32<<10)); err != nil {
			t.Fatal(err)
		}
		last = mustPut(t, node, fmt.Sprint("q", i), "kept")
	}
	c.WaitApplied(t, last.Index)

	dead, err := raiseAlone(t, c, link, file)
	if code := model.CodeOf(err); code != model.CodeUnavailable && code != model.CodeUnknownOutcome {
		t.Errorf("the restore ended with %v, want that it was not made, or that nobody knows", err)
	}
	for _, i := range c.Up() {
		wantValue(t, c.Node(i), storage.ReadOptions{}, "p", "kept")
		wantValue(t, c.Node(i), storage.ReadOptions{}, "q63", "kept")
	}
	if res := mustPut(t, c.Node(c.Leader(t)), "after", "1"); res.Index >= raisedTo {
		t.Errorf("the others write at index %d, want that they go on from %d", res.Index, last.Index)
	}

	dir := c.Config(dead).DataDir
	for range 2 { // and no second try helps
		if err := c.TryStart(dead); err == nil || !strings.Contains(err.Error(), "oprc-pm cluster rejoin --data-dir "+dir) {
			t.Fatalf("start of the leader that raised its index: %v, want the command that mends it", err)
		}
	}
	if _, err := datadir.Rejoin(dir, false); err != nil {
		t.Fatalf("rejoin: %v", err)
	}
	c.Config(dead).BootstrapExpect = 1
	c.Restart(dead)
	c.WaitVoters(t, 3)
	testcluster.Wait(t, "the server that it was to be removed", func() error {
		if addrs := c.Node(c.Leader(t)).ConfiguredAddrs(); len(addrs) != 3 {
			return fmt.Errorf("there are %v", addrs)
		}
		return nil
	})
	wantValue(t, c.Node(dead), storage.ReadOptions{}, "after", "1")

	_, result, err := backup.Restore(ctxFor(t, time.Minute), c.Node(dead), bytes.NewReader(file), backup.RestoreOptions{Force: true})
	if err != nil || result.Index <= raisedTo {
		t.Fatalf("restore with all voters: %+v, %v", result, err)
	}
	c.WaitApplied(t, result.Index)
	for _, i := range c.Up() {
		wantValue(t, c.Node(i), storage.ReadOptions{}, "p", "restored")
		wantValue(t, c.Node(i), storage.ReadOptions{}, "after", "")
	}
}

// A large state takes longer to install than an exchange with a peer may last. With a timeout, the
// library gave up after about every second such install, so the test raises the index eight times.
//
// Fault: The leader is slow to install the state with the raised index.
// Expected: The restore waits for it.
func TestRaiseWaitsForASlowInstall(t *testing.T) {
	t.Parallel()
	const timeout = 300 * time.Millisecond
	var slowed atomic.Int64
	c := testcluster.New(t, 1, calm,
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.IOTimeout = timeout }),
		testcluster.WithDeps(func(_ int, d *cluster.Deps) {
			d.DiskFault = func(op, path string) error {
				if op == "rename" && filepath.Base(filepath.Dir(path)) == datadir.StateDir {
					slowed.Add(1)
					<-time.After(timeout)
				}
				return nil
			}
		}))
	node := c.Node(0)
	mustPut(t, node, "p", "restored")
	for i := range uint64(8) {
		index, before := (i+1)*raisedTo, slowed.Load()
		file := laterBackup(t, node, index)
		// On a busy machine the node may not say in time that it is there.
		testcluster.Wait(t, "a restore", func() error {
			_, _, err := backup.Restore(t.Context(), node, bytes.NewReader(file), backup.RestoreOptions{Force: true})
			if stopped := node.Err(); stopped != nil {
				t.Fatal(stopped)
			}
			return err
		})
		if at := node.Status().AppliedIndex; at <= index || slowed.Load() == before {
			t.Fatalf("the node is at index %d after %d slow installs, want beyond %d after one", at, slowed.Load()-before, index)
		}
	}
	wantValue(t, node, storage.ReadOptions{}, "p", "restored")
}
