package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/metadb"

	"github.com/oprc/oprc-pm/storage/bolt"
)

// crashedWAL returns the directory of a node that exited without closing anything. It has entries
// up to last, each synced separately.
func crashedWAL(t *testing.T, last uint64) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "node")
	s, err := openTestStores(t, dir, LogStoreWAL)
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= last; i++ {
		if err := storeEntries(t, s, i, i); err != nil {
			t.Fatal(err)
		}
	}
	crashed := filepath.Join(t.TempDir(), "crashed")
	if err := errors.Join(s.ReserveSpace(), os.CopyFS(crashed, os.DirFS(dir)), s.Close()); err != nil {
		t.Fatal(err)
	}
	return crashed
}

// verified opens a directory as a start does and returns where the log ends.
func verified(t *testing.T, dir string) (last uint64, err error) {
	t.Helper()
	d, err := Open(t.Context(), dir, Options{LogStore: LogStoreWAL, SegmentBytes: testSegment})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	if err := d.Verify(); err != nil {
		return 0, err
	}
	s, err := openStores(d, DefaultSnapshotRetain, slog.New(slog.DiscardHandler))
	if err != nil {
		return 0, err
	}
	last, err = s.Log.LastIndex()
	return last, errors.Join(err, s.Close())
}

func onSegment(t *testing.T, dir string, change func(data []byte, used int) []byte) {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(dir, walDir, "*.wal"))
	if err != nil || len(paths) != 1 {
		t.Fatalf("segments %v, %v", paths, err)
	}
	data, err := os.ReadFile(paths[0])
	if err != nil {
		t.Fatal(err)
	}
	used := len(strings.TrimRight(string(data), "\x00"))
	if err := os.WriteFile(paths[0], change(data, used), 0o600); err != nil {
		t.Fatal(err)
	}
}

// A write that a crash interrupted is not damage, because it was never acknowledged. The node
// starts without it and continues.
func TestTornAppendIsNoDamage(t *testing.T) {
	t.Parallel()
	for name, change := range map[string]func([]byte, int) []byte{
		"whole":            func(data []byte, _ int) []byte { return data },
		"no checksum":      func(data []byte, used int) []byte { clear(data[used-8 : used]); return data },
		"a part of zeros":  func(data []byte, used int) []byte { clear(data[used-20 : used-12]); return data },
		"only a beginning": func(data []byte, used int) []byte { clear(data[used-24 : used]); return data },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := crashedWAL(t, 20)
			onSegment(t, dir, change)
			want := uint64(19)
			if name == "whole" {
				want = 20
			}
			for range 2 {
				if last, err := verified(t, dir); err != nil || last != want {
					t.Fatalf("the log ends at %d, %v, want %d", last, err, want)
				}
			}
		})
	}
}

// Even after a crash, the check finds damage before the end of the log, and a log that ends before
// the first synced entries.
func TestDamageAfterACrash(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func([]byte, int) []byte
		says   string
	}{
		"in the middle": {func(data []byte, used int) []byte { data[used/2] ^= 1; return data }, "valid entries follow"},
		"cut":           {func(data []byte, used int) []byte { return data[:used/2] }, "end is missing"},
		"no bytes":      {func([]byte, int) []byte { return nil }, "its end was lost"},
		"zeros":         {func(data []byte, used int) []byte { clear(data[:used]); return data }, "its end was lost"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := crashedWAL(t, 20)
			d := &Dir{Path: dir, record: nodeRecord{LogStore: LogStoreWAL}}
			if err := d.verifyWAL(); err != nil {
				t.Fatal(err)
			}
			onSegment(t, dir, tt.change)
			_, err := verified(t, dir)
			var damage *DamageError
			if !errors.As(err, &damage) || !strings.Contains(err.Error(), tt.says) {
				t.Errorf("error = %v, want damage that says %q", err, tt.says)
			}
		})
	}
}

// The mark follows deletions from the end of the log, and never points past the end.
func TestHeldMarkFollowsDeletions(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node")
	s, err := openTestStores(t, dir, LogStoreWAL)
	if err != nil {
		t.Fatal(err)
	}
	s.running = true
	want := func(index uint64) {
		t.Helper()
		if held, err := readMark(s.Stable, heldKey); err != nil || held != index {
			t.Errorf("mark = %d, %v, want %d", held, err, index)
		}
	}
	if err := storeEntries(t, s, 1, 30); err != nil {
		t.Fatal(err)
	}
	want(30)
	createSnapshot(t, s, 5)
	if err := s.Log.DeleteRange(1, 5); err != nil {
		t.Fatal(err)
	}
	want(30)
	if err := s.Log.DeleteRange(21, 30); err != nil {
		t.Fatal(err)
	}
	want(20)
	if err := errors.Join(storeEntries(t, s, 21, 22), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = openTestStores(t, dir, LogStoreWAL); err != nil {
		t.Fatal(err)
	}
	want(22)
	if err := s.Log.DeleteRange(6, 22); err != nil {
		t.Fatal(err)
	}
	want(5)
	createSnapshot(t, s, 22)
	if err := s.Close(); err != nil {
		t.Fatal(err)
	}
	if last, err := verified(t, dir); err != nil || last != 0 {
		t.Errorf("an empty log behind a snapshot: ends at %d, %v", last, err)
	}
}

// A filled segment is missing, is truncated, or has the header of another segment.
func TestFilledSegments(t *testing.T) {
	t.Parallel()
	for name, do := range map[string]func(path string) error{
		"missing": os.Remove,
		"cut":     func(path string) error { return os.Truncate(path, 100) },
		"header": func(path string) error {
			data, err := os.ReadFile(path)
			data[9] ^= 1
			return errors.Join(err, os.WriteFile(path, data, 0o600))
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := crashedWAL(t, 1)
			if err := os.RemoveAll(filepath.Join(dir, walDir)); err != nil {
				t.Fatal(err)
			}
			fillSegments(t, filepath.Join(dir, walDir))
			if last, err := verified(t, dir); err != nil || last != 60 {
				t.Fatalf("the whole log ends at %d, %v", last, err)
			}
			paths, err := filepath.Glob(filepath.Join(dir, walDir, "*.wal"))
			if err != nil || len(paths) < 3 {
				t.Fatalf("segments %v, %v", paths, err)
			}
			if err := do(paths[1]); err != nil {
				t.Fatal(err)
			}
			_, err = verified(t, dir)
			var damage *DamageError
			if !errors.As(err, &damage) || !strings.HasPrefix(damage.File, filepath.Join(dir, walDir)) {
				t.Errorf("error = %v, want damage of the log", err)
			}
		})
	}
}

func fillSegments(t *testing.T, dir string) {
	t.Helper()
	meta := &metadb.BoltMetaDB{}
	err := os.Mkdir(dir, 0o700)
	if err != nil {
		t.Fatal(err)
	}
	store, err := wal.Open(dir, wal.WithMetaStore(meta), wal.WithSegmentSize(4096))
	if err != nil {
		t.Fatal(err)
	}
	for i := uint64(1); i <= 60; i++ {
		if err := store.StoreLog(&raft.Log{Index: i, Term: 1, Type: raft.LogNoop, Data: make([]byte, 200)}); err != nil {
			t.Fatal(err)
		}
	}
	if err := errors.Join(store.Close(), meta.Close()); err != nil {
		t.Fatal(err)
	}
}

// Where the disk was full, earlier releases made segments that are shorter than others,
// and ended in the middle of a write. What was acknowledged is in them, and is read.
//
// Fault: An earlier release met a full disk, and left a short segment of the log.
// Expected: The node reads the segment.
func TestShortSegmentIsRead(t *testing.T) {
	t.Parallel()
	for name, tt := range map[string]struct {
		change func([]byte, int) []byte
		last   uint64
	}{
		"whole entries":    {func(data []byte, used int) []byte { return data[:used] }, 20},
		"cut in the write": {func(data []byte, used int) []byte { return data[:used-20] }, 19},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := crashedWAL(t, 20)
			onSegment(t, dir, tt.change)
			if _, err := verified(t, dir); err == nil {
				t.Fatal("a segment that had its full length is shorter, and nobody minds")
			}
			forgetWhole(t, dir)
			for start := range 3 {
				last, err := verified(t, dir)
				if err != nil || last != tt.last {
					t.Fatalf("start %d: the log ends at %d, %v, want %d", start, last, err, tt.last)
				}
				if report, err := Check(dir); err != nil || len(report.Problems) > 0 {
					t.Errorf("check: %v, %+v", err, report.Problems)
				}
			}
		})
	}
}

// forgetWhole makes a directory look like that of a release that did not record the length of its
// segments.
func forgetWhole(t *testing.T, dir string) {
	t.Helper()
	store, err := openBolt(filepath.Join(dir, stableFile))
	if err != nil {
		t.Fatal(err)
	}
	stable := &sealedStable{inner: store, disk: &diskWatch{}}
	if err := errors.Join(stable.SetUint64([]byte(wholeKey), 0), stable.SetUint64([]byte(currentTerm), 1), store.Close()); err != nil {
		t.Fatal(err)
	}
}

// A segment that was created on a full disk and is not in the list does no harm.
func TestSegmentWithoutEntriesIsNoDamage(t *testing.T) {
	t.Parallel()
	dir := crashedWAL(t, 20)
	left := filepath.Join(dir, walDir, "00000000000000000021-000000000000000f.wal")
	if err := os.WriteFile(left, make([]byte, 10_000), 0o600); err != nil {
		t.Fatal(err)
	}
	if last, err := verified(t, dir); err != nil || last != 20 {
		t.Errorf("the log ends at %d, %v", last, err)
	}
	if _, err := os.Stat(left); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("it is still there: %v", err)
	}
}

// A full disk never counts as damage: moving files aside would discard the only copy.
func TestFullDiskIsNoDamage(t *testing.T) {
	t.Parallel()
	d := &Dir{Path: t.TempDir()}
	for _, errno := range []error{syscall.ENOSPC, syscall.EDQUOT, syscall.EROFS} {
		err := d.Damaged(walDir, fmt.Errorf("open log store: %w", &os.PathError{Op: "write", Path: "x", Err: errno}), d.RejoinRemedy())
		var refused *bolt.DiskError
		if !errors.As(err, &refused) || strings.Contains(err.Error(), "rejoin") {
			t.Errorf("%v: %v", errno, err)
		}
	}
}
