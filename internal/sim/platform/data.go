package platform

import (
	"cmp"
	"slices"
	"strings"
)

// This file has the calls of the platform's DataService, with its quirks and its messages.

// The default size of a page of a listing, and the largest.
const (
	defaultPage = 100
	maxPage     = 1024
)

// cursorEnd follows the id in a cursor, which is a key of the data grid's storage.
const cursorEnd = "\x00\x00"

// Shard is a partition of a collection, as one process or a gateway serves it.
type Shard struct {
	platform  *Platform
	partition uint32
	// do calls fn with the platform locked, and with the data grid that answers.
	do func(fn func(s *share) error) error
}

// Shard returns a partition of a collection. Its calls fail while the process has not opened it.
func (g Process) Shard(collection string, partition uint32) Shard {
	partition = uint32(uint16(partition)) // the data grid drops the other bits
	return Shard{g.cluster.platform, partition, func(fn func(s *share) error) error {
		return g.do(func() error {
			if s := g.open(collection, partition); s != nil {
				return fn(s)
			}
			return notFound("not found shard")
		})
	}}
}

// Shard returns a partition of a collection, in whichever data grid of that name the gateway finds.
func (g Gateway) Shard(collection string, partition uint32) Shard {
	p := g.cluster.platform
	return Shard{p, partition, func(fn func(s *share) error) error {
		p.enter()
		defer p.mu.Unlock()
		s, err := g.route(collection, partition)
		if err != nil {
			return err
		}
		return fn(s)
	}}
}

// Partition returns the number of the partition.
func (h Shard) Partition() uint32 { return h.partition }

// on calls fn with the state of an object, whose last is 0 if it was never written.
func (h Shard) on(id string, fn func(s *share, at address, state object) error) error {
	id, err := normalID(id)
	if err != nil {
		return err
	}
	at := address{h.partition, id}
	return h.do(func(s *share) error { return fn(s, at, s.objects[at]) })
}

func (o object) visible() bool { return o.last != 0 && !o.deleted }

// Get returns an object and its normalised id.
func (h Shard) Get(id string) (normal string, c Contents, err error) {
	err = h.on(id, func(_ *share, at address, state object) error {
		if !state.visible() {
			return notFound("object not found")
		}
		normal, c = at.id, state.Contents
		return nil
	})
	return normal, c, err
}

// Set writes entries under their keys as they are, and keeps the object's other entries. It replaces
// the triggers unless c has none.
func (h Shard) Set(id string, c Contents) error {
	return h.on(id, func(s *share, at address, state object) error {
		if c.Triggers != nil {
			state.Triggers = c.Triggers
		} else if len(c.Entries) == 0 && state.last != 0 {
			return nil
		}
		return h.platform.write(s, at, state.with(c.Entries...))
	})
}

// Delete hides an object for good. It does nothing to an id that has no object.
func (h Shard) Delete(id string) error {
	return h.on(id, func(s *share, at address, state object) error {
		if !state.visible() {
			return nil
		}
		return h.platform.write(s, at, state.hidden())
	})
}

// Value is the answer of GetValue.
type Value struct {
	// Entry has the normalised key even if it is not Found.
	Entry
	Found bool
	// Version is that of the object, or nil if it was never written.
	Version *int
}

// GetValue reads an entry by its normalised key. It also reads what was written to a deleted id.
func (h Shard) GetValue(id, key string) (v Value, err error) {
	err = h.on(id, func(_ *share, _ address, state object) error {
		key, err := normalKey(key)
		v.Entry, v.Found = state.Entry(key)
		v.Key = key
		if state.last != 0 {
			v.Version = &state.writes
		}
		return err
	})
	return v, err
}

// BatchSetValues writes entries and then deletes others, all by their normalised keys. If expected
// is not nil, it must be the object's version.
func (h Shard) BatchSetValues(id string, entries []Entry, deleteKeys []string, expected *int) error {
	return h.on(id, func(s *share, at address, state object) (err error) {
		entries, deleted := slices.Clone(entries), map[string]bool{}
		for i := range entries {
			if entries[i].Key, err = normalKey(entries[i].Key); err != nil {
				return err
			}
		}
		for _, key := range deleteKeys {
			if key, err = normalKey(key); err != nil {
				return err
			}
			deleted[key] = true
		}
		if len(entries)+len(deleted) > 0 && expected != nil && *expected != state.writes {
			return conflict("Version mismatch: expected %d, got %d", *expected, state.writes)
		}
		next := state.with(entries...)
		kept := slices.DeleteFunc(slices.Clone(next.Entries), func(e Entry) bool { return deleted[e.Key] })
		next.writes += len(next.Entries) - len(kept) // each deleted entry is a change
		if next.Entries = kept; next.writes == state.writes {
			return nil
		}
		if len(entries) == 0 {
			next.writes++ // and so is the batch
		}
		return h.platform.write(s, at, next)
	})
}

// Listed is what a listing says about an object.
type Listed struct {
	ID               string
	Version, Entries int
}

// List returns up to limit objects whose ids begin with prefix, which is not normalised. Every full
// page has a cursor, even the last.
func (h Shard) List(prefix, cursor string, limit int) (page []Listed, next string, err error) {
	limit = min(cmp.Or(limit, defaultPage), maxPage)
	err = h.do(func(s *share) error {
		for id := range s.ids[h.partition].from(max(prefix, cursor)) {
			if !strings.HasPrefix(id, prefix) {
				break
			}
			if state := s.objects[address{h.partition, id}]; !state.deleted {
				page = append(page, Listed{id, state.writes, len(state.Entries)})
			}
			if len(page) == limit {
				next = id + cursorEnd
				break
			}
		}
		return nil
	})
	return page, next, err
}
