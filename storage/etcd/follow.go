package etcd

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

var errWatchEnded = errors.New("the watch ended")

// requireLeader makes members without a leader refuse the requests that use ctx.
func requireLeader(ctx context.Context) context.Context { return clientv3.WithRequireLeader(ctx) }

// runFollower keeps the copy in sync with etcd until the store closes.
func (s *Store) runFollower(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; failures++ {
		began := s.followed.Load()
		err := s.follow(ctx)
		if ctx.Err() != nil {
			return
		}
		if s.followed.Load() > began {
			failures = 0
		}
		s.trouble(err)
		s.logger.Log(ctx, repeated(failures), "the watch on etcd ended; restarting it", "err", err, "revision", s.followed.Load())
		if errors.Is(err, rpctypes.ErrCompacted) || errors.Is(err, errDiverged) {
			s.catchUpAnew(ctx)
		} else {
			s.stuck.Store(&err)
		}
		wait.For(ctx, backOff(failures))
	}
}

// catchUpAnew reloads the state, and retries until it succeeds.
func (s *Store) catchUpAnew(ctx context.Context) {
	for failures := 0; ctx.Err() == nil; failures++ {
		err := s.reload(ctx)
		if err == nil || ctx.Err() != nil {
			return
		}
		s.stuck.Store(&err)
		if failures == 0 {
			s.logger.Error("the state could not be loaded again; retrying", "err", err)
		}
		wait.For(ctx, backOff(failures+2))
	}
}

// errDiverged means that the next change cannot be applied to the copy.
var errDiverged = errors.New("the copy of the state does not match the next change")

// demandReload makes the follower reload the state.
func (s *Store) demandReload(why error) {
	select {
	case s.reloads <- why:
	default:
	}
}

// follow watches from the revision after the last one that was processed.
func (s *Store) follow(ctx context.Context) error {
	ctx, cancel := context.WithCancel(requireLeader(ctx))
	defer cancel()
	watch := s.client.Watch(ctx, s.keys.prefix, clientv3.WithPrefix(), clientv3.WithRev(s.followed.Load()+1),
		clientv3.WithProgressNotify(), clientv3.WithCreatedNotify())
	for {
		select {
		case resp, open := <-watch:
			if !open {
				return errWatchEnded
			}
			if err := s.take(resp); err != nil {
				return err
			}
		case why := <-s.reloads:
			return fmt.Errorf("%w: %w", errDiverged, why)
		}
	}
}

// take processes one watch response. All changes of a transaction arrive in one response, because
// the watch does not request fragments. After a reconnect, etcd's client resumes after the last
// whole transaction.
func (s *Store) take(resp clientv3.WatchResponse) error {
	if err := resp.Err(); err != nil {
		return err
	}
	s.heard()
	s.stuck.Store(nil)
	for events := resp.Events; len(events) > 0; {
		n := sameRevision(events)
		if err := s.absorb(events[:n]); err != nil {
			return err
		}
		s.followed.Store(events[0].Kv.ModRevision)
		events = events[n:]
	}
	if resp.IsProgressNotify() {
		s.followed.Store(max(s.followed.Load(), resp.Header.Revision))
	}
	return nil
}

// sameRevision counts the events that belong to the same transaction as the first.
func sameRevision(events []*clientv3.Event) int {
	n := 1
	for n < len(events) && events[n].Kv.ModRevision == events[0].Kv.ModRevision {
		n++
	}
	return n
}

// absorb processes the changes of one transaction.
func (s *Store) absorb(events []*clientv3.Event) error {
	var h *head
	var unstaged []string
	remapped := false
	changes := make([]storage.Change, 0, len(events))
	for _, event := range events {
		key := s.keys.strip(event.Kv.Key)
		deleted := event.Type == mvccpb.DELETE
		switch rangeOfKey(key) {
		case rangeHead:
			if deleted {
				return fmt.Errorf("%w: %w", errDiverged, errHeadGone)
			}
			decoded, err := decodeHead(event.Kv.Value)
			if err != nil {
				return err
			}
			h = &decoded
		case rangeRegister:
			s.register.note(string(key), event.Kv, deleted)
		case rangeStaged:
			if deleted {
				unstaged = append(unstaged, string(key))
			} else {
				s.staged[string(key)] = event.Kv.Value
			}
		case rangeMapping:
			s.noteMapping(string(key), event.Kv.Value, deleted, event.Kv.ModRevision)
			remapped = true
		case rangeTrial:
			s.noteTrial(string(event.Kv.Value))
			remapped = true
		case rangeState:
			c := storage.Change{Key: bytes.Clone(key)}
			if !deleted {
				c.Value = present(event.Kv.Value)
			}
			changes = append(changes, c)
		}
	}
	for _, key := range unstaged {
		delete(s.staged, key)
	}
	if h == nil {
		s.noteForeign(changes, events[0].Kv.ModRevision, len(events)-1)
		if remapped {
			s.wakeAdopter()
		}
		return nil
	}
	for _, key := range h.Gone {
		changes = append(changes, storage.Change{Key: []byte(key)})
	}
	if h.Staged != "" {
		var err error
		if changes, err = h.unstage(s.staged); err != nil {
			return fmt.Errorf("%w: %w", errDiverged, err)
		}
	}
	return s.advance(*h, events[0].Kv.ModRevision, changes)
}

// advance makes an entry from any node the current version.
func (s *Store) advance(h head, revision int64, changes []storage.Change) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	base := s.current.Load()
	switch {
	case revision <= base.revision:
		// The committer has already published it. It overwrites earlier outside writes.
		s.writtenOver(h, changes)
		return nil
	case h.Index == base.head.Index && h.Digest == base.head.Digest:
		s.republish(base, h, revision)
		return nil
	case h.Prev != base.head.Index || h.Index <= base.head.Index:
		return fmt.Errorf("%w: index %d, which follows %d, came after %d", errDiverged, h.Index, h.Prev, base.head.Index)
	}
	if s.speculative != nil {
		s.speculative = nil
		s.machine.Undo()
	}
	s.writtenOver(h, changes)
	next, changes, err := apply(base, h, revision, changes)
	if err != nil {
		return fmt.Errorf("%w: %w", errDiverged, err)
	}
	if h.Staged != "" {
		next.unsettled = changes
	}
	if err := s.machine.Absorb(changes); err != nil {
		return fmt.Errorf("%w: %w", errDiverged, err)
	}
	s.publish(next, changes)
	return nil
}

// publish makes next the current version and notifies watchers. The caller holds mu.
func (s *Store) publish(next *version, changes []storage.Change) {
	events := make([]storage.Event, 0, len(changes))
	before := s.current.Load().tree
	for _, c := range changes {
		if same(c.Old, c.Value) {
			continue // see putAgain
		}
		if storage.ReplacesState(c) {
			s.depose(errRestored)
		}
		if name, ok := bytes.CutPrefix(c.Key, []byte(storage.PackagePrefix)); ok && c.Value != nil {
			s.reconsider(string(name))
		}
		told, err := storage.EventsOf(next.head.Index, c, before, next.tree)
		if err != nil { // an in-memory tree never fails
			s.logger.Error("a change is not announced", "key", string(c.Key), "err", err)
		}
		events = append(events, told...)
		if bytes.Equal(c.Key, storage.AccessIndexKey) {
			events = append(events, storage.RightsChanged(next.head.Index))
		}
	}
	if term := s.leading.Load(); term != 0 && next.head.Term > term {
		s.depose(errDeposed)
	}
	s.current.Store(next)
	s.history.Append(next.head.Index, events)
	s.announce()
}

// announce wakes the goroutines that wait for a version. The caller holds mu.
func (s *Store) announce() {
	close(s.advanced)
	s.advanced = make(chan struct{})
}
