package etcd

import (
	"context"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Nodes that write at the same time overtake each other, and the race is not fair: the node closest
// to etcd's leader could always win, and a large entry could always lose. So a node that has been
// overtaken a few times creates a key, its turn. The other nodes then let it commit first. They
// wait briefly, or for as long as it keeps touching the key, which it does while it builds a large
// entry. This is a courtesy, not a lock: correctness does not depend on it.

const (
	// turnAfter is the number of consecutive conflicts after which a node asks for a turn.
	turnAfter = 3
	// turnWait is how long other nodes wait for the owner of a turn to commit or to touch the key.
	// The owner touches it three times in that period.
	turnWait = 600 * time.Millisecond
	// maxTurnWait is the longest that they wait for a slow owner.
	maxTurnWait = 10 * time.Second
	// maxTurn is how long an owner keeps touching the key: as long as a large entry may take.
	maxTurn = time.Minute
)

// turn is this node's place in the queue. Only the committer uses it.
type turn struct {
	taken bool
	// large is true if the entry of the last attempt was staged, which is slow.
	large bool
	// ignored is the revision of another node's turn that this node waited for in vain. awaited is
	// the revision that created the turn that it last waited for, and patience is the length of
	// each such wait.
	ignored, awaited int64
	patience         time.Duration
	// end stops the goroutine that touches the key, and touching waits for it.
	end      context.CancelFunc
	touching sync.WaitGroup
}

func (s *Store) turnKey() string { return s.keys.of(turnPrefix + s.cfg.Node.ID) }

// takeTurn asks the other nodes for the next turn after a few conflicts. It asks again after each
// further conflict, so that they know that the turn is still needed.
func (s *Store) takeTurn(ctx context.Context, conflicts int) {
	session, _ := s.sessionNow()
	if conflicts < turnAfter && !s.turn.large || session == nil {
		return
	}
	asking, cancel := s.attempt(ctx)
	defer cancel()
	lease := clientv3.WithLease(session.Lease())
	if _, err := s.client.Put(asking, s.turnKey(), "", lease); err != nil {
		s.logger.Debug("the request for a turn failed", "err", err)
		return
	}
	if s.turn.taken {
		return
	}
	s.metrics.turns.Inc()
	s.turn.taken = true
	ctx, s.turn.end = context.WithTimeout(ctx, maxTurn)
	if !s.turn.large {
		// Touching the key between attempts is enough. That way, other nodes stop waiting if an
		// attempt never finishes.
		return
	}
	s.turn.touching.Go(func() {
		for wait.For(ctx, turnWait/3) {
			// Touch the key only if it still exists, because a committed entry deletes it.
			_, _ = s.transact(ctx, request{
				conditions: []clientv3.Cmp{clientv3.Compare(clientv3.CreateRevision(s.turnKey()), ">", 0)},
				then:       []clientv3.Op{clientv3.OpPut(s.turnKey(), "", lease)},
			})
		}
	})
}

// endTurn records that this node's turn was deleted.
func (s *Store) endTurn() {
	if s.turn.taken {
		s.turn.taken = false
		s.turn.end()
		s.turn.touching.Wait()
	}
}

// giveTurnBack deletes this node's turn, unless an entry already has.
func (s *Store) giveTurnBack(ctx context.Context) {
	if !s.turn.taken {
		return
	}
	s.endTurn()
	ctx, cancel := s.attempt(ctx)
	defer cancel()
	if _, err := s.client.Delete(ctx, s.turnKey()); err != nil {
		s.logger.Debug("the turn was not given back", "err", err)
	}
}

// awaitTurn lets the owner of the oldest turn go first.
func (s *Store) awaitTurn(ctx context.Context) {
	timer := time.NewTimer(turnWait)
	defer timer.Stop()
	for seen := int64(0); ; {
		oldest, changed := s.register.turn()
		if oldest.key == "" || oldest.key == turnPrefix+s.cfg.Node.ID || oldest.touched == s.turn.ignored {
			return
		}
		if oldest.revision != s.turn.awaited {
			s.turn.awaited, s.turn.patience = oldest.revision, turnWait
		}
		if oldest.touched != seen {
			seen = oldest.touched
			timer.Reset(s.turn.patience)
		}
		select {
		case <-changed:
		case <-timer.C:
			// The owner may be dead or slow. Stop waiting, but wait longer next time if it touches
			// the key again. Otherwise a node that is far from etcd, or on a busy machine, would
			// never finish.
			s.turn.ignored, s.turn.patience = oldest.touched, min(2*s.turn.patience, maxTurnWait)
			return
		case <-ctx.Done():
			return
		}
	}
}
