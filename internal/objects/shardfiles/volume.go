package shardfiles

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Volume opens snapshots of the shards below a folder, within a memory budget for their indexes. The snapshots of one
// shard share an index. Opening a further shard waits while the open indexes take more than half of the budget.
type Volume struct {
	dir    string
	budget int

	// mu guards shards. It is held while a shard is indexed, so that only one shard is indexed at a time.
	mu     sync.Mutex
	shards map[guarded.Shard]*shard
}

// shard holds the newest snapshot of a shard, which may already be closed. open counts the shard's open snapshots.
type shard struct {
	newest *fjall.Snapshot
	open   int
}

// NewVolume returns a volume whose shards may each have an index of budget bytes.
func NewVolume(dir string, budget int) *Volume {
	return &Volume{dir: dir, budget: budget, shards: map[guarded.Shard]*shard{}}
}

// Snapshot implements a method of guarded.Source.
func (v *Volume) Snapshot(ctx context.Context, of guarded.Shard) (guarded.Snapshot, error) {
	if err := v.requireOwn(of); err != nil {
		return nil, err
	}
	for {
		if s, err := v.tryOpen(ctx, of); s != nil || err != nil {
			return s, err
		}
		if !wait.For(ctx, 100*time.Millisecond) {
			return nil, ctx.Err()
		}
	}
}

func (v *Volume) requireOwn(of guarded.Shard) error {
	if below, err := filepath.Rel(v.dir, of.Folder); err != nil || !filepath.IsLocal(below) {
		return unreadable(fmt.Errorf("the folder %q is not on the volume", of.Folder))
	}
	return nil
}

// tryOpen opens a snapshot of a shard. It returns nil if the indexes of other shards take too much memory.
func (v *Volume) tryOpen(ctx context.Context, of guarded.Shard) (guarded.Snapshot, error) {
	v.mu.Lock()
	defer v.mu.Unlock()
	own, taken := cmp.Or(v.shards[of], &shard{}), 0
	for key, other := range v.shards {
		if other.open == 0 {
			delete(v.shards, key)
		} else {
			taken += other.newest.IndexSize()
		}
	}
	if own.open == 0 && taken > v.budget/2 {
		return nil, nil
	}
	files, err := fjall.Open(ctx, of.Folder, fjall.Options{MaxIndexBytes: v.budget, Salvage: of.VolumeWasFull, EarlierSnapshot: own.newest})
	if err != nil {
		return nil, cmp.Or(ctx.Err(), unreadable(err))
	}
	v.shards[of], own.newest, own.open = own, files, own.open+1
	return snapshot{v, own, files}, nil
}

type snapshot struct {
	volume *Volume
	shard  *shard
	files  *fjall.Snapshot
}

// Scan implements guarded.Snapshot.
func (s snapshot) Scan(first string, visit func(guarded.Stored) error) error {
	return scan(s.files, first, visit)
}

// Position implements guarded.Snapshot.
func (s snapshot) Position() (next uint64, isTorn bool) {
	return s.files.NextSequence(), s.files.IsTorn()
}

// Close implements guarded.Snapshot. The shard's index stays cached for the next page of a listing, until another shard
// is opened.
func (s snapshot) Close() {
	s.files.Close()
	s.volume.mu.Lock()
	defer s.volume.mu.Unlock()
	s.shard.open--
}
