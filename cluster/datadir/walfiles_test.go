package datadir

import (
	"log/slog"
	"path/filepath"
	"runtime"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	wal "github.com/hashicorp/raft-wal"
	"github.com/hashicorp/raft-wal/fs"
	"github.com/hashicorp/raft-wal/types"
)

// slowRemovals is a disk that frees nothing until it is released.
type slowRemovals struct {
	types.SegmentFiler
	begun, release chan struct{}
}

func (s *slowRemovals) Delete(base, id uint64) error {
	s.begun <- struct{}{}
	<-s.release
	return s.SegmentFiler.Delete(base, id)
}

// A write does not wait until the disk has freed what a compaction of the log removes.
func TestLogIsWrittenWhileSegmentsAreRemoved(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	files := newWALFiles(&segmentSpace{FS: fs.New(), dir: dir, size: 4 << 10}, slog.New(slog.DiscardHandler))
	slow := &slowRemovals{files.SegmentFiler, make(chan struct{}, 100), make(chan struct{})}
	files.SegmentFiler = slow
	log, err := wal.Open(dir, wal.WithSegmentFiler(files), wal.WithSegmentSize(4<<10))
	if err != nil {
		t.Fatal(err)
	}
	appendOne := func(index uint64) {
		t.Helper()
		if err := log.StoreLog(&raft.Log{Index: index, Term: 1, Data: make([]byte, 1<<10)}); err != nil {
			t.Fatal(err)
		}
	}
	for index := range uint64(20) {
		appendOne(index + 1)
	}
	count := func() int {
		t.Helper()
		names, err := filepath.Glob(filepath.Join(dir, "*.wal"))
		if err != nil {
			t.Fatal(err)
		}
		return len(names)
	}
	before := count()
	deleted := make(chan error, 1)
	go func() { deleted <- log.DeleteRange(1, 15) }()
	select {
	case err := <-deleted:
		if err != nil {
			t.Fatal(err)
		}
	case <-time.After(time.Minute):
		close(slow.release)
		t.Fatal("the log waits for its disk")
	}
	<-slow.begun
	appendOne(21)
	if got := count(); got < before {
		t.Errorf("%d segments are left of %d while the disk frees nothing", got, before)
	}
	close(slow.release)
	files.work.Wait()
	if got := count(); got >= before {
		t.Errorf("%d segments are left of %d", got, before)
	}
	if err := log.Close(); err != nil {
		t.Error(err)
	}
	if err := files.Close(); err != nil {
		t.Error(err)
	}
}

// A log that is closed waits for the removal that is under way, and for no other.
func TestCloseLeavesRemovalsToTheNextStart(t *testing.T) {
	t.Parallel()
	files := newWALFiles(&segmentSpace{FS: fs.New(), dir: t.TempDir(), size: 4 << 10}, slog.New(slog.DiscardHandler))
	slow := &slowRemovals{files.SegmentFiler, make(chan struct{}, 100), make(chan struct{})}
	files.SegmentFiler = slow
	for id := range uint64(10) {
		if err := files.Delete(1, id); err != nil {
			t.Fatal(err)
		}
	}
	<-slow.begun
	closed := make(chan error, 1)
	go func() { closed <- files.Close() }()
	for !files.closed.Load() {
		runtime.Gosched()
	}
	close(slow.release)
	if err := <-closed; err != nil {
		t.Error(err)
	}
	if more := len(slow.begun); more != 0 {
		t.Errorf("%d more segments were removed", more)
	}
}
