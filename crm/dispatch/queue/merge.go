package queue

import (
	"cmp"
	"slices"
)

// A key can be merged into another key, its owner. Adding the merged key then adds the owner instead. Only the worker
// that is processing a key may merge it, and only the worker that is processing the owner may split it off again. So no
// two workers act on one key.

// Merge merges key into owner: from now on, adding key queues owner instead.
func (q *WorkQueue) Merge(key, owner string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.owners[key] = owner
	q.parts[owner] = slices.Sorted(slices.Values(append(slices.Clip(q.parts[owner]), key)))
}

// Split undoes the Merge of a key, and queues that key.
func (q *WorkQueue) Split(key string) {
	q.mu.Lock()
	defer q.mu.Unlock()
	owner := q.owners[key]
	delete(q.owners, key)
	q.parts[owner] = slices.DeleteFunc(slices.Clone(q.parts[owner]), func(part string) bool { return part == key })
	if len(q.parts[owner]) == 0 {
		delete(q.parts, owner)
	}
	q.push(key, laneChanged)
}

// Owner returns the key that key was merged into, or key itself if it is not merged.
func (q *WorkQueue) Owner(key string) string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.owner(key)
}

func (q *WorkQueue) owner(key string) string { return cmp.Or(q.owners[key], key) }

// MergedKeys returns the sorted keys that were merged into owner. The caller must not change them.
func (q *WorkQueue) MergedKeys(owner string) []string {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.parts[owner]
}
