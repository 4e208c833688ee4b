package datadir_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.etcd.io/bbolt"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// A node with a torn log reports it and names a command that moves its data aside. The node then
// starts empty, votes again under its name, and gets all data back.
func TestRejoinAfterDamage(t *testing.T) {
	for _, store := range []string{datadir.LogStoreBolt, datadir.LogStoreWAL} {
		t.Run(store, func(t *testing.T) { testRejoinAfterDamage(t, store) })
	}
}

func testRejoinAfterDamage(t *testing.T, store string) {
	c := testcluster.New(t, 3, testcluster.WithLogStore(store))
	testcluster.MustPut(t, c.Node(0), "p", "1")
	victim := (c.Leader(t) + 1) % 3
	before := c.Node(victim).ID()
	dir := c.Config(victim).DataDir
	if _, err := datadir.Rejoin(dir, false); err == nil || !strings.Contains(err.Error(), "in use") {
		t.Errorf("rejoin of a running node: %v, want it refused", err)
	}
	c.Crash(victim)
	tornLog(store)(t, dir)
	var damage *datadir.DamageError
	if err := c.TryStart(victim); !errors.As(err, &damage) || !strings.Contains(damage.Remedy, byRejoin) {
		t.Fatalf("start: %v, want the command that mends it", err)
	}
	torn := contents(t, filepath.Join(dir, "raft"))
	result, err := datadir.Rejoin(dir, false)
	if err != nil || len(result.Moved) == 0 {
		t.Fatalf("%+v, %v", result, err)
	}
	unchanged(t, filepath.Join(result.To, "raft"), torn)
	res := testcluster.MustPut(t, c.Node(c.Leader(t)), "p", "2")
	c.Config(victim).BootstrapExpect = 1
	c.Start(victim)
	c.WaitApplied(t, res.Index)
	c.WaitVoters(t, 3)
	if id := c.Node(victim).ID(); id == before {
		t.Error("the node came back with the identity whose log is lost")
	}
	testcluster.WantValue(t, c.Node(victim), storage.ReadOptions{}, "p", "2")
}

// The only voter is not moved aside, but by force; nor one of which that cannot be
// told.
//
// Fault: The only voter is told to rejoin.
// Expected: Refused: restore a backup.
func TestRejoinOfTheOnlyVoterIsRefused(t *testing.T) {
	for _, store := range []string{datadir.LogStoreBolt, datadir.LogStoreWAL} {
		t.Run(store, func(t *testing.T) { testRejoinOfTheOnlyVoterIsRefused(t, store) })
	}
}

func testRejoinOfTheOnlyVoterIsRefused(t *testing.T, store string) {
	c := testcluster.New(t, 1, testcluster.WithLogStore(store))
	testcluster.MustPut(t, c.Node(0), "p", "1")
	c.Crash(0)
	whole := c.Config(0).DataDir
	for name, do := range map[string]func(*testing.T, string){
		"whole":    func(*testing.T, string) {},
		"torn":     tornLog(store),
		"no log":   removed("raft"),
		"nothing":  func(t *testing.T, dir string) { removed("raft")(t, dir); removed("fsm")(t, dir) },
		"no trace": func(t *testing.T, dir string) { removed("node.json")(t, dir); truncated("fsm/state.db", 10)(t, dir) },
	} {
		t.Run(name, func(t *testing.T) {
			dir := testcluster.CopyDir(t, whole)
			do(t, dir)
			before := contents(t, dir)
			if _, err := datadir.Rejoin(dir, false); !errors.Is(err, datadir.ErrOnlyCopy) {
				t.Errorf("rejoin: %v, want %v", err, datadir.ErrOnlyCopy)
			}
			unchanged(t, dir, before)
			if _, err := datadir.Rejoin(dir, true); err != nil {
				t.Errorf("by force: %v", err)
			}
			if _, err := os.Stat(filepath.Join(dir, "raft")); !errors.Is(err, os.ErrNotExist) {
				t.Errorf("raft is still there: %v", err)
			}
		})
	}
}

// A move that ended in between, with the power or by an error of the disk, is gone on with by the next
// start: the node would lack its log for ever. A log that is missing otherwise is damage.
//
// Fault: The disk fails while a node moves its old data aside.
// Expected: The next start moves the rest.
func TestRejoinIsFinishedByTheNextStart(t *testing.T) {
	whole := testcluster.StoppedNodeDir(t, testcluster.New(t, 1))
	for name, test := range map[string]struct {
		back     []string // what was not moved yet
		finished bool
	}{
		"at node.json":  {[]string{"node.json"}, true},
		"at peers.json": {[]string{"node.json", "peers.json"}, true},
		"at the log":    {[]string{"node.json", "peers.json", "raft"}, false}, // is intact
		"done":          {nil, false},
	} {
		t.Run(name, func(t *testing.T) {
			dir := testcluster.CopyDir(t, whole)
			before := testcluster.MustCheck(t, dir).ServerID
			moved, err := datadir.Rejoin(dir, true)
			if err != nil {
				t.Fatal(err)
			}
			for _, file := range test.back {
				if err := os.Rename(filepath.Join(moved.To, file), filepath.Join(dir, file)); err != nil && !errors.Is(err, os.ErrNotExist) {
					t.Fatal(err)
				}
			}
			for range 2 { // and nothing of the new node is moved
				d, err := datadir.Open(t.Context(), dir, datadir.Options{LogStore: datadir.LogStoreAuto})
				if err != nil {
					t.Fatal(err)
				}
				id, cluster := d.ServerID(), d.ClusterID()
				if err := d.Verify(); err != nil {
					t.Error(err)
				}
				d.Close()
				if isNew := id != before && cluster == ""; isNew != (test.finished || test.back == nil) {
					t.Errorf("server %s of cluster %q after %s", id, cluster, before)
				}
			}
			if _, err := os.Stat(filepath.Join(moved.To, "node.json")); (err == nil) != (test.finished || test.back == nil) {
				t.Errorf("node.json in %s: %v", moved.To, err)
			}
		})
	}
}

// A torn state file is rebuilt from snapshot and log, also by the only voter; not
// where those are damaged too.
func TestRebuild(t *testing.T) {
	for _, store := range []string{datadir.LogStoreBolt, datadir.LogStoreWAL} {
		t.Run(store, func(t *testing.T) { testRebuild(t, store) })
	}
}

func testRebuild(t *testing.T, store string) {
	c := testcluster.New(t, 1, testcluster.WithLogStore(store), testcluster.WithConfig(func(_ int, cfg *cluster.Config) { cfg.TrailingLogs = 10 }))
	dir := testcluster.StoppedNodeDir(t, c)
	want := testcluster.MustCheck(t, dir).State
	truncated("fsm/state.db", 60)(t, dir)
	both := testcluster.CopyDir(t, dir)
	tornLog(store)(t, both)
	before := contents(t, both)
	if _, err := datadir.Rebuild(both); err == nil {
		t.Error("rebuilt from a torn log")
	}
	unchanged(t, both, before)
	if result, err := datadir.Rebuild(dir); err != nil || len(result.Moved) != 1 {
		t.Fatalf("%+v, %v", result, err)
	}
	c.StartAlone(0)
	c.WaitReady()
	testcluster.WantValue(t, c.Node(0), storage.ReadOptions{}, "q9", "9")
	testcluster.WantValue(t, c.Node(0), storage.ReadOptions{}, "p4", "39")
	c.Stop(0)
	if got := testcluster.MustCheck(t, dir); got.State == nil || got.State.Index < want.Index || len(got.Problems) > 0 {
		t.Errorf("%+v, want at least index %d", got, want.Index)
	}
}

// The state is read once after the start. A value that the disk corrupted stops the node before it
// does harm, and the error says what to do.
func TestChangedStateIsFoundAfterTheStart(t *testing.T) {
	c := testcluster.New(t, 1)
	dir := testcluster.StoppedNodeDir(t, c)
	flipInState(t, dir)
	c.StartAlone(0)
	node := c.Node(0)
	testcluster.Wait(t, "the node to stop itself", func() error {
		if err := node.Err(); err == nil {
			return errors.New("it runs")
		}
		return nil
	})
	if err := node.Err(); !strings.Contains(err.Error(), "not what was written") || !strings.Contains(err.Error(), byRebuild) {
		t.Errorf("fault: %v", err)
	}
	c.Forget(0)
}

// flipInState changes a byte of a value in the state file and leaves its pages intact.
func flipInState(t *testing.T, dir string) {
	t.Helper()
	inBolt("fsm/state.db", "data", func(b *bbolt.Bucket) error {
		key := []byte(storage.PackagePrefix + "q3")
		value := bytes.Clone(b.Get(key))
		value[len(value)-2] ^= 1
		return b.Put(key, value)
	})(t, dir)
}
