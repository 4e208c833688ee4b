package shardfiles

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/internal/objects/fjall"
	"github.com/oprc/oprc-pm/internal/objects/guarded"
)

// maxLookups is how many changed ids are looked up one by one. For more, a scan of the whole shard is quicker.
const maxLookups = 10_000

// Changes returns a snapshot of the objects in a shard that were written from sequence number since on. It indexes only
// those objects, unless there are more than maxLookups: then it returns a snapshot of the whole shard. It implements a
// method of guarded.Source.
func (v *Volume) Changes(ctx context.Context, of guarded.Shard, since uint64) (guarded.Snapshot, error) {
	if err := v.requireOwn(of); err != nil {
		return nil, err
	}
	files, err := fjall.Open(ctx, of.Folder, fjall.Options{MaxIndexBytes: v.budget, Salvage: of.VolumeWasFull, Since: &fjall.SinceFilter{Sequence: since, GroupOf: idOf}})
	if err != nil {
		return nil, cmp.Or(ctx.Err(), unreadable(err))
	}
	ids := map[string]bool{}
	err = files.KeysSince(since, func(key []byte) bool {
		ids[string(idOf(key))] = true
		return len(ids) <= maxLookups
	})
	if len(ids) > maxLookups {
		files.Close()
		return v.Snapshot(ctx, of)
	}
	if err == nil {
		err = files.IndexGroups(ctx, ids)
	}
	if err != nil {
		files.Close()
		return nil, cmp.Or(ctx.Err(), unreadable(err))
	}
	return changed{files, slices.Sorted(maps.Keys(ids))}, nil
}

func idOf(key []byte) []byte {
	if end := bytes.IndexByte(key, 0); end >= 0 { // bytes.Cut takes twice as long, for each record of a journal
		return key[:end]
	}
	return key
}

// changed is a snapshot that contains only the objects with the given sorted ids.
type changed struct {
	*fjall.Snapshot
	ids []string
}

var errLookedUp = errors.New("the scan has passed its id")

// Scan implements guarded.Snapshot.
func (c changed) Scan(first string, visit func(guarded.Stored) error) error {
	at, _ := slices.BinarySearch(c.ids, first)
	for _, id := range c.ids[at:] {
		if err := scan(c.Snapshot, id, func(o guarded.Stored) error {
			if o.ID != id {
				return errLookedUp
			}
			return cmp.Or(visit(o), errLookedUp)
		}); err != nil && !errors.Is(err, errLookedUp) {
			return err
		}
	}
	return nil
}

// Position implements guarded.Snapshot.
func (c changed) Position() (next uint64, isTorn bool) { return c.NextSequence(), c.IsTorn() }
