package datadir

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/hashicorp/raft"
)

// filledLog returns stores whose log has more entries than one goroutine checks, and more than the
// log's cache holds.
func filledLog(t *testing.T) (*Dir, *Stores) {
	t.Helper()
	d, err := Open(t.Context(), filepath.Join(t.TempDir(), "node"), Options{LogStore: LogStoreBolt})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(d.Close)
	s, err := openStores(d, DefaultSnapshotRetain, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = s.Close() }) // its file was cut off
	entries := make([]*raft.Log, 3072)
	for i := range entries {
		entries[i] = &raft.Log{Index: uint64(i + 1), Term: 1, Type: raft.LogCommand, Data: make([]byte, 64)}
	}
	if err := s.Log.StoreLogs(entries); err != nil {
		t.Fatal(err)
	}
	return d, s
}

// cutOff makes all but the first two pages of a mapped file unreadable, like pages that the disk
// cannot read: accessing them causes a fault, not an error.
func cutOff(t *testing.T, path string) {
	t.Helper()
	if err := os.Truncate(path, 2*int64(os.Getpagesize())); err != nil {
		t.Fatal(err)
	}
}

// TestUnreadablePagesOfTheLog: a
// page that the disk cannot give is an error of the log, and ends
// neither the process nor the check of what else there is.
//
// Fault: A page of the log cannot be read.
// Expected: At a start: it does not start. Later: it stops with code 70.
func TestUnreadablePagesOfTheLog(t *testing.T) {
	t.Parallel()
	d, s := filledLog(t)
	cutOff(t, d.File(logFile))
	err := s.checkEntries()
	if err == nil || !strings.Contains(err.Error(), d.File(logFile)) || !strings.Contains(err.Error(), "cannot be read") {
		t.Errorf("check of a log whose pages are unreadable: %v, want an error that names the file", err)
	}
	for name, ask := range map[string]func() (uint64, error){"first": s.Log.FirstIndex, "last": s.Log.LastIndex} {
		if _, err := ask(); err == nil || !strings.Contains(err.Error(), d.File(logFile)) {
			t.Errorf("%s index: %v, want an error that names the file", name, err)
		}
	}
}

// TestUnreadableEntryIsAFault: the same while the node runs, on a goroutine of the
// library's.
func TestUnreadableEntryIsAFault(t *testing.T) {
	t.Parallel()
	d, s := filledLog(t)
	cutOff(t, d.File(logFile))
	told := make(chan error, 1)
	failed := func(err error) { told <- err }
	s.disk.failed.Store(&failed)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		var entry raft.Log
		t.Errorf("the library was given an entry, or an error that it panics at: %v", s.sealed.GetLog(1, &entry))
	}()
	<-ended
	select {
	case err := <-told:
		if !strings.Contains(err.Error(), d.File(logFile)) {
			t.Errorf("fault %v, want the file's name in it", err)
		}
	default:
		t.Error("no fault was told")
	}
}
