package guard

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// TestMarksOnRealFiles uses the file system of the temporary folder. On ext4 and XFS the guard must say what the flags
// are. On any other it must promise no more than a periodic sync.
func TestMarksOnRealFiles(t *testing.T) {
	t.Parallel()
	dir, outside := t.TempDir(), write(t, t.TempDir()+"/file", "")
	always, periodic := configFor(dir, model.SyncAlways), configFor(dir, model.SyncPeriodic)
	system, err := fileSystemOf(dir)
	must(t, err)
	marked, unmarked := model.UnitDisk{Sync: model.SyncAlways}, model.UnitDisk{Sync: model.SyncPeriodic, Reason: model.ReasonNotMarked}
	if !system.honoursSyncFlag {
		unmarked.Reason = model.ReasonOtherFileSystem
		marked = unmarked
	}
	expect := func(when string, cfg Config, want model.UnitDisk) {
		t.Helper()
		if got := syncJournals(cfg); got != want {
			t.Errorf("%s: got %+v, want %+v", when, got, want)
		}
	}
	expect("a new volume", always, unmarked)
	journal := write(t, dir+"/odgm/1/0.jnl", "sale")
	must(t, errors.Join(os.Symlink(outside, dir+"/link"), syscall.Mkfifo(dir+"/pipe.jnl", 0o600)))
	Prepare(t.Context(), always, "")
	write(t, dir+"/odgm/1/1.jnl", "")
	write(t, dir+"/odgm/2/0.jnl", "")
	expect("with an old journal, a new one and a new shard", always, marked)
	if withFile(outside, requireMark) == nil {
		t.Error("a file outside the volume was marked")
	}
	for _, path := range []string{journal, dir + "/odgm/2"} {
		_ = withFile(path, func(f *os.File) error { return mark(f, false) }) // another file system may refuse
		expect("without the mark on "+path, always, unmarked)
		Prepare(t.Context(), always, "")
	}
	Prepare(t.Context(), periodic, "")
	expect("periodic", periodic, model.UnitDisk{Sync: model.SyncPeriodic})
	if withFile(journal, requireMark) == nil {
		t.Error("periodic has left the mark")
	}
	if got := syncJournals(configFor(dir+"/gone", model.SyncAlways)); got.Sync != "" || got.Reason != model.ReasonSyncFails {
		t.Errorf("a folder that can't be read: got %+v", got)
	}
}

// Fault: with sync: periodic, the data grid writes a list of tables, which it never syncs.
// Expected: after either container of the guard has looked, old and new lists are synchronous where the file system
// allows it. Journals and tables are not.
func TestTableListsAreSynchronous(t *testing.T) {
	t.Parallel()
	for container, look := range map[string]func(Config){
		"init": func(cfg Config) { Prepare(t.Context(), cfg, "") },
		"side": func(cfg Config) {
			if got := syncJournals(cfg); got != (model.UnitDisk{Sync: model.SyncPeriodic}) {
				t.Errorf("got %+v, want a periodic sync", got)
			}
		},
	} {
		cfg := configFor(t.TempDir(), model.SyncPeriodic)
		system, err := fileSystemOf(cfg.Dir)
		must(t, err)
		shard := cfg.Dir + "/odgm/1/"
		for _, name := range []string{"0.jnl", "keyspaces/0/v0", "keyspaces/1/v0", "keyspaces/1/tables/0"} {
			write(t, shard+name, "old")
			look(cfg)
		}
		for name, isList := range map[string]bool{
			"keyspaces/0/v0": true, "keyspaces/1/v0": true, "keyspaces/1/v1": true, "keyspaces/1/tables/1": false, "0.jnl": false, "1.jnl": false,
		} {
			if got, want := withFile(write(t, shard+name, "new"), requireMark) == nil, isList && system.honoursSyncFlag; got != want {
				t.Errorf("after the %s container, %s is marked: got %v, want %v", container, name, got, want)
			}
		}
	}
}

func TestAGuardReports(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, dir+"/odgm/1/0.jnl", string(make([]byte, 1<<16)))
	free, err := net.Listen("tcp", "127.0.84.1:0") // no other test takes ports of this address
	must(t, err)
	must(t, free.Close())
	var running sync.WaitGroup
	defer running.Wait()
	ctx, stop := context.WithTimeout(t.Context(), time.Minute)
	defer stop()
	running.Go(func() { Run(ctx, configFor(dir, model.SyncPeriodic), free.Addr().String()) })
	conn, err := net.Dial("tcp", free.Addr().String())
	for err != nil && wait.For(ctx, 10*time.Millisecond) {
		conn, err = net.Dial("tcp", free.Addr().String())
	}
	must(t, err)
	defer conn.Close()
	var got tunnel.GuardReport
	_, err = conn.Write([]byte{0})
	must(t, errors.Join(err, json.NewDecoder(conn).Decode(&got)))
	if got.Disk != (model.UnitDisk{Sync: model.SyncPeriodic, ServesObjects: true}) || got.Space.Free == 0 || got.UsedBytes == 0 || got.VolumeID == "" {
		t.Errorf("got %+v", got)
	}
}

func TestAVolumeKeepsItsIDUntilItLosesItsFiles(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	write(t, filepath.Join(dir, idName), "") // as a full disk leaves it
	first, err := identify(dir)
	must(t, err)
	if got, err := identify(dir); err != nil || got != first || got == "" {
		t.Errorf("the next start: got %q, %v, want %q", got, err, first)
	}
	must(t, os.RemoveAll(dir))
	if got, err := identify(dir); err == nil || got != "" {
		t.Errorf("without a folder: got %q, %v, want an error and no id", got, err)
	}
	must(t, os.Mkdir(dir, 0o700))
	if got, err := identify(dir); err != nil || got == first || got == "" {
		t.Errorf("in an empty folder: got %q, %v, want a new id", got, err)
	}
}

var smallDisk = flag.String("small-disk", "", "the folder on which TestARealDiskFillsUp mounts a disk, in its child process")

// Fault: Another program fills a real file system, and later gives the room back.
// Expected: The guard ends a real process only then, and leaves no file behind.
func TestARealDiskFillsUp(t *testing.T) {
	t.Parallel()
	dir := *smallDisk
	if dir == "" { // a mount needs namespaces of its own
		child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$", "-small-disk="+t.TempDir())
		child.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
		if attr := child.SysProcAttr; os.Getuid() != 0 {
			attr.Cloneflags = syscall.CLONE_NEWUSER
			attr.UidMappings, attr.GidMappings = []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}}, []syscall.SysProcIDMap{{HostID: os.Getgid(), Size: 1}}
		}
		if out, err := child.CombinedOutput(); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		return
	}
	must(t, syscall.Mount("none", dir, "tmpfs", 0, "size=1m"))
	grid := exec.CommandContext(t.Context(), "sleep", "60")
	must(t, grid.Start())
	w := newSpaceWatch(configFor(dir, model.SyncAlways))
	w.memory, w.find = t.TempDir()+"/memory", func() process { return process{PID: grid.Process.Pid} }
	low := w.check()
	if err := os.WriteFile(dir+"/filler", make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("fill the disk: got %v", err)
	}
	Prepare(t.Context(), w.Config, "")
	if full := w.check(); low != "" || full != model.FullNow || len(w.restarts) > 0 {
		t.Errorf("got %q on a low disk, %q on a full one, and %d restarts", low, full, len(w.restarts))
	}
	must(t, os.Remove(dir+"/filler"))
	state, end := w.check(), grid.Wait()
	if left, _ := os.ReadDir(dir); state != "" || end == nil || len(left) > 0 {
		t.Errorf("with room: got %q and the files %v, and the process ended with %v", state, left, end)
	}
}
