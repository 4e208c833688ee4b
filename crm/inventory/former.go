package inventory

import (
	"sync"

	"github.com/oprc/oprc-pm/storage"
)

// former remembers units whose records were removed while this node was running. It is the only way
// to distinguish a unit that this control plane once created from a unit of another control plane
// at the same CRM: their ids have the same form.
//
// It holds the newest units, at least formerLimit and at most twice as many.
type former struct {
	mu sync.Mutex
	// newest and before map each unit to the last log index at which it is known to have had a record. When the map
	// newest is full, it becomes the map before, and an empty newest is started.
	newest, before map[string]uint64
}

const formerLimit = 25_000

func (f *former) add(unit string, index uint64) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.newest == nil || len(f.newest) == formerLimit {
		f.before, f.newest = f.newest, map[string]uint64{}
	}
	f.newest[unit] = index
}

func (f *former) has(unit string, since uint64) bool {
	f.mu.Lock()
	defer f.mu.Unlock()
	return max(f.newest[unit], f.before[unit]) >= max(since, 1)
}

// note remembers the units that the given changes remove.
func (f *former) note(events []storage.Event) {
	for _, e := range events {
		if e.Kind != storage.KindUnit || e.Type != storage.EventDelete {
			continue
		}
		if _, _, unit, ok := splitUnit(e.Key); ok {
			f.add(unit, e.Index-1)
		}
	}
}

// noteGone is called after a reload. It remembers the units that are in the old snapshot (before), which was complete
// up to the log index, but are missing from the reloaded snapshot (next).
func (f *former) noteGone(before, next *snapshot, index uint64) {
	before.units.Scan(func(key string, ref *UnitRef) bool {
		if _, there := next.units.Get(key); !there {
			f.add(ref.Unit, index)
		}
		return true
	})
}

// Recorded reports whether a unit has a record now, or had one at any log index >= since. Of the removed records, it
// knows only those that were removed after this node started, and only the newest of them; see the type former.
func (i *Inventory) Recorded(unit string, since uint64) bool {
	return len(i.FindUnit(unit)) > 0 || i.former.has(unit, since)
}
