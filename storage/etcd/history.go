package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// etcd keeps the previous values of keys until it is compacted. They show what another writer
// overwrote while none of our nodes was watching.

// findBefore searches the history for our documents that other writers overwrote. The digest shows
// whether all were found.
func (s *Store) findBefore(ctx context.Context, l *loaded) error {
	l.before = map[string][]byte{}
	for key, doc := range l.legacy {
		value, err := s.before(ctx, key, doc.revision)
		if errors.Is(err, rpctypes.ErrCompacted) {
			// A node that is reloading may still have it.
			value, err = s.current.Load().tree.Get([]byte(key))
		}
		if err != nil {
			return fmt.Errorf("look for %q as it was: %w", key, err)
		}
		if value != nil {
			l.before[key] = value
		}
	}
	return nil
}

// before returns our last document under a key before a revision, or nil.
func (s *Store) before(ctx context.Context, key string, revision int64) ([]byte, error) {
	for {
		request, cancel := s.attempt(ctx)
		resp, err := s.client.Get(request, s.keys.of(key), clientv3.WithRev(revision-1))
		cancel()
		if err != nil || len(resp.Kvs) == 0 {
			return nil, err
		}
		if kv := resp.Kvs[0]; !legacyDocument([]byte(key), kv.Value) {
			return kv.Value, nil
		}
		revision = resp.Kvs[0].ModRevision
	}
}

// Difference is a key that does not match the committed entries.
type Difference struct {
	Key string `json:"key"`
	// What is changed, added or removed.
	What string `json:"what"`
}

func (d Difference) String() string { return d.Key + " was " + d.What }

const (
	wasChanged = "changed"
	wasAdded   = "added"
	wasRemoved = "removed"
)

// differences returns the keys that changed after the newest entry, as far as etcd's history shows.
// complete is true if there are no others. Documents of legacy package managers do not count.
func (s *Store) differences(ctx context.Context, l *loaded) (list []Difference, complete bool, err error) {
	newest := l.content.revision
	if newest == 0 {
		return nil, false, nil
	}
	then, complete, err := s.keysSince(ctx, newest)
	if err != nil {
		return nil, false, err
	}
	settled := map[string][]byte{}
	for _, c := range l.version.unsettled {
		settled[string(c.Key)] = c.Value
	}
	for _, key := range slices.Sorted(maps.Keys(l.written)) {
		present, _ := l.content.tree.Get([]byte(key))
		_, legacy := l.legacy[key]
		expected, ours := settled[key]
		switch at := l.written[key]; {
		case at.last <= newest, legacy, ours && string(expected) == string(present):
		case at.made <= newest:
			list = append(list, Difference{key, wasChanged})
		default:
			// It may also have been deleted and recreated; either way, it is not ours.
			list = append(list, Difference{key, wasAdded})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(then)) {
		value, ours := settled[key]
		if _, there := l.written[key]; !there && (!ours || value != nil) {
			list = append(list, Difference{key, wasRemoved})
		}
	}
	return list, complete, nil
}

// keysSince returns the keys of the state as of a revision. If that revision is compacted, it uses
// the oldest one that etcd still has, and exact is false.
func (s *Store) keysSince(ctx context.Context, revision int64) (keys map[string]struct{}, exact bool, err error) {
	keys, err = s.keysAt(ctx, revision)
	if !errors.Is(err, rpctypes.ErrCompacted) {
		return keys, true, err
	}
	oldest, err := s.oldestRevision(ctx)
	if err != nil {
		return nil, false, err
	}
	keys, err = s.keysAt(ctx, oldest)
	return keys, false, err
}

func (s *Store) keysAt(ctx context.Context, revision int64) (map[string]struct{}, error) {
	keys := map[string]struct{}{}
	from, end := s.keys.prefix, clientv3.GetPrefixRangeEnd(s.keys.prefix)
	for {
		page, err := s.loadPage(ctx, from, end, revision, maxPage, clientv3.WithKeysOnly())
		if err != nil {
			return nil, err
		}
		for _, kv := range page.Kvs {
			if key := s.keys.strip(kv.Key); rangeOfKey(key) == rangeState {
				keys[string(key)] = struct{}{}
			}
		}
		if !page.More {
			return keys, nil
		}
		from = string(page.Kvs[len(page.Kvs)-1].Key) + "\x00"
	}
}

// oldestRevision returns the revision up to which etcd is compacted.
func (s *Store) oldestRevision(ctx context.Context) (int64, error) {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	for resp := range s.client.Watch(ctx, s.keys.of(headKey), clientv3.WithRev(1), clientv3.WithCreatedNotify()) {
		if resp.CompactRevision > 0 {
			return resp.CompactRevision, nil
		}
		if err := resp.Err(); err != nil {
			return 0, err
		}
	}
	return 0, fmt.Errorf("find etcd's oldest revision: %w", context.Cause(ctx))
}
