package cluster

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// Backoff between attempts to find a leader that accepts a command. A change of leader cuts it
	// short.
	retryMin = 5 * time.Millisecond
	retryMax = 250 * time.Millisecond
)

// stamper provides the timestamps of proposals. On one node they never decrease, even if the wall
// clock does.
type stamper struct {
	mu   sync.Mutex // guards last
	last time.Time
}

func (s *stamper) now() time.Time {
	now := time.Now().UTC().Round(0)
	s.mu.Lock()
	defer s.mu.Unlock()
	if now.Before(s.last) {
		now = s.last
	}
	s.last = now
	return now
}

// encode stamps and encodes a request, once: every retry sends the same bytes,
// and the request id in them makes the command apply at most once.
func (n *Node) encode(req storage.Request) ([]byte, error) {
	if req.Command == nil || len(req.ID) > storage.MaxRequestID {
		return nil, model.Errorf(model.CodeInvalid, "a request needs a command and an id of at most %d bytes", storage.MaxRequestID)
	}
	proposal := storage.Proposal{Request: req, At: n.stamp.now()}
	if req.ID == "" {
		proposal.ID = randomID()
		// No other command can be sent with this id, so there is no need for a hash.
		proposal.Fingerprint = 1
	}
	data, err := fsm.EncodeProposal(proposal)
	if err != nil {
		return nil, fmt.Errorf("encode proposal: %w", err)
	}
	if len(data) > n.cfg.MaxEntryBytes {
		return nil, model.Errorf(model.CodeTooLarge, "the change has %d bytes, the limit is %d", len(data), n.cfg.MaxEntryBytes)
	}
	return data, nil
}

// Apply implements storage.Store.
func (n *Node) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if !n.serving.Load() {
		return storage.Result{}, unavailable(ErrClosed, "this node is not running")
	}
	if ctx.Err() != nil {
		return storage.Result{}, unavailable(context.Cause(ctx), "the request ended before it was proposed; nothing was changed")
	}
	data, err := n.encode(req)
	if err != nil {
		return storage.Result{}, err
	}
	if err := storage.CheckLevel(req, n.AllUpgraded); err != nil {
		return storage.Result{}, err
	}
	// Thousands of writers wait here at once, so derive a context only if the caller's has no
	// deadline.
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, n.cfg.DefaultTimeout)
		defer cancel()
	}
	propose := n.propose
	if _, ok := req.Command.(storage.CommitRestore); ok {
		propose = n.applyRestore
	}
	result, err := propose(ctx, data)
	if err != nil {
		return storage.Result{}, err
	}
	if err := n.fsm.WaitApplied(ctx, result.Index); err != nil {
		n.metrics.unknownOutcomes.Inc()
		return result, &model.Error{Code: model.CodeUnknownOutcome, Err: err,
			Message: fmt.Sprintf("the change was decided at index %d but this node has not applied it in time", result.Index)}
	}
	return result, result.Err()
}

// propose retries until a leader has decided on the command, ctx is done or the node closes. A
// retry is safe after any failure, because data contains the request id.
func (n *Node) propose(ctx context.Context, data []byte) (storage.Result, error) {
	return n.proposeBy(ctx, data, n.attempt)
}

// attemptFunc proposes once. hint is the leader according to the last node that refused.
type attemptFunc func(ctx context.Context, data []byte, hint string) (storage.Result, error)

func (n *Node) proposeBy(ctx context.Context, data []byte, attempt attemptFunc) (storage.Result, error) {
	proposed, hint := false, ""
	for retries := 0; ; retries++ {
		changed := n.changed.wait()
		result, err := attempt(ctx, data, hint)
		if err == nil {
			return result, nil
		}
		var failed *attemptError
		if !errors.As(err, &failed) {
			return storage.Result{}, n.refused(proposed, err)
		}
		proposed = proposed || failed.proposed
		hint = failed.hint
		if ctx.Err() != nil || n.ctx.Err() != nil {
			return storage.Result{}, n.giveUp(proposed, err)
		}
		n.metrics.retries.Inc()
		timer := time.NewTimer(wait.Jitter(wait.Backoff(retries, retryMin, retryMax), 0.5))
		select {
		case <-changed:
		case <-timer.C:
		case <-ctx.Done():
			timer.Stop()
			return storage.Result{}, n.giveUp(proposed, err)
		case <-n.ctx.Done():
			timer.Stop()
			return storage.Result{}, n.giveUp(proposed, err)
		}
		timer.Stop()
	}
}

// refused returns the error for a refusal that no retry can change, such as too large or malformed.
// The refusal proves nothing about an earlier attempt that may have reached a log.
func (n *Node) refused(proposed bool, err error) error {
	if proposed {
		return n.giveUp(true, err)
	}
	return err
}

// giveUp returns the error after the last attempt. Its code is unknown_outcome if and only if some
// attempt may have reached a log.
func (n *Node) giveUp(proposed bool, last error) error {
	if proposed {
		n.metrics.unknownOutcomes.Inc()
		return &model.Error{Code: model.CodeUnknownOutcome, Err: last,
			Message: "the change was proposed but it is not known whether it was committed; sending it again with the same request id is safe"}
	}
	if errors.Is(context.Cause(n.ctx), ErrClosed) {
		return unavailable(last, "this node is shutting down; nothing was changed")
	}
	if errors.Is(last, errBusy) {
		return unavailable(last, "too many writes are waiting; nothing was changed")
	}
	return unavailable(last, "there is no leader; nothing was changed")
}

// attempt proposes once, locally or at the leader. A hint from the last node that refused overrides
// this node's own idea of the leader.
func (n *Node) attempt(ctx context.Context, data []byte, hint string) (storage.Result, error) {
	if n.raft.State() == raft.Leader {
		if err := n.admissible(data); err != nil {
			return storage.Result{}, err
		}
		return n.tryLocal(ctx, data)
	}
	return n.tryLeader(ctx, framePropose, data, hint)
}

// tryLeader proposes once at the leader, if that is another node.
func (n *Node) tryLeader(ctx context.Context, kind frameType, data []byte, hint string) (storage.Result, error) {
	leader := hint
	if leader == "" || leader == n.id.serverID {
		leader = n.leaderID()
	}
	if leader == "" || leader == n.id.serverID {
		return storage.Result{}, notProposed(errors.New("no leader is known"))
	}
	result, err := n.tryForward(ctx, leader, kind, data)
	if failed, ok := errors.AsType[*attemptError](err); ok && failed.hint == leader {
		// A leader whose disk hangs refuses and names itself, also after another node was elected.
		failed.hint = ""
	}
	return result, err
}

// leaderID is the server id of the leader as this node knows it, or "".
func (n *Node) leaderID() string {
	_, id := n.raft.LeaderWithID()
	return string(id)
}

type outcome struct {
	result storage.Result
	err    error
}

// tryLocal proposes on this node and waits for the outcome. The caller has checked that data is a
// proposal and fits into an entry.
func (n *Node) tryLocal(ctx context.Context, data []byte) (storage.Result, error) {
	done := make(chan outcome, 1)
	pr := &proposal{data: data, key: fsm.PeekKey(data), done: func(r storage.Result, err error) { done <- outcome{r, err} }}
	if err := n.proposer.propose(ctx, pr, true); err != nil {
		return storage.Result{}, err
	}
	select {
	case o := <-done:
		return o.result, o.err
	case <-ctx.Done():
		return storage.Result{}, maybeProposed(context.Cause(ctx))
	case <-n.ctx.Done():
		return storage.Result{}, maybeProposed(context.Cause(n.ctx))
	}
}

// admissible returns an error if this leader must not accept the command now.
func (n *Node) admissible(data []byte) error {
	if err := n.writable(); err != nil {
		return err
	}
	return n.checkKind(data)
}

// bounded gives ctx the default deadline if it has none, and cancels it when the node closes.
func (n *Node) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); !ok {
		var cancelTimeout context.CancelFunc
		ctx, cancelTimeout = context.WithTimeout(ctx, n.cfg.DefaultTimeout)
		out, cancel := n.untilClosed(ctx)
		return out, func() { cancel(); cancelTimeout() }
	}
	return n.untilClosed(ctx)
}

func (n *Node) untilClosed(ctx context.Context) (context.Context, context.CancelFunc) {
	out, cancel := context.WithCancelCause(ctx)
	stop := context.AfterFunc(n.ctx, func() { cancel(context.Cause(n.ctx)) })
	return out, func() { stop(); cancel(nil) }
}
