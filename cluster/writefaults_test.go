package cluster_test

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// errnoOf returns the disk error to simulate for an operation: no space, or an error in an
// unexpected place.
func errnoOf(op string) error {
	if op == "create" || op == "write" {
		return syscall.ENOSPC
	}
	return syscall.EIO
}

// wantDiskError checks that an error for users names the disk's error, the file, and what to do. It
// must not report damage, because there is none.
func wantDiskError(t *testing.T, err, errno error, path string) {
	t.Helper()
	remedy := "repair or replace the disk"
	if errors.Is(errno, syscall.ENOSPC) {
		remedy = "make room on the disk"
	}
	if !errors.Is(err, errno) || !strings.Contains(err.Error(), path) || !strings.Contains(err.Error(), remedy) {
		t.Errorf("error: %v, want %v, a path with %s, and %q", err, errno, path, remedy)
	}
	var damage *datadir.DamageError
	if errors.As(err, &damage) {
		t.Errorf("a disk that fails was told to be a damaged file: %v", err)
	}
}

// withFault gives one node a disk that fails.
func withFault(disk *faultyDisk, node int) testcluster.Option {
	return testcluster.WithDeps(func(i int, d *cluster.Deps) {
		if i == node {
			d.DiskFault = disk.fault
		}
	})
}

// TestWriteFaults: whatever cannot be written, the node stops and says why, or goes
// on without harm; started again on a mended disk it has all that was acknowledged.
//
// Fault: A write, sync or rename fails (ENOSPC, EIO).
// Expected: Log, vote, state: the node stops with code 70, names the file and what to do.
// Snapshots, compaction, addresses: it goes on.
func TestWriteFaults(t *testing.T) {
	t.Parallel()
	for _, site := range []struct {
		op, path string
		survives bool
		provoke  func(t *testing.T, c *testcluster.Cluster, arm func())
	}{
		{op: "write", path: "raft/log.db"},
		{op: "sync", path: "raft/log.db"},
		{op: "write", path: "raft/wal"},
		{op: "sync", path: "raft/wal"},
		{op: "write", path: "fsm/state.db"},
		{op: "write", path: "raft/stable.db", provoke: newTerm},
		{op: "sync", path: "raft/stable.db", provoke: newTerm},
		{op: "create", path: "raft/snapshots", survives: true, provoke: compaction},
		{op: "write", path: "raft/snapshots", survives: true, provoke: compaction},
		{op: "sync", path: "raft/snapshots", survives: true, provoke: compaction},
		{op: "rename", path: "raft/snapshots", survives: true, provoke: compaction},
		{op: "write", path: "state.db.compact", survives: true, provoke: compaction},
		{op: "sync", path: "state.db.compact", survives: true, provoke: compaction},
		{op: "rename", path: "fsm/state.db", survives: true, provoke: compaction},
		{op: "syncdir", path: "/fsm", provoke: compaction},
		{op: "write", path: "state.db.restore", survives: true, provoke: installation},
		{op: "sync", path: "state.db.restore", survives: true, provoke: installation},
		{op: "rename", path: "fsm/state.db", provoke: installation},
		{op: "syncdir", path: "/fsm", provoke: installation},
		{op: "create", path: "peers.json.tmp", survives: true, provoke: newPeer},
		{op: "write", path: "peers.json.tmp", survives: true, provoke: newPeer},
		{op: "sync", path: "peers.json.tmp", survives: true, provoke: newPeer},
		{op: "rename", path: "peers.json", survives: true, provoke: newPeer},
		{op: "syncdir", path: "/node-0", survives: true, provoke: newPeer},
	} {
		errnos := []error{errnoOf(site.op)}
		provoke := site.provoke
		if provoke == nil {
			errnos = []error{syscall.ENOSPC, syscall.EIO}
			provoke = func(_ *testing.T, _ *testcluster.Cluster, arm func()) { arm() } // writing is enough
		}
		for _, errno := range errnos {
			t.Run(fmt.Sprintf("%s %s %v", site.op, filepath.Base(site.path), errno), func(t *testing.T) {
				t.Parallel()
				// The state waits in memory for room.
				survives := site.survives || site.provoke == nil && site.path == "fsm/state.db" && errors.Is(errno, syscall.ENOSPC)
				testWriteFault(t, site.op, site.path, errno, survives, provoke)
			})
		}
	}
}

func testWriteFault(t *testing.T, op, path string, errno error, survives bool, provoke func(*testing.T, *testcluster.Cluster, func())) {
	disk := &faultyDisk{}
	c := testcluster.New(t, 3, testcluster.WithLogStore(storeOf(path)), withFault(disk, 0), testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.TrailingLogs = 5 }))
	testcluster.Wait(t, "the first node to lead", func() error {
		if leader := c.Leader(t); leader != 0 {
			return errors.Join(fmt.Errorf("node %d leads", leader), c.Node(leader).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(0).ID()))
		}
		return nil
	})
	for i := range 5 {
		mustPut(t, c.Node(0), fmt.Sprintf("before-%d", i), "1")
	}
	victim := c.Node(0)
	provoke(t, c, func() { disk.arm(errno, at(op, path)) })
	acknowledged := map[string]bool{}
	// The state file is written some time after the entries, however many they are.
	patience := time.Now().Add(time.Minute)
	for i := 0; !survives && victim.Err() == nil; i++ {
		name := fmt.Sprintf("during-%d", i)
		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
		if _, err := c.Node(1).Apply(ctx, storage.Request{Command: testcluster.Put(name, "1")}); err == nil {
			acknowledged[name] = true
		}
		cancel()
		if time.Now().After(patience) {
			t.Fatalf("the node went on, with %d faults", disk.hits.Load())
		}
	}
	testcluster.Wait(t, "the fault to be met", func() error {
		if disk.hits.Load() == 0 {
			return errors.New("it was not")
		}
		return nil
	})
	if survives {
		if victim.Err() != nil {
			t.Fatalf("the node stopped: %v", victim.Err())
		}
	} else {
		wantDiskError(t, victim.Err(), errno, path)
		c.CrashFaulted(0)
		disk.arm(nil, nil)
		c.Start(0)
	}
	disk.arm(nil, nil)
	res := mustPut(t, c.Node(1), "after", "1")
	c.WaitApplied(t, res.Index)
	for name := range acknowledged {
		wantValue(t, c.Node(0), storage.ReadOptions{}, name, "1")
	}
	wantValue(t, c.Node(0), storage.ReadOptions{}, "before-4", "1")
	// The cleanup compares the digests.
}

// storeOf is the log store with that file; boltdb for the others.
func storeOf(path string) string {
	if strings.HasSuffix(path, "raft/wal") {
		return cluster.LogStoreWAL
	}
	return cluster.LogStoreBolt
}

// newTerm makes the first node write a term and a vote.
func newTerm(t *testing.T, c *testcluster.Cluster, arm func()) {
	t.Helper()
	arm()
	// A busy successor may not answer in time: then there is no other term yet.
	testcluster.Wait(t, "a transfer of leadership", func() error {
		select {
		case <-c.Node(0).Done(): // it met the fault
			return nil
		default:
			return c.Node(0).TransferLeadership(ctxFor(t, 5*time.Second), c.Node(1).ID())
		}
	})
}

// compaction makes the first node write a snapshot and a new state file.
func compaction(t *testing.T, c *testcluster.Cluster, arm func()) {
	t.Helper()
	arm()
	if _, err := c.Node(0).Compact(ctxFor(t, 10*time.Second)); err == nil {
		t.Error("compact on a failing disk: got no error")
	}
}

// installation makes the first node install a snapshot: while it is cut off, the other nodes drop
// the entries that it lacks.
func installation(t *testing.T, c *testcluster.Cluster, arm func()) {
	t.Helper()
	c.Partition(0)
	testcluster.Wait(t, "the others to go on", func() error {
		_, err := c.Node(1).Apply(ctxFor(t, 5*time.Second), storage.Request{Command: testcluster.Put("without", "0")})
		return err
	})
	for i := range 20 {
		mustPut(t, c.Node(1), fmt.Sprintf("without-%d", i%3), "1")
	}
	for i := 1; i < 3; i++ {
		if _, err := c.Node(i).Compact(ctxFor(t, time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	arm()
	c.Heal()
}

// newPeer makes the first node remember another address.
func newPeer(t *testing.T, c *testcluster.Cluster, arm func()) {
	t.Helper()
	arm()
	i := c.Add(1)
	c.Start(i)
	c.WaitVoters(t, 4)
}

// TestWriteFaultsAtTheStart: a node whose disk refuses what a start writes does not
// start, and says what it is; it left nothing that the next start minds.
//
// Fault: A write, sync or rename fails (ENOSPC, EIO) while the node starts.
// Expected: The node does not start, and leaves nothing half written.
func TestWriteFaultsAtTheStart(t *testing.T) {
	t.Parallel()
	disk := &faultyDisk{}
	c := testcluster.New(t, 1, withFault(disk, 0))
	whole := testcluster.StoppedNodeDir(t, c)
	for _, site := range []struct {
		op, path string
		// without is what is missing beforehand.
		without string
	}{
		{op: "create", path: "/node", without: "/"},
		{op: "create", path: "/node/raft", without: "/"},
		{op: "create", path: "node.json.tmp", without: "/"},
		{op: "write", path: "node.json.tmp", without: "/"},
		{op: "sync", path: "node.json.tmp", without: "/"},
		{op: "rename", path: "node.json", without: "/"},
		{op: "syncdir", path: "/node", without: "/"},
		{op: "syncdir", path: "/raft", without: "/"},
		{op: "create", path: "/raft/wal", without: "/"},
		{op: "write", path: "raft/stable.db", without: "/"},
		{op: "write", path: "fsm/boot.new"},
		{op: "sync", path: "fsm/boot.new"},
		{op: "rename", path: "fsm/boot"},
		{op: "syncdir", path: "/fsm"},
		{op: "write", path: "state.db.restore", without: "fsm"},
		{op: "sync", path: "state.db.restore", without: "fsm"},
		{op: "rename", path: "fsm/state.db", without: "fsm"},
	} {
		t.Run(site.op+" "+filepath.Base(site.path), func(t *testing.T) {
			dir := testcluster.CopyDir(t, whole)
			c.Config(0).DataDir = dir
			if site.without != "" {
				if err := os.RemoveAll(filepath.Join(dir, site.without)); err != nil {
					t.Fatal(err)
				}
			}
			errno := errnoOf(site.op)
			disk.arm(errno, at(site.op, site.path))
			err := c.TryStart(0)
			if disk.hits.Load() == 0 {
				t.Fatalf("the fault was never met: %v", err)
			}
			wantDiskError(t, err, errno, site.path)
			disk.arm(nil, nil)
			c.StartAlone(0)
			c.WaitReady()
			if site.without != "/" {
				wantValue(t, c.Node(0), storage.ReadOptions{}, "q9", "9")
			}
			mustPut(t, c.Node(0), "after", "1")
			c.Stop(0)
			wantNoRest(t, dir)
		})
	}
}

// wantNoRest checks that no half-written files are left.
func wantNoRest(t *testing.T, dir string) {
	t.Helper()
	for _, pattern := range []string{"*.tmp", "*/*.new", "*/*.restore", "*/*.compact"} {
		if paths, err := filepath.Glob(filepath.Join(dir, pattern)); err != nil || len(paths) > 0 {
			t.Errorf("%v, %v: left over", paths, err)
		}
	}
	if report := testcluster.MustCheck(t, dir); len(report.Problems) > 0 {
		t.Errorf("problems: %+v", report.Problems)
	}
}

// TestWriteFaultsAtTheClose: what cannot be written when a node closes is told, and
// the next start trusts no more than what is on the disk.
//
// Fault: A write, sync or rename fails (ENOSPC, EIO) while the node closes.
// Expected: The next start trusts no more than what was synced.
func TestWriteFaultsAtTheClose(t *testing.T) {
	t.Parallel()
	disk := &faultyDisk{}
	c := testcluster.New(t, 1, withFault(disk, 0))
	dir := testcluster.StoppedNodeDir(t, c)
	for _, site := range []struct {
		op, path string
		// mark is what the boot mark says afterwards; "": that of this boot.
		mark string
	}{
		{op: "sync", path: "fsm/state.db", mark: "suspect"},
		{op: "write", path: "fsm/boot.new"},
		{op: "sync", path: "fsm/boot.new"},
		{op: "rename", path: "fsm/boot"},
		{op: "syncdir", path: "/fsm", mark: "clean"},
		{op: "write", path: "raft/stable.db", mark: "clean"}, // where the log ends
	} {
		t.Run(site.op+" "+filepath.Base(site.path), func(t *testing.T) {
			c.StartAlone(0)
			c.WaitReady()
			running, err := os.ReadFile(filepath.Join(dir, "fsm/boot"))
			if err != nil {
				t.Fatal(err)
			}
			mustPut(t, c.Node(0), "last", site.op)
			errno := errnoOf(site.op)
			disk.arm(errno, at(site.op, site.path))
			wantDiskError(t, c.TryStop(0), errno, site.path)
			disk.arm(nil, nil)
			mark, err := os.ReadFile(filepath.Join(dir, "fsm/boot"))
			want := site.mark
			if want == "" {
				want = strings.TrimSpace(string(running))
			}
			if err != nil || strings.TrimSpace(string(mark)) != want {
				t.Errorf("boot mark %q, %v, want %q", mark, err, want)
			}
			c.StartAlone(0)
			c.WaitReady()
			wantValue(t, c.Node(0), storage.ReadOptions{}, "q9", "9")
			wantValue(t, c.Node(0), storage.ReadOptions{}, "last", site.op)
			c.Stop(0)
			wantNoRest(t, dir)
		})
	}
}

// TestWriteFaultsWhileFounding: a cluster whose founder cannot write is founded once
// it can, whatever was written before the disk refused.
//
// Fault: A write, sync or rename fails (ENOSPC, EIO) while a cluster is founded or joined.
// Expected: No promise is given and no cluster joined that cannot be kept; half a founding is taken
// back.
func TestWriteFaultsWhileFounding(t *testing.T) {
	t.Parallel()
	for _, site := range []struct {
		op, path string
		// from is the first time that it fails.
		from int64
		// stops: the node stops itself, and bootstraps the cluster after a restart.
		stops bool
	}{
		{op: "create", path: "promise.json.tmp"},
		{op: "write", path: "promise.json.tmp"},
		{op: "sync", path: "promise.json.tmp"},
		{op: "rename", path: "promise.json"},
		{op: "rename", path: "node.json", from: 2}, // the first is that of a new node
		{op: "sync", path: "node.json.tmp", from: 2},
		{op: "write", path: "raft/stable.db", from: 2, stops: true}, // whose it is, then the term
		{op: "write", path: "raft/log.db", stops: true},
		{op: "sync", path: "raft/log.db", stops: true},
		{op: "write", path: "raft/wal", stops: true},
		{op: "sync", path: "raft/wal", stops: true},
	} {
		t.Run(site.op+" "+filepath.Base(site.path), func(t *testing.T) {
			disk := &faultyDisk{}
			c := testcluster.New(t, 1, testcluster.WithLogStore(storeOf(site.path)), withFault(disk, 0), testcluster.NotStarted())
			errno := errnoOf(site.op)
			disk.arm(errno, since(site.from, at(site.op, site.path)))
			c.StartAlone(0)
			testcluster.Wait(t, "the fault to be met twice, or to end the node", func() error {
				if disk.hits.Load() < 2 && c.Node(0).Err() == nil {
					return fmt.Errorf("%d faults", disk.hits.Load())
				}
				return nil
			})
			if st := c.Node(0).Status(); strings.HasPrefix(site.path, "promise") && st.Term > 0 {
				t.Errorf("it founded a cluster without a promise on its disk: %+v", st)
			}
			if site.stops {
				wantDiskError(t, c.Node(0).Err(), errno, site.path)
				c.CrashFaulted(0)
			}
			disk.arm(nil, nil)
			if site.stops {
				c.StartAlone(0)
			}
			c.WaitReady()
			mustPut(t, c.Node(0), "after", "1")
			c.Stop(0)
			wantNoRest(t, c.Config(0).DataDir)
		})
	}
}

// since lets the matching operations before the nth pass.
func since(n int64, match func(string, string) bool) func(string, string) bool {
	var seen atomic.Int64
	return func(op, path string) bool { return match(op, path) && seen.Add(1) >= n }
}

// TestWriteFaultsOfAPromise: a founder gives no promise until it can store it, and a node joins no
// cluster until it can store the cluster's id.
func TestWriteFaultsOfAPromise(t *testing.T) {
	t.Parallel()
	for _, site := range []struct {
		op, path string
		from     int64
	}{
		{op: "write", path: "promise.json.tmp"},
		{op: "rename", path: "promise.json"},
		{op: "rename", path: "node.json", from: 2},
	} {
		t.Run(site.op+" "+filepath.Base(site.path), func(t *testing.T) {
			disk := &faultyDisk{}
			c := testcluster.New(t, 3, withFault(disk, 1), testcluster.NotStarted())
			disk.arm(errnoOf(site.op), since(site.from, at(site.op, site.path)))
			for i := range 3 {
				c.Start(i)
			}
			testcluster.Wait(t, "the fault to be met twice", func() error {
				if n := disk.hits.Load(); n < 2 {
					return fmt.Errorf("%d faults", n)
				}
				return nil
			})
			if site.from == 0 {
				for i := range 3 {
					if st := c.Node(i).Status(); st.Term > 0 {
						t.Errorf("node %d: a cluster was founded without all promises: %+v", i, st)
					}
				}
			}
			disk.arm(nil, nil)
			c.WaitReady()
			if ids := clusterIDs(c); len(ids) != 1 || len(ids[""]) != 0 {
				t.Errorf("cluster ids = %v, want one", ids)
			}
			res := mustPut(t, c.Node(1), "after", "1")
			c.WaitApplied(t, res.Index)
			c.Stop(1)
			wantNoRest(t, c.Config(1).DataDir)
		})
	}
}
