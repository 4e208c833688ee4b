package etcd

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
)

// Removals made while no node was running are found in etcd's history.

// removedSince is how many revisions before the newest entry the search for removals starts. The
// node that committed the entry may not have seen them yet.
const removedSince = 100

// findRemoved searches etcd's history for our documents that were removed individually and that no
// node has decided about. The digest shows whether they explain all differences.
func (s *Store) findRemoved(ctx context.Context, l *loaded) error {
	l.removed = map[string]removal{}
	if l.trial != trialOn || l.content.revision == 0 {
		return nil
	}
	from := l.content.revision
	if l.content.head.Removed > 0 {
		from = min(from, l.content.head.Removed)
	}
	gone, err := s.removalsSince(ctx, max(1, from-removedSince), l.revision)
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(gone)) {
		if _, there := l.written[key]; there || !shared([]byte(key)) || rangeOfKey([]byte(key)) != rangeState {
			continue
		}
		ours, err := s.madeByEntry(ctx, gone[key].revision)
		if err != nil {
			return err
		}
		if ours || gone[key].others > 0 {
			continue
		}
		value, err := s.before(ctx, key, gone[key].revision)
		if err != nil {
			return err
		}
		if value == nil {
			continue
		}
		r := removal{revision: gone[key].revision, seen: time.Now()}
		if deployment, ok := strings.CutPrefix(key, storage.DeploymentPrefix); ok && !isMapped(l.mappings, deployment) {
			prefix := mappingKey(deployment, "")
			for other, later := range gone {
				r.unmapped = r.unmapped || strings.HasPrefix(other, prefix) && later.revision > r.revision
			}
		}
		l.removed[key], l.before[key] = r, value
	}
	return nil
}

// madeByEntry reports whether a revision committed an entry, or was part of settling one.
func (s *Store) madeByEntry(ctx context.Context, revision int64) (bool, error) {
	request, cancel := s.attempt(ctx)
	defer cancel()
	resp, err := s.client.Get(request, s.keys.of(headKey), clientv3.WithRev(revision))
	if err != nil || len(resp.Kvs) == 0 {
		return false, err
	}
	h, err := decodeHead(resp.Kvs[0].Value)
	return resp.Kvs[0].ModRevision == revision || h.Staged != "", err
}

// lastRemoval is the newest transaction that removed a key, and the number of other keys that it
// removed.
type lastRemoval struct {
	revision int64
	others   int
}

// removalsSince returns the keys that were removed between two revisions.
func (s *Store) removalsSince(ctx context.Context, from, to int64) (map[string]lastRemoval, error) {
	removed := map[string]lastRemoval{}
	err := s.replay(ctx, s.keys.prefix, from, to, func(events []*clientv3.Event) error {
		for _, event := range events {
			removed[string(s.keys.strip(event.Kv.Key))] = lastRemoval{event.Kv.ModRevision, len(events) - 1}
		}
		return nil
	}, clientv3.WithPrefix(), clientv3.WithFilterPut())
	if err != nil || len(removed) == 0 {
		return removed, err
	}
	// An entry may have removed them after another writer did.
	return removed, s.replay(ctx, s.keys.of(headKey), from, to, func(events []*clientv3.Event) error {
		h, err := decodeHead(events[0].Kv.Value)
		for _, key := range h.Gone {
			if at := events[0].Kv.ModRevision; removed[key].revision < at {
				removed[key] = lastRemoval{revision: at}
			}
		}
		return err
	}, clientv3.WithFilterDelete())
}

// replay calls take with the events of each transaction between two revisions.
func (s *Store) replay(ctx context.Context, key string, from, to int64, take func([]*clientv3.Event) error, opts ...clientv3.OpOption) error {
	ctx, cancel := context.WithTimeout(requireLeader(ctx), s.cfg.RequestTimeout)
	defer cancel()
	// A progress response goes to all watches of a stream, also to one that began after the request and has yet
	// to get its events. So each replay has its own stream.
	watcher := clientv3.NewWatcher(s.client)
	defer func() { _ = watcher.Close() }() // it was only read
	watch := watcher.Watch(ctx, key, append(opts, clientv3.WithRev(from), clientv3.WithCreatedNotify())...)
	for {
		select {
		case resp, open := <-watch:
			if !open {
				return fmt.Errorf("find removed keys: %w", errors.Join(errWatchEnded, context.Cause(ctx)))
			}
			if err := resp.Err(); err != nil {
				return err
			}
			for events := resp.Events; len(events) > 0; {
				n := sameRevision(events)
				if err := take(events[:n]); err != nil {
					return err
				}
				events = events[n:]
			}
			if resp.IsProgressNotify() && resp.Header.Revision >= to {
				return nil
			}
		case <-time.After(retryMin):
		}
		// A progress response means that no events are left. etcd sends none while it is still
		// replaying its history, and no other event may come, so ask again.
		if err := watcher.RequestProgress(ctx); err != nil {
			return err
		}
	}
}
