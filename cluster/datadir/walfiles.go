package datadir

import (
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/hashicorp/raft-wal/segment"
	"github.com/hashicorp/raft-wal/types"
)

// walFiles manages the segments of raft-wal. After a compaction, the library removes the emptied
// segments while it holds the write lock, and a disk may take longer to free a few hundred
// megabytes than to sync a hundred writes. So walFiles removes them one by one in the background.
// If the node stops first, the library removes the rest at the next start, because its segment list
// no longer names them.
type walFiles struct {
	types.SegmentFiler
	space  *segmentSpace
	logger *slog.Logger

	work   sync.WaitGroup
	mu     sync.Mutex // held while a segment is removed
	closed atomic.Bool
}

func newWALFiles(room *segmentSpace, logger *slog.Logger) *walFiles {
	return &walFiles{SegmentFiler: segment.NewFiler(room.dir, room), space: room, logger: logger}
}

// Create implements types.SegmentFiler.
func (f *walFiles) Create(info types.SegmentInfo) (types.SegmentWriter, error) {
	w, err := f.SegmentFiler.Create(info)
	f.space.created(info, err)
	f.prepare()
	return w, err
}

// RecoverTail implements types.SegmentFiler.
func (f *walFiles) RecoverTail(info types.SegmentInfo) (types.SegmentWriter, error) {
	f.space.tail = int64(info.SizeLimit)
	return f.SegmentFiler.RecoverTail(info)
}

// prepare reserves the space for the next segment, in the background.
func (f *walFiles) prepare() {
	if !f.space.ahead || f.closed.Load() {
		return
	}
	f.work.Go(func() {
		if err := f.space.take(); err != nil && !f.closed.Load() {
			f.logger.Warn("there is no room for the next segment of the log", "err", err)
		}
	})
}

// Delete implements types.SegmentFiler. There are never more removals than segments.
func (f *walFiles) Delete(base, id uint64) error {
	// gofail: var segmentBeforeDelete struct{}
	f.work.Go(func() {
		f.mu.Lock()
		defer f.mu.Unlock()
		if f.closed.Load() {
			return
		}
		if err := f.SegmentFiler.Delete(base, id); err != nil {
			f.logger.Warn("log segment was not removed; the next start tries again", "index", base, "err", err)
		}
	})
	return nil
}

// Close waits for the current removal, and leaves the others to the next start.
func (f *walFiles) Close() error {
	f.closed.Store(true)
	f.work.Wait()
	return nil
}
