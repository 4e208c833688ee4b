package datadir

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/hashicorp/raft"
)

// TestSnapshotWithOtherMembers: if the disk corrupts the member list of the newest snapshot, the
// previous snapshot is used instead. A server that never was a member is not treated as one.
func TestSnapshotWithOtherMembers(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "node")
	s, err := openTestStores(t, dir, LogStoreWAL)
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	}()
	members := raft.Configuration{Servers: []raft.Server{{ID: "aaaa", Address: "127.0.0.1:1"}, {ID: "bbbb", Address: "127.0.0.1:2"}}}
	createSnapshotOf(t, s, 5, members)
	createSnapshotOf(t, s, 9, members)
	newest := func() uint64 {
		index, err := s.NewestSnapshot()
		if err != nil {
			t.Fatal(err)
		}
		return index
	}
	if got := newest(); got != 9 {
		t.Fatalf("newest snapshot: got %d, want 9", got)
	}
	list, err := s.Snaps.List()
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, SnapsDir, list[0].ID, snapshotMeta)
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, bytes.Replace(text, []byte("bbbb"), []byte("bbbj"), 1), 0o600); err != nil {
		t.Fatal(err)
	}
	if got := newest(); got != 5 {
		t.Errorf("newest snapshot after the damage: got %d, want 5", got)
	}
	if _, _, err := s.Snaps.Open(list[0].ID); !errors.Is(err, errSeal) {
		t.Errorf("open the damaged one: got %v, want %v", err, errSeal)
	}
	// Snapshots of a release that kept no checksum are still valid.
	if err := errors.Join(os.WriteFile(path, text, 0o600), os.Remove(filepath.Join(filepath.Dir(path), snapshotSum))); err != nil {
		t.Fatal(err)
	}
	if got := newest(); got != 9 {
		t.Errorf("newest snapshot without a sum: got %d, want 9", got)
	}
}
