package datadir

import (
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// testSegment is a segment of the log that is copied often.
const testSegment = 1 << 20

// openTestStores opens the stores below dir, which the test must close.
func openTestStores(t *testing.T, dir, store string) (*Stores, error) {
	t.Helper()
	d, err := Open(t.Context(), dir, Options{LogStore: store, SegmentBytes: testSegment})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	return openStores(d, DefaultSnapshotRetain, slog.New(slog.DiscardHandler))
}

// Fault: The folder for snapshots can't be written, as on a disk without free inodes, or the process lacks file handles.
// Expected: That is no damage, so nobody is told to move the data aside.
func TestErrorsOfTheMachineAreNoDamage(t *testing.T) {
	t.Parallel()
	d, err := Open(t.Context(), t.TempDir(), Options{LogStore: LogStoreWAL, SegmentBytes: testSegment})
	if err != nil {
		t.Fatal(err)
	}
	defer d.Close()
	// The library writes a file of this name to test the folder.
	if err := os.MkdirAll(filepath.Join(d.File(SnapsDir), "permTest", "in-the-way"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, unwritable := openStores(d, DefaultSnapshotRetain, slog.New(slog.DiscardHandler))
	for _, cause := range []error{unwritable, syscall.ENOSPC, syscall.EMFILE, syscall.ENOMEM} {
		var damage *DamageError
		if err := d.Damaged(SnapsDir, cause, ""); cause == nil || errors.As(err, &damage) {
			t.Errorf("%v: got %v, want an error that is no damage", cause, err)
		}
	}
}

func storeEntries(t *testing.T, s *Stores, first, last uint64) error {
	t.Helper()
	var entries []*raft.Log
	for i := first; i <= last; i++ {
		entries = append(entries, &raft.Log{Index: i, Term: 1, Type: raft.LogNoop})
	}
	return s.Log.StoreLogs(entries)
}

func createSnapshot(t *testing.T, s *Stores, index uint64) {
	t.Helper()
	createSnapshotOf(t, s, index, raft.Configuration{})
}

func createSnapshotOf(t *testing.T, s *Stores, index uint64, configuration raft.Configuration) {
	t.Helper()
	_, transport := raft.NewInmemTransport("")
	sink, err := s.Snaps.Create(raft.SnapshotVersionMax, index, 1, configuration, 1, transport)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := io.WriteString(sink, "state"); err != nil {
		t.Fatal(err)
	}
	if err := sink.Close(); err != nil {
		t.Fatal(err)
	}
}

// A log whose beginning is neither there nor in a snapshot is refused with a
// clear message, rather than opened with entries missing.
//
// Fault: The log begins too late, or ends before the state.
// Expected: The node does not start: it would vote without what it acknowledged.
func TestMissingEntriesAreRefused(t *testing.T) {
	t.Parallel()
	for _, store := range []string{LogStoreBolt, LogStoreWAL} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "node")
			open := func() (*Stores, error) { return openTestStores(t, dir, store) }
			s, err := open()
			if err != nil {
				t.Fatal(err)
			}
			if err := storeEntries(t, s, 1, 30); err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s, 20)
			if err := s.Log.DeleteRange(1, 20); err != nil {
				t.Fatal(err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if s, err = open(); err != nil {
				t.Fatalf("log that begins right after the snapshot: %v", err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if err := os.RemoveAll(filepath.Join(dir, "raft", "snapshots")); err != nil {
				t.Fatal(err)
			}
			s, err = open()
			if err == nil {
				err = s.Close()
				t.Fatalf("a log without its beginning was opened (%v)", err)
			}
			if !strings.Contains(err.Error(), "begins at index 21") {
				t.Errorf("error = %v, want one that names index 21", err)
			}
		})
	}
}

// A node that stopped between storing an installed snapshot and resetting its
// log takes the entries after the snapshot.
//
// Fault: A node crashes while it takes a snapshot over.
// Expected: The new state takes the place of the old one whole, or not at all.
func TestInterruptedInstallLeavesNoGap(t *testing.T) {
	t.Parallel()
	for _, store := range []string{LogStoreBolt, LogStoreWAL} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			s, err := openTestStores(t, filepath.Join(t.TempDir(), "node"), store)
			if err != nil {
				t.Fatal(err)
			}
			defer func() {
				if err := s.Close(); err != nil {
					t.Error(err)
				}
			}()
			if err := storeEntries(t, s, 1, 10); err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s, 50)
			if err := s.DropCovered(); err != nil {
				t.Fatal(err)
			}
			if err := storeEntries(t, s, 51, 52); err != nil {
				t.Errorf("store the entries after the snapshot: %v", err)
			}
			if last, err := s.Log.LastIndex(); err != nil || last != 52 {
				t.Errorf("last index = %d, %v, want 52", last, err)
			}
		})
	}
}

// Entries that the newest snapshot covers may be missing: when a snapshot is installed, bbolt keeps
// the old entries and continues after the snapshot. A missing entry after the snapshot is damage.
func TestGapUnderTheSnapshotIsNoDamage(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node")
	s, err := openTestStores(t, dir, LogStoreBolt)
	if err != nil {
		t.Fatal(err)
	}
	createSnapshot(t, s, 50)
	if err := errors.Join(storeEntries(t, s, 1, 10), storeEntries(t, s, 51, 60), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = openTestStores(t, dir, LogStoreBolt); err != nil {
		t.Fatalf("a gap under the snapshot: %v", err)
	}
	if err := errors.Join(s.Log.DeleteRange(55, 55), s.Close()); err != nil {
		t.Fatal(err)
	}
	if s, err = openTestStores(t, dir, LogStoreBolt); err == nil {
		t.Fatalf("a gap behind the snapshot was opened (%v)", s.Close())
	}
	if !strings.Contains(err.Error(), "entry 55") || !strings.Contains(err.Error(), "cluster rejoin") {
		t.Errorf("error = %v, want one that names entry 55 and the command", err)
	}
}

func TestInterruptedInstallLeavesNoOtherEntries(t *testing.T) {
	t.Parallel()
	for _, store := range []string{LogStoreBolt, LogStoreWAL} {
		// The snapshot ends with entry 2 of term 1.
		for term, want := range map[uint64]uint64{1: 3, 2: 0} {
			s, err := openTestStores(t, filepath.Join(t.TempDir(), "node"), store)
			if err != nil {
				t.Fatal(err)
			}
			if err := s.Log.StoreLogs([]*raft.Log{{Index: 1, Term: 1}, {Index: 2, Term: term}, {Index: 3, Term: term}}); err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s, 2)
			dropped := s.DropCovered()
			last, err := s.Log.LastIndex()
			if err = errors.Join(dropped, err, s.Close()); err != nil || last != want {
				t.Errorf("%s, entries of term %d: last index = %d, %v, want %d", store, term, last, err, want)
			}
		}
	}
}
