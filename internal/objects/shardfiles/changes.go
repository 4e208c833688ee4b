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

// mostLookups is how many changed ids are looked up one by one. For more, a scan of the whole shard is quicker.
const mostLookups = 10_000

// Changes implements a method of guarded.Source. It passes over the journals twice, first for the ids and then for
// their records, and so needs no index of the other objects.
func (v *Volume) Changes(ctx context.Context, of guarded.Shard, since uint64) (guarded.Snapshot, error) {
	if err := v.requireOwn(of); err != nil {
		return nil, err
	}
	open := func(keep func(key []byte, sequence uint64) bool) (*fjall.Snapshot, error) {
		files, err := fjall.Open(ctx, of.Folder, fjall.Options{IndexBytes: v.budget, Salvage: of.WasFull, Keep: keep})
		if err != nil {
			return nil, cmp.Or(ctx.Err(), unreadable(err))
		}
		return files, nil
	}
	newer, err := open(func(_ []byte, sequence uint64) bool { return sequence >= since })
	if err != nil {
		return nil, err
	}
	ids := map[string]bool{}
	err = newer.KeysSince(since, func(key []byte) bool {
		ids[string(idOf(key))] = true
		return len(ids) <= mostLookups
	})
	next := newer.Next()
	newer.Close()
	if err != nil {
		return nil, unreadable(err)
	}
	if len(ids) > mostLookups {
		return v.Snapshot(ctx, of)
	}
	files, err := open(func(key []byte, _ uint64) bool { return ids[string(idOf(key))] })
	if err != nil {
		return nil, err
	}
	return changed{files, slices.Sorted(maps.Keys(ids)), next}, nil
}

func idOf(key []byte) []byte {
	id, _, _ := bytes.Cut(key, []byte{0})
	return id
}

// changed is a snapshot of some ids. They have all changes before next, and may have later ones too.
type changed struct {
	*fjall.Snapshot
	ids  []string
	next uint64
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
func (c changed) Position() (next uint64, isTorn bool) { return c.next, c.IsTorn() }
