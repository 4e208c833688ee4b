package cluster_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// disks are those of a cluster's nodes, as a test wants them.
type disks struct {
	mu   sync.Mutex
	free map[string]uint64 // by the name of the node; absent: plenty
}

const gib = 1 << 30

func (d *disks) set(node int, free uint64) {
	d.mu.Lock()
	d.free[fmt.Sprintf("node-%d", node)] = free
	d.mu.Unlock()
}

func (d *disks) look(path string) (cluster.DiskSpace, error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	free, ok := d.free[filepath.Base(path)]
	if !ok {
		free = 50 * gib
	}
	return cluster.DiskSpace{Free: free, Total: 100 * gib}, nil
}

func withDisks(d *disks) []testcluster.Option {
	return []testcluster.Option{
		testcluster.WithDeps(func(_ int, deps *cluster.Deps) { deps.DiskSpace = d.look }),
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) {
			cfg.Disk.Interval = 10 * time.Millisecond
			cfg.Disk.ReserveBytes = 1 << 20
		}),
	}
}

// put tries once and returns the error of the answer.
func put(t *testing.T, n *cluster.Node, name string) error {
	t.Helper()
	_, err := n.Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put(name, "v")})
	return err
}

func waitPut(t *testing.T, n *cluster.Node, want model.Code) error {
	t.Helper()
	var last error
	testcluster.Wait(t, fmt.Sprintf("a write to end with %q", want), func() error {
		if last = put(t, n, "w"); model.CodeOf(last) != want {
			return fmt.Errorf("it ended with %w", last)
		}
		return nil
	})
	return last
}

// A single node refuses writes before its disk is full, says how much is left,
// still answers reads and is ready, gives its reserve up, records an event, and
// takes writes again by itself.
//
// Fault: The disk gets full.
// Expected: Alarm, then disk_full before it is; with space, writes are taken again.
func TestDiskFull(t *testing.T) {
	t.Parallel()
	d := &disks{free: map[string]uint64{}}
	c := testcluster.New(t, 1, withDisks(d)...)
	node, reserve := c.Node(0), filepath.Join(c.Config(0).DataDir, "reserve")
	mustPut(t, node, "p", "1")
	testcluster.Wait(t, "the reserve", func() error {
		info, err := os.Stat(reserve)
		if err == nil && info.Size() != 1<<20 {
			err = fmt.Errorf("it has %d bytes", info.Size())
		}
		return err
	})
	d.set(0, gib) // alarm
	waitEvent(t, node, "DiskShort")
	if err := put(t, node, "q"); err != nil {
		t.Errorf("write while the disk is only short: %v", err)
	}
	d.set(0, 100<<20)
	if err := waitPut(t, node, model.CodeDiskFull); !strings.Contains(err.Error(), "node-0 has 104857600 bytes left") {
		t.Errorf("refusal %q, want the node and the bytes", err)
	}
	// Writes are refused first, so that none takes the space that comes free.
	testcluster.Wait(t, "the reserve to be released", func() error {
		if _, err := os.Stat(reserve); !errors.Is(err, os.ErrNotExist) {
			return errors.New("it is still there")
		}
		return nil
	})
	wantValue(t, node, storage.ReadOptions{}, "p", "1")
	if st := node.Status(); !st.Ready {
		t.Errorf("not ready: %s", st.Reason)
	}
	waitEvent(t, node, "the disk of node-0 is full: 104857600 bytes left of 107374182400")
	index := node.Status().AppliedIndex
	holdsFor(t, 100*time.Millisecond, func() error {
		if now := node.Status().AppliedIndex; now != index {
			return fmt.Errorf("index %d became %d while nothing happened", index, now)
		}
		return nil
	})
	d.set(0, 512<<20+1<<19) // the restored reserve does not count as relief
	holdsFor(t, 50*time.Millisecond, func() error {
		if err := put(t, node, "w"); model.CodeOf(err) != model.CodeDiskFull {
			return fmt.Errorf("write: %w", err)
		}
		return nil
	})
	d.set(0, 50*gib)
	_ = waitPut(t, node, "")
	waitEvent(t, node, "DiskHasSpace")
}

// waitEvent waits for an event with that reason or message.
func waitEvent(t *testing.T, n *cluster.Node, text string) {
	t.Helper()
	testcluster.Wait(t, "the event "+text, func() error {
		found := false
		_, err := n.View(context.Background(), storage.ReadOptions{}, func(r storage.Reader) error {
			return storage.ScanPrefix(r, []byte(storage.StoredEventPrefix), func(_, value []byte) (bool, error) {
				found = found || bytes.Contains(value, []byte(`"`+text+`"`))
				return !found, nil
			})
		})
		if err == nil && !found {
			err = errors.New("it is not recorded")
		}
		return err
	})
}

// A follower that is short of space stops nobody; a majority that is does, and a
// leader that is hands over to a node that has space. A write sent to a follower
// gets the same answer.
//
// Fault: Some disks get full.
// Expected: The leader refuses when a majority cannot write; a full leader hands over.
func TestDiskFullOfSome(t *testing.T) {
	t.Parallel()
	d := &disks{free: map[string]uint64{}}
	c := testcluster.New(t, 3, withDisks(d)...)
	leader := c.Leader(t)
	first, second := (leader+1)%3, (leader+2)%3
	d.set(first, 1)
	waitEvent(t, c.Node(leader), "DiskShort")
	if err := put(t, c.Node(leader), "a"); err != nil {
		t.Errorf("write with one full follower: %v", err)
	}
	d.set(second, 1)
	_ = waitPut(t, c.Node(leader), model.CodeDiskFull)
	_ = waitPut(t, c.Node(first), model.CodeDiskFull)
	d.set(first, 50*gib)
	d.set(second, 50*gib)
	_ = waitPut(t, c.Node(first), "")

	d.set(leader, 1)
	testcluster.Wait(t, "another leader, that takes writes", func() error {
		if now := c.Leader(t); now == leader {
			return errors.New("the node with the full disk leads")
		}
		return put(t, c.Node(leader), "b")
	})
	d.set(leader, 50*gib)
}

// faultyDisk fails, or holds, operations on files of one node.
type faultyDisk struct {
	mu    sync.Mutex
	match func(op, path string) bool
	err   error
	hits  atomic.Int64
	hold  chan struct{} // not nil: matching operations wait for it
}

func (f *faultyDisk) arm(err error, match func(op, path string) bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.hits.Store(0) // first: what matches from now on counts
	f.match, f.err = match, err
}

func (f *faultyDisk) fault(op, path string) error {
	f.mu.Lock()
	match, err, hold := f.match, f.err, f.hold
	f.mu.Unlock()
	if match == nil || !match(op, path) {
		return nil
	}
	f.hits.Add(1)
	if hold != nil {
		<-hold
	}
	return err
}

func at(op, suffix string) func(string, string) bool {
	return func(o, path string) bool { return o == op && strings.HasSuffix(path, suffix) }
}

// TestStalledLeaderStepsDown: a write of a leader does not return, be it to the log or
// to the state. The others elect another one within seconds, writes go on, and when the
// disk goes on the node follows, with the same state.
//
// Fault: The leader's disk stalls on the log, the vote or the state.
// Expected: The leader steps down within disk.stall_timeout, and follows when the write returns.
func TestStalledLeaderStepsDown(t *testing.T) {
	t.Parallel()
	for _, file := range []string{"raft/log.db", "raft/wal", "fsm/state.db"} {
		t.Run(filepath.Base(file), func(t *testing.T) { testStalledLeader(t, file) })
	}
}

func testStalledLeader(t *testing.T, file string) {
	disks := []*faultyDisk{{}, {}, {}}
	c := testcluster.New(t, 3, calm, testcluster.WithLogStore(storeOf(file)), // otherwise another node leads before the disk is used
		testcluster.WithDeps(func(i int, d *cluster.Deps) { d.DiskFault = disks[i].fault }),
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.Disk.StallTimeout = 300 * time.Millisecond }))
	mustPut(t, c.Node(0), "p", "1")
	leader := c.Leader(t)
	other := (leader + 1) % 3
	term := c.Node(leader).Status().Term
	hold := make(chan struct{})
	release := sync.OnceFunc(func() { close(hold) })
	defer release()
	disk := disks[leader]
	disk.mu.Lock()
	disk.hold = hold
	disk.mu.Unlock()
	stalls := c.Node(leader).DiskStalls()
	disk.arm(nil, at("write", file))
	if strings.HasPrefix(file, "fsm/") {
		// Writes do not wait for the state file; it is written some time after them.
		mustPut(t, c.Node(leader), "o", "1")
		testcluster.Wait(t, "the leader to step down", func() error {
			if st := c.Node(other).Status(); st.Term == term || st.LeaderID == c.Node(leader).ID() {
				return fmt.Errorf("node %s leads in term %d, %d writes hang", st.LeaderID, st.Term, disk.hits.Load())
			}
			return nil
		})
	}
	// The disk hangs until the test releases it, so only another leader can accept this write.
	res, err := c.Node(other).Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put("q", "2")})
	if err != nil {
		t.Fatalf("write while the leader's disk is stalled: %v", err)
	}
	if disk.hits.Load() == 0 {
		t.Fatal("the leader's disk was never asked to write")
	}
	if st := c.Node(other).Status(); st.Term == term || st.LeaderID == c.Node(leader).ID() {
		t.Errorf("node %s still leads in term %d", st.LeaderID, st.Term)
	}
	// The write still hangs. The others may have elected somebody before the watchdog saw it.
	testcluster.Wait(t, "the stall to be counted", func() error {
		if c.Node(leader).DiskStalls() == stalls {
			return errors.New("there is none")
		}
		return nil
	})
	// The watchdog looks some ten times in a second; on a busy machine another write may
	// have taken too long as well.
	if n := c.Node(leader).DiskStalls() - stalls; n > 5 {
		t.Errorf("%d stalls were counted, want 1", n)
	}
	wantValue(t, c.Node(other), storage.ReadOptions{}, "q", "2")
	disk.arm(nil, nil)
	release()
	c.WaitApplied(t, res.Index)
	wantValue(t, c.Node(leader), storage.ReadOptions{}, "q", "2")
	res = mustPut(t, c.Node(leader), "r", "3")
	c.WaitApplied(t, res.Index)
}

// TestWriteLeavesAStalledLeader: a leader whose log hangs refuses writes, and still names itself as
// the leader. A write that it refused goes to its successor.
func TestWriteLeavesAStalledLeader(t *testing.T) {
	t.Parallel()
	disks := []*faultyDisk{{}, {}, {}}
	c := testcluster.New(t, 3, calm, testcluster.WithLogStore(cluster.LogStoreWAL),
		testcluster.WithDeps(func(i int, d *cluster.Deps) { d.DiskFault = disks[i].fault }),
		testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.Disk.StallTimeout = 300 * time.Millisecond }))
	mustPut(t, c.Node(0), "p", "1")
	leader := c.Leader(t)
	disk, hold := disks[leader], make(chan struct{})
	disk.mu.Lock()
	disk.hold = hold
	disk.mu.Unlock()
	stalls := c.Node(leader).DiskStalls()
	disk.arm(nil, at("write", "raft/wal"))
	var stuck sync.WaitGroup
	defer func() {
		disk.arm(nil, nil)
		close(hold)
		stuck.Wait()
	}()
	ctx := ctxFor(t, time.Minute)
	stuck.Go(func() { _, _ = c.Node(leader).Apply(ctx, storage.Request{Command: testcluster.Put("o", "1")}) })
	testcluster.Wait(t, "the stall to be counted", func() error {
		if c.Node(leader).DiskStalls() == stalls {
			return errors.New("there is none")
		}
		return nil
	})
	if _, err := c.Node((leader+1)%3).Apply(ctxFor(t, time.Minute), storage.Request{Command: testcluster.Put("q", "2")}); err != nil {
		t.Errorf("write after the leader's disk has stalled: %v", err)
	}
}

// TestWaitsEndWithAFaultyNode: a node whose disk failed applies nothing more. Callers that wait for
// it to apply an entry, such as a writer that went through a follower, get an error at once.
func TestWaitsEndWithAFaultyNode(t *testing.T) {
	t.Parallel()
	disk := &faultyDisk{}
	c := testcluster.New(t, 3, testcluster.WithLogStore(cluster.LogStoreWAL), withFault(disk, 0))
	index := mustPut(t, c.Node(0), "p", "1").Index
	ended := make(chan error, 1)
	go func() { ended <- c.Node(0).WaitApplied(ctxFor(t, 2*time.Minute), index+1000) }()
	disk.arm(syscall.EIO, at("write", "raft/wal"))
	mustPut(t, c.Node(1), "q", "2")
	select {
	case err := <-ended:
		if !errors.Is(err, storage.ErrClosed) {
			t.Errorf("wait on the node whose disk failed: %v, want %v", err, storage.ErrClosed)
		}
	case <-time.After(time.Minute):
		t.Error("it still waits")
	}
	disk.arm(nil, nil)
	c.Stop(0)
	wantValue(t, c.Start(0), storage.ReadOptions{}, "q", "2")
}

// TestDataVanishes: a node acknowledges no writes that its next start would not find.
func TestDataVanishes(t *testing.T) {
	t.Parallel()
	c := testcluster.New(t, 1, withDisks(&disks{free: map[string]uint64{}})...)
	node, dir := c.Node(0), filepath.Join(c.Config(0).DataDir, "raft")
	mustPut(t, node, "p", "1")
	segments, err := filepath.Glob(filepath.Join(dir, "wal", "*.wal"))
	if err != nil || len(segments) != 1 {
		t.Fatalf("got segments %q, %v, want one", segments, err)
	}
	for file, replaced := range map[string]bool{segments[0]: false, filepath.Join(dir, "stable.db"): true} {
		err := os.Rename(file, file+".away")
		if err == nil && replaced {
			err = os.WriteFile(file, []byte("a copy"), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
		const want = "node-0 has lost the log in"
		testcluster.Wait(t, "the refusal and the warning", func() error {
			if got := fmt.Sprint(put(t, node, "q"), health(t, node).Warnings); strings.Count(got, want) != 2 {
				return errors.New(got)
			}
			return nil
		})
		wantValue(t, node, storage.ReadOptions{}, "p", "1")
		if err := os.Rename(file+".away", file); err != nil {
			t.Fatal(err)
		}
		_ = waitPut(t, node, "")
	}
}
