package modules

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// The tests of this file run in synthetic time.

// node is a store whose peers are the other nodes of a test.
type node struct {
	*Store
	// A node that is down refuses calls. A frozen one accepts them, and never answers.
	down, frozen atomic.Bool
	// overEtcd and learner say what the others know about it.
	overEtcd, learner bool
	calls             atomic.Int64
	// syncTime is how long its disk takes for a module.
	syncTime time.Duration
}

// slowDisk delays the second answer of a connection, which says that a module is synced.
type slowDisk struct {
	net.Conn
	syncTime time.Duration
	answers  int
}

func (d *slowDisk) Write(p []byte) (int, error) {
	if d.answers++; d.answers == 2 && d.syncTime > 0 {
		<-time.After(d.syncTime)
		_ = d.SetWriteDeadline(time.Time{}) // the write reports a closed pipe
	}
	return d.Conn.Write(p)
}

// nodes returns stores that are connected by pipes.
func nodes(t *testing.T, count int) []*node {
	t.Helper()
	var serving sync.WaitGroup
	t.Cleanup(func() {
		<-time.After(failedLookupDelay)
		serving.Wait()
	})
	all := make([]*node, count)
	peer := func(i int) Peer {
		n := all[i]
		p := Peer{Name: "n" + strconv.Itoa(i), Voter: !n.learner}
		if n.overEtcd {
			p.Download = func(_ context.Context, id string) (io.ReadCloser, int64, error) { return n.OpenLocal(id) }
			return p
		}
		p.Dial = func(context.Context) (net.Conn, error) {
			if n.calls.Add(1); n.down.Load() {
				return nil, errors.New("connection refused")
			}
			near, far := net.Pipe()
			if !n.frozen.Load() {
				serving.Go(func() { n.Serve(t.Context(), &slowDisk{Conn: far, syncTime: n.syncTime}) })
			}
			return near, nil
		}
		return p
	}
	for i := range all {
		all[i] = &node{Store: New(Config{Folder: NewFolder(t.TempDir()), MaxBytes: 1000}, Deps{Peers: func() (others []Peer, voter bool) {
			for j := range all {
				if j != i {
					others = append(others, peer(j))
				}
			}
			return others, !all[i].learner
		}})}
	}
	return all
}

func (n *node) put(module string) error {
	_, err := n.Put(context.Background(), idOf(module), int64(len(module)), strings.NewReader(module))
	return err
}

// keep stores a module on this node only.
func (n *node) keep(t *testing.T, module string) {
	t.Helper()
	if _, err := n.cfg.Folder.PutBytes([]byte(module)); err != nil {
		t.Fatal(err)
	}
}

// get returns an error unless the node serves a module.
func (n *node) get(module string) error {
	stream, size, err := n.Open(context.Background(), idOf(module))
	if err != nil {
		return err
	}
	got, err := io.ReadAll(stream)
	if string(got) != module || size != int64(len(module)) {
		err = errors.Join(err, errors.New("got "+string(got)))
	}
	return errors.Join(err, stream.Close())
}

func idOf(module string) string { return IDOf([]byte(module)) }

func wantCode(t *testing.T, what string, err error, want model.Code) {
	t.Helper()
	if model.CodeOf(err) != want {
		t.Errorf("%s: got %v, want code %q", what, err, want)
	}
}

// TestPutNeedsAMajority has three voters and a node without a vote.
//
// Fault: One voter is frozen; then a second one is down, or has no room.
// Expected: The frozen node delays nothing. Without a second voter the upload is refused, although
// the node without a vote has the module.
func TestPutNeedsAMajority(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodes(t, 4)
		n[3].learner = true
		n[2].frozen.Store(true)
		begun := time.Now()
		wantCode(t, "with two voters", n[0].put("a"), "")
		if !n[1].hasLocal(idOf("a")) || !n[3].MajorityHas(t.Context(), idOf("a")) || time.Since(begun) > 0 {
			t.Errorf("after %v, the second voter has it: %t", time.Since(begun), n[1].hasLocal(idOf("a")))
		}
		n[1].down.Store(true)
		n[3].keep(t, "b")
		wantCode(t, "with one voter", n[0].put("b"), model.CodeUnavailable)
		if n[0].MajorityHas(t.Context(), idOf("b")) || n[3].MajorityHas(t.Context(), idOf("b")) {
			t.Error("the module of one voter counts as stored")
		}
		n[1].down.Store(false)
		n[1].quota.limit = 1
		wantCode(t, "without room on the other voter", n[0].put("b"), model.CodeDiskFull)
	})
}

// TestUploadsWaitForSlowDisks uploads more modules at once than a node copies at once.
//
// Fault: The other voter takes a minute to sync a module.
// Expected: The uploads that find no slot wait for one, and succeed.
func TestUploadsWaitForSlowDisks(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodes(t, 2)
		n[1].syncTime = time.Minute
		var uploads sync.WaitGroup
		for i := range cap(n[0].copies) + 2 {
			uploads.Go(func() { wantCode(t, "upload", n[0].put(strconv.Itoa(i)), "") })
		}
		uploads.Wait()
	})
}

// TestOpenAsksAllNodesAtOnce covers a node that lacks a module.
//
// Fault: The first of the other nodes is frozen.
// Expected: The copy of another node arrives at once. A module that nobody offers is unavailable,
// and is missing only when all nodes have answered.
func TestOpenAsksAllNodesAtOnce(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodes(t, 4)
		n[1].frozen.Store(true)
		n[3].overEtcd = true
		n[2].keep(t, "a")
		n[3].keep(t, "old")
		begun := time.Now()
		if err := errors.Join(n[0].get("a"), n[0].get("old")); err != nil || time.Since(begun) > 0 || !n[0].hasLocal(idOf("a")) {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		wantCode(t, "with a silent node", n[0].get("b"), model.CodeUnavailable)
		n[1].frozen.Store(false)
		if err := n[0].get("b"); !errors.Is(err, ErrMissing) {
			t.Errorf("got %v, want %v", err, ErrMissing)
		}
		joining := nodes(t, 1)[0]
		joining.learner = true
		wantCode(t, "on a node that knows no voter", joining.get("b"), model.CodeUnavailable)
	})
}

// TestNodeWithoutRoomRelays covers a download from a node that cannot store the module.
//
// Fault: The folder of a node is full.
// Expected: The node serves the copy of another node, more often than it has slots for that.
func TestNodeWithoutRoomRelays(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodes(t, 3)
		n[0].quota.limit = 1
		n[2].keep(t, "module")
		for range cap(n[0].relays) + 1 {
			if err := n[0].get("module"); err != nil || n[0].hasLocal(idOf("module")) {
				t.Fatalf("got %v; the node has it: %t", err, n[0].hasLocal(idOf("module")))
			}
		}
	})
}

// TestUnknownIDsDoNotSwampPeers floods the public download.
//
// Fault: A hundred clients ask for ids that nobody has, for ten seconds.
// Expected: Another node gets about 40 calls a second, and a module that a document names is
// fetched meanwhile without delay.
func TestUnknownIDsDoNotSwampPeers(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := nodes(t, 2)
		n[1].keep(t, "named")
		n[0].named.add(idOf("named"), false)
		end := time.Now().Add(10 * time.Second)
		var clients sync.WaitGroup
		for client := range 100 {
			clients.Go(func() {
				for i := 0; time.Now().Before(end) && i < 100; i++ {
					_ = n[0].get(strconv.Itoa(client*1000 + i)) // missing, or busy
				}
			})
		}
		<-time.After(time.Second + failedLookupDelay/2)
		begun := time.Now()
		if err := n[0].get("named"); err != nil || time.Since(begun) > 0 {
			t.Errorf("after %v: %v", time.Since(begun), err)
		}
		clients.Wait()
		if got := n[1].calls.Load(); got > 420 {
			t.Errorf("the other node got %d calls", got)
		}
	})
}

// TestRunFetchesWhatDocumentsName covers documents from before and after the start.
//
// Fault: The node that has a module is down for a while. Later, files are damaged or deleted.
// Expected: The node ends up with an intact copy of each named module, and with no other.
func TestRunFetchesWhatDocumentsName(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n, store := nodes(t, 2), memory.New(fsm.NewMachine())
		defer store.Close()
		name := func(module string) {
			n[1].keep(t, module)
			url := "http://pm/" + idOf(module)
			p := model.Package{Name: module, Functions: []model.Function{{Key: "f", ProvisionConfig: &model.ProvisionConfig{WasmModuleURL: &url}}}}
			put, err := storage.NewPutPackage(p, storage.Upsert, 0)
			if err == nil {
				_, err = store.Apply(t.Context(), storage.Request{Command: put})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		arrives := func(module string, within time.Duration) {
			t.Helper()
			<-time.After(within)
			if synctest.Wait(); !n[0].hasLocal(idOf(module)) {
				t.Errorf("%s is missing after %v", module, within)
			}
		}
		damage := func(module string) {
			if err := os.WriteFile(n[0].cfg.Folder.path(idOf(module)), []byte("x"), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		name("before")
		n[1].keep(t, "unnamed")
		ctx, stop := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() { n[0].Run(ctx, store) })
		defer running.Wait()
		defer stop()
		arrives("before", 0)
		name("after")
		arrives("after", 0)

		n[1].down.Store(true)
		name("late")
		<-time.After(time.Hour)
		n[1].down.Store(false)
		arrives("late", retryMax)

		damage("before")
		wantCode(t, "a download of a damaged module", n[0].get("before"), "")
		damage("after")
		if n[1].MajorityHas(t.Context(), idOf("after")) {
			t.Error("a damaged copy counts")
		}
		arrives("after", 0)
		if err := os.Remove(n[0].cfg.Folder.path(idOf("after"))); err != nil {
			t.Fatal(err)
		}
		arrives("after", scanInterval+retryMin)
		damage("late")
		arrives("late", checkInterval)
		if n[0].hasLocal(idOf("unnamed")) {
			t.Error("the node fetched a module that nothing names")
		}
	})
}

// TestUploadsShareTheRoom runs against the limit of the folder, and against that of the disk.
//
// Fault: A second upload arrives while the first, which takes most of the room, is still sent.
// Expected: The second is refused, whether or not its size is known, and fits once the first failed.
func TestUploadsShareTheRoom(t *testing.T) {
	t.Parallel()
	for setting, limit := range map[string]func(*diskQuota){
		"scripts.artifact_max_bytes": func(r *diskQuota) { r.limit = 10 },
		"disk.alarm_bytes":           func(r *diskQuota) { r.spare = func(string) (int64, error) { return 10, nil } },
	} {
		synctest.Test(t, func(t *testing.T) {
			n := nodes(t, 1)[0]
			limit(&n.quota)
			slow, sender := io.Pipe()
			failed := make(chan error)
			go func() {
				_, err := n.Put(t.Context(), idOf("first!"), 6, slow)
				failed <- err
			}()
			synctest.Wait()
			for _, size := range []int64{6, -1} {
				_, err := n.Put(t.Context(), idOf("second"), size, strings.NewReader("second"))
				if model.CodeOf(err) != model.CodeDiskFull || !strings.Contains(err.Error(), setting) {
					t.Errorf("size %d: got %v, want a refusal that names %s", size, err, setting)
				}
			}
			sender.CloseWithError(io.ErrUnexpectedEOF)
			if err := <-failed; !errors.Is(err, io.ErrUnexpectedEOF) {
				t.Errorf("the first upload: %v", err)
			}
			_, err := n.Put(t.Context(), idOf("second"), -1, strings.NewReader("second"))
			wantCode(t, "after the first", err, "")
			n.quota.limit = 0
			wantCode(t, "a module that is stored already", n.put("second"), "")
		})
	}
}

// TestTidySparesRecentFiles: another process may share the folder.
func TestTidySparesRecentFiles(t *testing.T) {
	t.Parallel()
	f, long := NewFolder(t.TempDir()), time.Now().Add(-2*time.Hour)
	files := map[string]time.Time{unfinished + "old": long, unfinished + "new": time.Now(), idOf("") + extension: long}
	for name, at := range files {
		if err := errors.Join(os.WriteFile(f.dir+"/"+name, nil, 0o600), os.Chtimes(f.dir+"/"+name, at, at)); err != nil {
			t.Fatal(err)
		}
	}
	f.tidy()
	for name := range files {
		if _, err := os.Stat(f.dir + "/" + name); (err != nil) != (name == unfinished+"old") {
			t.Errorf("%s: %v", name, err)
		}
	}
}
