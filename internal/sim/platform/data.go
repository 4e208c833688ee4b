package platform

import (
	"cmp"
	"slices"
	"strings"
)

// This file implements the methods of a data grid's gRPC DataService, with the quirks and the error messages of the
// real platform.

// These are the default and the maximum number of objects in a page of a listing.
const (
	defaultPage = 100
	maxPage     = 1024
)

// cursorEnd is appended to an object's id to form a listing cursor. The real data grid uses its storage keys as
// cursors.
const cursorEnd = "\x00\x00"

// Shard is a handle for one partition of a collection. Its calls go directly to one data grid process, or through a
// gateway.
type Shard struct {
	platform  *Platform
	partition uint32
	// do locks the platform, and calls fn with the collection as it is held by the data grid that serves the call.
	do func(fn func(s *gridCollection) error) error
}

// Shard returns a handle for a partition of a collection. Calls on the handle fail until the process has opened that
// partition.
func (g Process) Shard(collection string, partition uint32) Shard {
	partition = uint32(uint16(partition)) // the data grid drops the other bits
	return Shard{g.cluster.platform, partition, func(fn func(s *gridCollection) error) error {
		return g.do(func() error {
			if s := g.open(collection, partition); s != nil {
				return fn(s)
			}
			return notFound("not found shard")
		})
	}}
}

// Shard returns a handle for a partition of a collection. Each call on the handle goes to whichever data grid the
// gateway finds for that partition.
func (g Gateway) Shard(collection string, partition uint32) Shard {
	p := g.cluster.platform
	return Shard{p, partition, func(fn func(s *gridCollection) error) error {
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

// on calls fn, with the platform locked, for the object with the given id. state.last is 0 if the object was never
// written.
func (h Shard) on(id string, fn func(s *gridCollection, at address, state object) error) error {
	id, err := normalID(id)
	if err != nil {
		return err
	}
	at := address{h.partition, id}
	return h.do(func(s *gridCollection) error { return fn(s, at, s.objects[at]) })
}

func (o object) visible() bool { return o.last != 0 && !o.deleted }

// Get returns an object and its normalised (lower-case) id.
func (h Shard) Get(id string) (normal string, c Contents, err error) {
	err = h.on(id, func(_ *gridCollection, at address, state object) error {
		if !state.visible() {
			return notFound("object not found")
		}
		normal, c = at.id, state.Contents
		return nil
	})
	return normal, c, err
}

// Set writes entries without normalising their keys, and keeps the object's other entries. It replaces the triggers
// unless c has none.
func (h Shard) Set(id string, c Contents) error {
	return h.on(id, func(s *gridCollection, at address, state object) error {
		if c.Triggers != nil {
			state.Triggers = c.Triggers
		} else if len(c.Entries) == 0 && state.last != 0 {
			return nil
		}
		return h.platform.write(s, at, state.with(c.Entries...))
	})
}

// Delete marks an object as deleted. As on the real platform, later writes to its id don't make it visible again.
// Delete does nothing if the object does not exist.
func (h Shard) Delete(id string) error {
	return h.on(id, func(s *gridCollection, at address, state object) error {
		if !state.visible() {
			return nil
		}
		return h.platform.write(s, at, state.hidden())
	})
}

// Value is the answer of GetValue.
type Value struct {
	// Entry holds the normalised key even if Found is false.
	Entry
	Found bool
	// Version is the object's version, or nil if the object was never written.
	Version *int
}

// GetValue reads an entry by its normalised (lower-case) key. Unlike Get, it also finds entries that were written to an
// object after the object was deleted.
func (h Shard) GetValue(id, key string) (v Value, err error) {
	err = h.on(id, func(_ *gridCollection, _ address, state object) error {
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
	return h.on(id, func(s *gridCollection, at address, state object) (err error) {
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

// ObjectSummary describes an object in a listing. Entries is the number of its entries.
type ObjectSummary struct {
	ID               string
	Version, Entries int
}

// List returns up to limit objects whose ids begin with prefix, which is not normalised. Every full
// page has a cursor, even the last.
func (h Shard) List(prefix, cursor string, limit int) (page []ObjectSummary, next string, err error) {
	limit = min(cmp.Or(limit, defaultPage), maxPage)
	err = h.do(func(s *gridCollection) error {
		for id := range s.ids[h.partition].from(max(prefix, cursor)) {
			if !strings.HasPrefix(id, prefix) {
				break
			}
			if state := s.objects[address{h.partition, id}]; !state.deleted {
				page = append(page, ObjectSummary{id, state.writes, len(state.Entries)})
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
