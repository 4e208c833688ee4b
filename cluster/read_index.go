package cluster

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A read index is a log index such that a node which has applied it has applied every write
// acknowledged before the read began. Only the leader can provide one, and only after confirming
// that it is still the leader.
//
// It confirms that in a round: it notes its commit index, asks the voters for their term, and needs
// a majority (itself included) that is still in its own term. A later leader needs the vote of one
// of those voters in a later term, so it was elected after the round began and cannot have
// acknowledged a write before. The library's VerifyLeader is not used, because it counts responses
// from non-voters, and responses to heartbeats sent before the round began.
//
// A follower that asks for a read index sends its own term. That counts as such a response, because
// the follower read its term after its readers arrived.
//
// Readers that arrive during a round share the next one.

// readWaiter receives the index or an error. It must not block.
type readWaiter func(index uint64, err error)

// rounds runs one round at a time for any number of waiters.
type rounds struct {
	exec    func(ctx context.Context) (uint64, error)
	metrics *nodeMetrics
	kick    chan struct{}

	mu      sync.Mutex // guards waiters, closed
	waiters []readWaiter
	closed  bool
}

func newRounds(m *nodeMetrics, exec func(context.Context) (uint64, error)) *rounds {
	return &rounds{exec: exec, metrics: m, kick: make(chan struct{}, 1)}
}

// join adds a waiter to the next round to begin.
func (r *rounds) join(w readWaiter) {
	r.mu.Lock()
	closed := r.closed
	if !closed {
		r.waiters = append(r.waiters, w)
	}
	r.mu.Unlock()
	if closed {
		w(0, ErrClosed)
		return
	}
	r.metrics.readWaiters.Inc()
	wait.Wake(r.kick)
}

// run executes rounds until ctx ends.
func (r *rounds) run(ctx context.Context) {
	for {
		select {
		case <-r.kick:
		case <-ctx.Done():
			r.mu.Lock()
			r.closed = true
			r.mu.Unlock()
			r.finish(r.take(), 0, ErrClosed)
			return
		}
		if waiters := r.take(); len(waiters) > 0 {
			r.metrics.readRounds.Inc()
			index, err := r.exec(ctx)
			r.finish(waiters, index, err)
		}
	}
}

func (r *rounds) take() []readWaiter {
	r.mu.Lock()
	defer r.mu.Unlock()
	waiters := r.waiters
	r.waiters = nil
	return waiters
}

func (r *rounds) finish(waiters []readWaiter, index uint64, err error) {
	for _, w := range waiters {
		w(index, err)
	}
}

// readIndexes provides read indexes.
type readIndexes struct {
	node *Node
	// lead runs rounds as the leader; follow asks the leader for a read index.
	lead   *rounds
	follow *rounds

	// single is true while the latest configuration has this node as its only
	// voter. It is cleared before this node adds another.
	single atomic.Bool
}

func newReadIndexes(n *Node) *readIndexes {
	r := &readIndexes{node: n}
	r.lead = newRounds(n.metrics, r.leaderRound)
	r.follow = newRounds(n.metrics, r.followerRound)
	return r
}

var errNotEstablished = errors.New("this node is not the leader, or its term is not established yet")

// fast returns the commit index if this node is the only voter, and so needs no confirmation of its
// leadership.
func (r *readIndexes) fast() (uint64, bool) {
	if !r.single.Load() {
		return 0, false
	}
	index := r.node.raft.CommitIndex()
	// This node is still the leader after reading the index. No other node can have been elected
	// earlier without its vote.
	if r.node.established() == 0 || !r.single.Load() {
		return 0, false
	}
	return index, true
}

// leaderRound is one round on the leader.
func (r *readIndexes) leaderRound(ctx context.Context) (uint64, error) {
	n := r.node
	term := n.established()
	if term == 0 {
		return 0, errNotEstablished
	}
	index := n.raft.CommitIndex()
	if err := n.confirmTerm(ctx, term); err != nil {
		return 0, err
	}
	if n.established() != term {
		return 0, errNotEstablished
	}
	return index, nil
}

// confirmTerm returns nil once a majority of the voters has confirmed that it is still in term.
func (n *Node) confirmTerm(ctx context.Context, term uint64) error {
	ctx, cancel := context.WithTimeout(ctx, n.roundTimeout())
	defer cancel()
	voters := n.voters()
	missing, pending := quorum(len(voters)), 0
	payload := binary.BigEndian.AppendUint64(nil, term)
	replies := make(chan *call, len(voters))
	for _, id := range voters {
		if id == n.id.serverID {
			missing--
			continue
		}
		pending++
		c := n.client.start(id, trafficQuick, frameConfirm, payload, replies)
		defer c.fail(context.Canceled) // no effect if the call has finished
	}
	for ; missing > 0; pending-- {
		if pending < missing {
			return errors.New("no majority of voters confirms this node's leadership")
		}
		select {
		case c := <-replies:
			if c.err == nil && len(c.answer) == 16 && binary.BigEndian.Uint64(c.answer) == term {
				missing--
			}
		case <-ctx.Done():
			return fmt.Errorf("confirm leadership: %w", context.Cause(ctx))
		}
	}
	return nil
}

// serveConfirm returns this node's term to a leader.
func (n *Node) serveConfirm(_ context.Context, _ string, payload []byte, respond respond) {
	if len(payload) != 8 {
		respond(nil, remoteErrorf(remoteInvalid, "confirm takes a term"))
		return
	}
	b := binary.BigEndian.AppendUint64(nil, n.raft.CurrentTerm())
	respond(binary.BigEndian.AppendUint64(b, 0), nil)
}

// followerRound asks the leader for a read index, once for all waiters.
func (r *readIndexes) followerRound(ctx context.Context) (uint64, error) {
	n := r.node
	leader := n.leaderID()
	if leader == "" || leader == n.id.serverID {
		return 0, errors.New("no leader is known")
	}
	ctx, cancel := context.WithTimeout(ctx, n.roundTimeout())
	defer cancel()
	payload := binary.BigEndian.AppendUint64([]byte{0}, n.raft.CurrentTerm())
	answer, err := n.client.call(ctx, leader, trafficQuick, frameReadIndex, payload)
	if err != nil {
		return 0, fmt.Errorf("ask leader for read index: %w", err)
	}
	if len(answer) != 8 {
		return 0, errBadFrame
	}
	return binary.BigEndian.Uint64(answer), nil
}

// serveReadIndex serves a follower's request, which may include the follower's term. If that term
// is not confirmation enough, it joins one of this leader's rounds. It never forwards the request.
func (n *Node) serveReadIndex(_ context.Context, peer string, payload []byte, respond respond) {
	switch len(payload) {
	case 1:
	case 1 + 8:
		if index, ok := n.reads.confirmedByFollower(peer, binary.BigEndian.Uint64(payload[1:])); ok {
			n.metrics.readConfirmedByFollower.Inc()
			respond(binary.BigEndian.AppendUint64(nil, index), nil)
			return
		}
	default:
		respond(nil, remoteErrorf(remoteInvalid, "read index takes one byte, or nine"))
		return
	}
	n.reads.onLeader(func(index uint64, err error) {
		if err != nil {
			respond(nil, &remoteError{code: remoteNotLeader, leader: n.leaderID(), message: err.Error()})
			return
		}
		respond(binary.BigEndian.AppendUint64(nil, index), nil)
	})
}

// confirmedByFollower returns the commit index if the requesting peer and this node form a majority, and the
// peer was in term after its readers arrived. A round would prove no more, so with three voters the
// leader needs no calls at all.
func (r *readIndexes) confirmedByFollower(peer string, term uint64) (uint64, bool) {
	m := r.node.mark()
	if m.term == 0 || m.term != term {
		return 0, false
	}
	voters, both := 0, 0
	for _, s := range r.node.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage != raft.Voter {
			continue
		}
		voters++
		if id := string(s.ID); id == peer || id == r.node.id.serverID {
			both++
		}
	}
	return m.index, both > voters/2
}

// onLeader gives w a read index by the cheapest safe method.
func (r *readIndexes) onLeader(w readWaiter) {
	if index, ok := r.fast(); ok {
		r.node.metrics.readFast.Inc()
		w(index, nil)
		return
	}
	if r.node.established() == 0 {
		w(0, errNotEstablished)
		return
	}
	r.lead.join(w)
}

// roundTimeout limits one round. After that time an election is due anyway.
func (n *Node) roundTimeout() time.Duration {
	return max(n.cfg.ElectionTimeout, 200*time.Millisecond)
}
