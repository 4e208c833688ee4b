//go:build linux

package disk_test

import (
	"bytes"
	"errors"
	"flag"
	"io"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/faults/disk"
	"github.com/oprc/oprc-pm/internal/dev/faults/fabric"
)

var isolated = flag.Bool("isolated", false, "the tests run in namespaces of their own")

// TestMain runs the tests where they may mount.
func TestMain(m *testing.M) {
	flag.Parse()
	if *isolated {
		os.Exit(m.Run())
	}
	code, err := fabric.Isolate(append(os.Args[1:], "-isolated")...)
	if err != nil {
		_, _ = io.WriteString(os.Stderr, err.Error()+"\n")
		code = 1
	}
	os.Exit(code)
}

func open(t *testing.T) *disk.Disk {
	t.Helper()
	d, err := disk.New(t.TempDir(), 16<<20)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := d.Close(); err != nil {
			t.Error(err)
		}
	})
	return d
}

// write writes a file, and syncs it where that is asked for.
func write(t *testing.T, path string, content []byte, sync bool) {
	t.Helper()
	file, err := os.OpenFile(path, os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		t.Fatal(err)
	}
	_, err = file.Write(content)
	if sync {
		err = errors.Join(err, file.Sync())
	}
	if err := errors.Join(err, file.Close()); err != nil {
		t.Fatal(err)
	}
}

// TestFolderSync keeps a change of names for certain once its folder was synced, and lets a sync of
// a folder fail like any other.
func TestFolderSync(t *testing.T) {
	d := open(t)
	random := rand.New(rand.NewPCG(1, 1))
	folder := filepath.Join(d.Dir, "folder")
	if err := os.Mkdir(folder, 0o700); err != nil {
		t.Fatal(err)
	}
	sync := func() error {
		dir, err := os.Open(folder)
		if err != nil {
			t.Fatal(err)
		}
		return errors.Join(dir.Sync(), dir.Close())
	}
	before, after := filepath.Join(folder, "before"), filepath.Join(folder, "after")
	for range 20 {
		write(t, before, []byte("x"), true)
		if err := errors.Join(os.Rename(before, after), sync()); err != nil {
			t.Fatal(err)
		}
		if _, err := d.LosePower(random); err != nil {
			t.Fatal(err)
		}
		if err := os.Remove(after); err != nil {
			t.Fatal(err)
		}
	}
	d.Add(disk.Fault{Ops: []disk.Op{disk.Sync}, Err: syscall.EIO, Once: true})
	if err := sync(); !errors.Is(err, syscall.EIO) {
		t.Errorf("got %v, want %v", err, syscall.EIO)
	}
	if entries, err := os.ReadDir(folder); err != nil || len(entries) != 0 {
		t.Errorf("the folder has %v, %v, want nothing", entries, err)
	}
}

// TestPowerLoss always keeps synced data, and keeps unsynced data at random.
func TestPowerLoss(t *testing.T) {
	d := open(t)
	random := rand.New(rand.NewPCG(1, 1))
	old, next := bytes.Repeat([]byte("o"), 10_000), bytes.Repeat([]byte("n"), 20_000)
	outcomes := map[string]int{}
	at := func(name string) string { return filepath.Join(d.Dir, name) }
	for range 60 {
		write(t, at("safe"), old, true)
		write(t, at("replaced"), old, true)
		write(t, at("overwritten"), old, true)

		write(t, at("overwritten"), next, false)
		write(t, at("next"), next, true)
		if err := os.Rename(at("next"), at("replaced")); err != nil {
			t.Fatal(err)
		}
		write(t, at("created"), next, false)
		if err := os.Remove(at("safe")); err != nil {
			t.Fatal(err)
		}
		if _, err := d.LosePower(random); err != nil {
			t.Fatal(err)
		}

		for _, name := range []string{"safe", "replaced", "overwritten", "created"} {
			switch got, err := os.ReadFile(at(name)); {
			case errors.Is(err, fs.ErrNotExist):
				outcomes[name+" is gone"]++
			case err != nil:
				t.Fatal(err)
			case bytes.Equal(got, old):
				outcomes[name+" is old"]++
			case bytes.Equal(got, next):
				outcomes[name+" is new"]++
			default:
				outcomes[name+" is mixed"]++
			}
		}
		for _, name := range []string{"created", "overwritten", "replaced"} {
			if err := os.Remove(at(name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
				t.Fatal(err)
			}
		}
	}
	for _, want := range []string{
		"safe is old", "safe is gone", "replaced is old", "replaced is new",
		"overwritten is mixed", "created is gone", "created is mixed",
	} {
		if outcomes[want] == 0 {
			t.Errorf("it never happened that %s: %v", want, outcomes)
		}
		delete(outcomes, want)
	}
	for _, possible := range []string{"overwritten is old", "overwritten is new", "created is new"} {
		delete(outcomes, possible)
	}
	if len(outcomes) > 0 {
		t.Errorf("what cannot be happened: %v", outcomes)
	}
}

// TestFaults strikes those operations that were named, until it is healed.
func TestFaults(t *testing.T) {
	d := open(t)
	path := filepath.Join(d.Dir, "log")
	write(t, path, []byte("before"), true)

	d.Add(disk.Fault{Ops: []disk.Op{disk.Write}, Name: "l*", Err: syscall.EIO, Skip: 1, Once: true})
	for i, want := range []error{nil, syscall.EIO, nil} {
		if err := os.WriteFile(path, []byte("x"), 0o600); !errors.Is(err, want) {
			t.Errorf("write %d: got %v, want %v", i, err, want)
		}
	}

	if err := d.Fill(1 << 20); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, make([]byte, 2<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Errorf("write on a full disk: got %v, want %v", err, syscall.ENOSPC)
	}
	if err := d.UndoFill(); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, make([]byte, 2<<20), 0o600); err != nil {
		t.Errorf("write when there is room again: %v", err)
	}

	struck := make(chan string, 1)
	d.Add(disk.Fault{Ops: []disk.Op{disk.Sync}, Hang: true, OnHit: func(_ disk.Op, path string) { struck <- path }})
	synced := make(chan struct{})
	go func() {
		defer close(synced)
		write(t, path, []byte("x"), true)
	}()
	if got := filepath.Base(<-struck); got != "log" {
		t.Errorf("%s was struck, want log", got)
	}
	select {
	case <-synced:
		t.Error("the sync ended while the disk hangs")
	case <-time.After(50 * time.Millisecond):
	}
	d.Heal()
	<-synced
	if d.Hits() != 2 {
		t.Errorf("%d operations were struck, want 2", d.Hits())
	}
}
