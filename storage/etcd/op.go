package etcd

import (
	"context"
	"crypto/rand"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// op is a command on its way through the committer.
type op struct {
	// proposal always has a request id, which makes retries safe. In a repair, its command is nil.
	proposal storage.Proposal
	// candidacy, if not 0, starts a leader run and is the minimum for its term. The committer sets
	// term to the run's actual term.
	candidacy, term uint64
	// A repair also has operations on keys that another writer wrote. These operations and their
	// conditions go into the op's transaction, which it shares with no other op.
	extra      []clientv3.Op
	conditions []clientv3.Cmp
	// repairs are the keys, without the prefix. If putBack is true, there is only one key, and its
	// value found is replaced by the value from the entries.
	repairs []string
	putBack bool
	found   []byte
	// reviewed is written to head.Reviewed.
	reviewed int64
	// remap lists the mappings to correct. begins is true if the op starts the trial.
	remap  []string
	begins bool

	state atomic.Int32
	// left is true if the caller has stopped waiting.
	left atomic.Bool
	// Only the committer uses these. tried: an attempt was or may have been committed, and the copy
	// will show which. sent: an attempt may still be committed later. repeated: the client has sent
	// the same request before. finished: done is closed.
	tried, sent, repeated, finished bool
	// patience is the deadline for waiting while etcd is not listening: half of the caller's time.
	patience time.Time
	// result and err are set before done is closed.
	result storage.Result
	err    error
	done   chan struct{}
}

// States of an op. Its caller moves it from waiting to abandoned, the committer from
// waiting to taken.
const (
	opWaiting int32 = iota
	opTaken
	opAbandoned
)

func newOp(req storage.Request) *op {
	if req.ID == "" {
		req.ID = newRequestID()
	}
	return &op{proposal: storage.Proposal{Request: req, At: time.Now().UTC()}, done: make(chan struct{})}
}

func newRequestID() string { return rand.Text() }

// alone reports whether the op needs its own transaction.
func (o *op) alone() bool { return o.repairing() || o.restoring() }

// repairing reports whether the op handles an outside write.
func (o *op) repairing() bool {
	return len(o.repairs) > 0 || len(o.conditions) > 0 || o.reviewed > 0 || len(o.remap) > 0 || o.begins
}

// beginTrial makes the op start maintaining the mappings, unless that has already started.
func (o *op) beginTrial(keys keySpace) {
	o.begins = true
	o.extra = append(o.extra, clientv3.OpPut(keys.of(trialKey), trialOn))
}

// restoring reports whether the op replaces the state with a backup.
func (o *op) restoring() bool {
	_, restores := o.proposal.Command.(storage.CommitRestore)
	return restores
}

// try records an attempt whose outcome is unknown. If the op has a command, its result in that
// attempt is results[i].
func (o *op) try(results []storage.Result, i int) {
	if !o.tried && o.proposal.Command != nil {
		o.repeated = results[i].Duplicate
	}
	o.tried = true
	if o.candidacy > 0 {
		// The next attempt is for a new term, so it is not a duplicate.
		o.proposal.ID = newRequestID()
	}
}

func (o *op) finish(result storage.Result, err error) {
	// Our own retry must not be reported to the client as a duplicate.
	if o.tried && !o.repeated {
		result.Duplicate = false
	}
	o.result, o.err, o.finished = result, err, true
	close(o.done)
}

// Apply implements storage.Store.
func (s *Store) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if len(req.ID) > storage.MaxRequestID {
		return storage.Result{}, model.Errorf(model.CodeInvalid, "request id: at most %d bytes", storage.MaxRequestID)
	}
	// Nothing can keep an outdated node from starting, so no write is accepted while it runs.
	if err := s.register.require(storage.PreviousLevel); err != nil {
		return storage.Result{}, err
	}
	if err := storage.CheckLevel(req, s.AllUpgraded); err != nil {
		return storage.Result{}, err
	}
	ctx, cancel := s.bounded(ctx)
	defer cancel()
	span := s.tracer.StartChild(req.From.TraceParent, tracing.ChildSpan{Name: "commit"})
	result, err := s.submit(ctx, newOp(req))
	span.End(err)
	if err != nil {
		return storage.Result{}, err
	}
	return result, result.Err()
}

// AllUpgraded returns an error that names the running nodes of the previous release. A node that is down checks the
// format of the state itself when it starts.
func (s *Store) AllUpgraded() error { return s.register.require(storage.CurrentLevel) }

// bounded gives ctx a deadline if it has none.
func (s *Store) bounded(ctx context.Context) (context.Context, context.CancelFunc) {
	if _, ok := ctx.Deadline(); ok {
		return ctx, func() {}
	}
	return context.WithTimeout(ctx, s.cfg.RequestTimeout)
}

// submit queues the op and waits for it to finish.
func (s *Store) submit(ctx context.Context, o *op) (storage.Result, error) {
	if err := ctx.Err(); err != nil {
		return storage.Result{}, notProposed(err, "the request ended before it was proposed")
	}
	select {
	case <-s.ctx.Done():
		return storage.Result{}, closedError()
	default:
	}
	if deadline, ok := ctx.Deadline(); ok {
		o.patience = deadline.Add(-time.Until(deadline) / 2)
	}
	select {
	case s.queue <- o:
	case <-ctx.Done():
		return storage.Result{}, notProposed(context.Cause(ctx), "too many writes are waiting for etcd")
	case <-s.ctx.Done():
		return storage.Result{}, closedError()
	}
	select {
	case <-o.done:
		return o.result, o.err
	case <-ctx.Done():
	case <-s.committed:
		// The committer has stopped and will finish no more ops.
		select {
		case <-o.done:
			return o.result, o.err
		default:
			return storage.Result{}, closedError()
		}
	}
	if o.state.CompareAndSwap(opWaiting, opAbandoned) {
		return storage.Result{}, notProposed(context.Cause(ctx), "etcd did not answer in time, nothing was written: %s", s.contactReason())
	}
	select {
	case <-o.done:
		return o.result, o.err
	default:
		o.left.Store(true)
		return storage.Result{}, unknownOutcome(context.Cause(ctx))
	}
}
