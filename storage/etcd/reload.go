package etcd

import (
	"context"
	"errors"
	"fmt"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/storage"
)

// When a node has to reload the state, it usually finds a successor of its copy. But the keys may
// have been deleted, a backup of etcd may have been restored, or another state may have been
// written. A copy never turns into a different state under its readers:
//
//   - No state, or the state of another control plane: the node keeps its copy, for
//     stale reads and for a backup. It is not ready and writes nothing until its state
//     is back. After a restart, it uses whatever etcd holds.
//   - An older state of the same control plane: the node stops with a fault, because
//     watchers would see indexes go backwards. After a restart, it uses the older state.

var (
	errHeadGone     = errors.New("the state was removed from etcd")
	errOtherCluster = errors.New("etcd holds the state of another cluster")
	errOlder        = errors.New("etcd holds an older state than this node has seen; the node must be restarted")
)

// reload replaces the copy with the state in etcd. Watchers that missed changes are told to read
// again.
func (s *Store) reload(ctx context.Context) error {
	if err := s.peek(ctx); err != nil {
		return err
	}
	l, err := s.load(ctx)
	if err != nil {
		return err
	}
	id, err := l.version.tree.Get(storage.ClusterIDKey)
	if err != nil {
		return err
	}
	if err := s.continues(l.version.head, l.version.revision, string(id)); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	before := s.current.Load().head
	s.speculative = nil
	if err := s.machine.Load(l.version.tree); err != nil {
		return fmt.Errorf("load the machine: %w", errors.Join(err, s.machine.Load(s.current.Load().tree)))
	}
	s.install(l)
	if before.Index != l.version.head.Index {
		s.history.Reset(l.version.head.Index)
	}
	s.announce()
	s.metrics.reloads.Inc()
	s.logger.Info("the state was loaded again", "index", l.version.head.Index, "keys", l.version.tree.Len())
	return nil
}

// peek checks whether a load is worthwhile.
func (s *Store) peek(ctx context.Context) error {
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	resp, err := s.client.Txn(ctx).Then(clientv3.OpGet(s.keys.of(headKey)), clientv3.OpGet(s.keys.of(string(storage.ClusterIDKey)))).Commit()
	if err != nil {
		return fmt.Errorf("look for the state: %w", err)
	}
	s.heard()
	var h head
	var revision int64
	var id string
	if kvs := resp.Responses[0].GetResponseRange().Kvs; len(kvs) > 0 {
		revision = kvs[0].ModRevision
		if h, err = decodeHead(kvs[0].Value); err != nil {
			return err
		}
	}
	if kvs := resp.Responses[1].GetResponseRange().Kvs; len(kvs) > 0 {
		id = string(kvs[0].Value)
	}
	return s.continues(h, revision, id)
}

// continues checks that a head found in etcd, with its cluster id, can be a successor of the copy.
func (s *Store) continues(h head, revision int64, id string) error {
	v := s.current.Load()
	own, err := v.tree.Get(storage.ClusterIDKey)
	switch {
	case err != nil:
		return err
	case v.revision == 0:
		return nil
	case revision == 0:
		return s.lose(errHeadGone)
	case own != nil && string(own) != id:
		return s.lose(errOtherCluster)
	case h.Index < v.head.Index, h.Index == v.head.Index && h.Digest != v.head.Digest:
		return s.stop(fmt.Errorf("%w: it is at index %d there, and %d here", errOlder, h.Index, v.head.Index))
	}
	return nil
}

// install makes the loaded state current. The caller holds mu, or no other goroutine is running.
func (s *Store) install(l *loaded) {
	s.current.Store(l.version)
	s.legacy, s.foreign, s.removals = l.legacy, map[string][]byte{}, map[string]removal{}
	for key, r := range l.removed {
		s.foreign[key], s.removals[key] = nil, r
	}
	s.mappings, s.trial = l.mappings, l.trial
	s.staged = l.staged
	s.register.replace(l.register)
	s.followed.Store(l.revision)
	s.lost.Store(nil)
	s.stuck.Store(nil)
}

// lose records that the state is no longer in etcd, ends leadership, and returns why.
func (s *Store) lose(why error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if before := s.lost.Swap(&why); before == nil || !errors.Is(*before, why) {
		s.logger.Error("the state is not in etcd any more; this node keeps its copy, for stale reads and for a backup, and writes nothing", "why", why)
	}
	s.depose(why)
	return why
}

// stop records that this node cannot continue.
func (s *Store) stop(why error) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.fault == nil {
		s.fault = why
		close(s.faulted)
		s.logger.Error("the node cannot go on", "why", why)
	}
	s.lost.Store(&why)
	s.depose(why)
	return why
}

// Done is closed when the store cannot continue; Err returns the reason.
func (s *Store) Done() <-chan struct{} { return s.faulted }

// Err returns the reason why the store cannot continue, or nil.
func (s *Store) Err() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.fault
}
