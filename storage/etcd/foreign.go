package etcd

import (
	"bytes"
	"context"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// The leader reverts any change that is not part of an entry, unless it is a document from a legacy
// package manager (see legacy.go).

// noteForeign records changes that arrived without an entry. others counts the other changes in
// their transaction.
func (s *Store) noteForeign(changes []storage.Change, revision int64, others int) {
	if len(changes) == 0 {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	tree := s.current.Load().tree
	for _, c := range changes {
		key := string(c.Key)
		delete(s.foreign, key)
		delete(s.legacy, key)
		delete(s.removals, key)
		ours, _ := tree.Get(c.Key)
		switch {
		case same(ours, c.Value):
			delete(s.refused, key)
		case c.Value != nil && legacyDocument(c.Key, c.Value):
			s.legacy[key] = newLegacyDoc(c.Value, revision, 0)
			s.logger.Debug("an earlier package manager wrote a document", "key", key)
		default:
			s.foreign[key] = c.Value
			if c.Value != nil || !s.noteRemoval(key, revision, others) {
				s.tellForeign(key, c.Value == nil)
			}
		}
	}
	s.wakeAdopter()
}

// present returns the value of an existing key. The result is never nil, although etcd's client
// returns nil for an empty value.
func present(value []byte) []byte {
	if value == nil {
		return []byte{}
	}
	return value
}

// same reports whether two values are equal. nil stands for an absent key.
func same(a, b []byte) bool { return (a == nil) == (b == nil) && bytes.Equal(a, b) }

// tellForeign reports that a key will be restored.
func (s *Store) tellForeign(key string, removed bool) {
	s.metrics.foreign.Inc()
	s.logger.Warn("another program changed a key in etcd; restoring it", "key", key, "removed", removed)
}

func (s *Store) wakeAdopter() {
	wait.Wake(s.work)
}

// seen returns the value that another writer gave a shared key. The caller holds mu.
func (s *Store) seen(key []byte) (value []byte, known bool) {
	if value, known = s.foreign[string(key)]; known {
		return value, true
	}
	doc, known := s.legacy[string(key)]
	return doc.value, known
}

// gone returns the keys that changes delete but that another writer has already deleted. The caller
// holds mu.
func (s *Store) gone(changes []storage.Change) (keys []string) {
	for _, c := range changes {
		if c.Value != nil {
			continue
		}
		if value, changed := s.foreign[string(c.Key)]; changed && value == nil {
			keys = append(keys, string(c.Key))
		}
	}
	return keys
}

// forgetOthers records that a key holds our value again. The caller holds mu.
func (s *Store) forgetOthers(key string) {
	delete(s.foreign, key)
	delete(s.legacy, key)
	delete(s.removals, key)
	delete(s.refused, key)
	delete(s.rejected, key)
}

// writtenOver records that an entry has overwritten outside writes, or will if it is staged. The
// caller holds mu.
func (s *Store) writtenOver(h head, changes []storage.Change) {
	for _, c := range changes {
		key := string(c.Key)
		doc, left := s.legacy[key]
		_, changed := s.foreign[key]
		if h.Staged != "" && (left && doc.revision > h.Since || changed && shared(c.Key)) {
			// Settling may leave the value in place, see settle.go. If it does not, the watch
			// reports that.
			continue
		}
		s.forgetOthers(key)
	}
}

// puttingBack returns the operation by which o restores a key, if any. It is built together with
// its entry, because the correct value may have changed since the repair was requested. If the key
// already has that value, needless is true.
func (o *op) puttingBack(keys keySpace, base *version) (ops []clientv3.Op, needless bool, err error) {
	if !o.putBack {
		return nil, false, nil
	}
	ours, err := base.tree.Get([]byte(o.repairs[0]))
	if err != nil || same(ours, o.found) {
		return nil, err == nil, err
	}
	return []clientv3.Op{write(keys.of(o.repairs[0]), ours)}, false, nil
}

// repair restores a key to the value that the entries gave it.
func (s *Store) repair(ctx context.Context, commit committing, key string, found []byte) error {
	o := newOp(storage.Request{})
	o.repairs, o.conditions = []string{key}, []clientv3.Cmp{holds(s.keys.of(key), found)}
	o.putBack, o.found = true, found
	if _, err := commit(ctx, o); err != nil {
		return fmt.Errorf("put back %q: %w", key, err)
	}
	return nil
}
