package bolt_test

import (
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/bolt"
)

// fullDisk refuses to write the file while it is full.
type fullDisk struct {
	full atomic.Bool
	// refused gets a token for each write that was refused, as long as somebody takes them.
	refused chan struct{}
}

func (d *fullDisk) fault(op, _ string) error {
	if op != "write" || !d.full.Load() {
		return nil
	}
	select {
	case d.refused <- struct{}{}:
	default:
	}
	return syscall.ENOSPC
}

// Reads and writes work while the disk is full. Once there is room, the accumulated changes are
// flushed automatically.
func TestFullDiskPostponesTheFlush(t *testing.T) {
	t.Parallel()
	disk := &fullDisk{refused: make(chan struct{})}
	path := filepath.Join(t.TempDir(), "state.db")
	var failed atomic.Pointer[error]
	db, err := bolt.Open(bolt.Config{Path: path, InitialMmapSize: bolt.DefaultInitialMmapSize, FlushInterval: time.Millisecond, Fault: disk.fault, OnFailure: func(err error) { failed.Store(&err) }})
	if err != nil {
		t.Fatal(err)
	}
	disk.full.Store(true)
	set(t, db, "a", "1", bolt.Meta{Index: 1})
	<-disk.refused
	set(t, db, "a", "2", bolt.Meta{Index: 2})
	set(t, db, "b", "3", bolt.Meta{Index: 3})
	want(t, db, "a", "2", 3)
	<-disk.refused // it is tried again
	disk.full.Store(false)
	deadline := time.After(time.Minute)
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for db.Behind() {
		select {
		case <-tick.C:
		case <-deadline:
			t.Fatal("the file is not written although there is room")
		}
	}
	if err := failed.Load(); err != nil {
		t.Errorf("the full disk counts as a fault: %v", *err)
	}
	want(t, db, "a", "2", 3)
	if err := db.Close(); err != nil {
		t.Fatal(err)
	}
	db = open(t, path)
	want(t, db, "a", "2", 3)
	want(t, db, "b", "3", 3)
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}

// Memory holds only a few flushes' worth of data.
func TestFullDiskBoundsMemory(t *testing.T) {
	t.Parallel()
	disk := &fullDisk{refused: make(chan struct{})}
	db, err := bolt.Open(bolt.Config{Path: filepath.Join(t.TempDir(), "state.db"), InitialMmapSize: bolt.DefaultInitialMmapSize, FlushBytes: 10_000, FlushInterval: time.Millisecond, Fault: disk.fault})
	if err != nil {
		t.Fatal(err)
	}
	disk.full.Store(true)
	set(t, db, "first", "1", bolt.Meta{Index: 1})
	<-disk.refused
	taken := 0
	for err == nil && taken < 1000 {
		taken++
		err = db.Update(func(tx storage.Tx, m *bolt.Meta) error {
			m.Index++
			return tx.Put([]byte(fmt.Sprintf("key %d", taken)), []byte(strings.Repeat("v", 1000)))
		})
	}
	if !errors.Is(err, syscall.ENOSPC) || taken < 50 || taken > 100 {
		t.Errorf("%d writes of 1,000 bytes were taken, then %v", taken, err)
	}
	want(t, db, "first", "1", uint64(taken)) //nolint:gosec // few
	disk.full.Store(false)
	if err := db.Close(); err != nil {
		t.Error(err)
	}
}
