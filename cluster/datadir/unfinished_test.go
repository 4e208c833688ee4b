package datadir

import (
	"errors"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
)

// What a node was writing when it was killed is gone after the next start, and what it
// had written is there.
//
// Fault: A node is killed while it writes a snapshot, or the snapshot finds no room.
// Expected: The partial snapshot is removed.
func TestUnfinishedFilesAreRemoved(t *testing.T) {
	t.Parallel()
	for _, store := range []string{LogStoreBolt, LogStoreWAL} {
		t.Run(store, func(t *testing.T) {
			t.Parallel()
			dir := filepath.Join(t.TempDir(), "node [1]")
			s, err := openTestStores(t, dir, store)
			if err != nil {
				t.Fatal(err)
			}
			if err := storeEntries(t, s, 1, 9); err != nil {
				t.Fatal(err)
			}
			createSnapshot(t, s, 5)
			_, transport := raft.NewInmemTransport("")
			sink, err := s.Snaps.Create(raft.SnapshotVersionMax, 8, 1, raft.Configuration{}, 1, transport)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := sink.Write(make([]byte, 1<<20)); err != nil {
				t.Fatal(err)
			}
			left := []string{
				filepath.Join(dir, SnapsDir, sink.ID()+".tmp"),
				filepath.Join(dir, "raft", "log.db.compact"), filepath.Join(dir, "recover.tmp"), filepath.Join(dir, "promise.json.tmp"),
			}
			for _, path := range left[1:] {
				if err := os.WriteFile(path, []byte("half"), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := os.Stat(left[0]); err != nil {
				t.Fatalf("the snapshot is not being written: %v", err)
			}
			if err := s.Close(); err != nil {
				t.Fatal(err)
			}
			if s, err = openTestStores(t, dir, store); err != nil {
				t.Fatal(err)
			}
			for _, path := range left {
				if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
					t.Errorf("%s is still there: %v", path, err)
				}
			}
			if newest, err := s.NewestSnapshot(); err != nil || newest != 5 {
				t.Errorf("newest snapshot %d, %v, want 5", newest, err)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		})
	}
}

// fullSink is a snapshot whose rest cannot be written: the library keeps what there is.
type fullSink struct{ raft.SnapshotSink }

func (fullSink) Cancel() error { return syscall.ENOSPC }

// A snapshot that did not fit on the disk does not go on taking room there.
func TestSnapshotThatDidNotFitIsRemoved(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "1-2-3.tmp")
	if err := errors.Join(os.Mkdir(path, 0o700), os.WriteFile(filepath.Join(path, "state.bin"), make([]byte, 1<<20), 0o600)); err != nil {
		t.Fatal(err)
	}
	if err := (&tidySink{fullSink{}, path}).Cancel(); err != nil {
		t.Error(err)
	}
	if _, err := os.Stat(path); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("it is still there: %v", err)
	}
}
