package etcd

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

// maxBatch is the maximum number of commands in one transaction, if they fit.
const maxBatch = 64

// Backoff between attempts while etcd does not respond.
const (
	retryMin = 20 * time.Millisecond
	retryMax = 2 * time.Second
)

// backOff returns the pause after a failure, given the number of failures before it.
func backOff(failures int) time.Duration {
	return wait.Jitter(wait.Backoff(failures, retryMin, retryMax), 0.3)
}

// repeated returns the log level for a failure, so that a lasting problem is reported only once.
func repeated(failures int) slog.Level {
	if failures == 0 {
		return slog.LevelWarn
	}
	return slog.LevelDebug
}

// maxAttempt is the timeout for one request to etcd, unless Config.RequestTimeout is shorter. The
// next attempt goes to another member.
const maxAttempt = 5 * time.Second

// runCommitter commits queued ops, one transaction at a time, until the store closes. Ops in flight
// at that point have an unknown outcome.
func (s *Store) runCommitter(ctx context.Context) {
	defer close(s.committed)
	var first *op
	for {
		if first == nil {
			select {
			case first = <-s.queue:
			case <-ctx.Done():
				return
			}
		}
		var batch []*op
		if batch, first = s.collect(first); len(batch) > 0 {
			s.commitAll(ctx, batch)
		}
	}
}

// collect batches first with the ops queued behind it, without blocking. next is an op that needs
// its own transaction.
func (s *Store) collect(first *op) (batch []*op, next *op) {
	for o := first; ; {
		if o.alone() && len(batch) > 0 {
			return batch, o
		}
		if o.state.CompareAndSwap(opWaiting, opTaken) {
			batch = append(batch, o)
			if o.alone() || len(batch) == maxBatch {
				return batch, nil
			}
		}
		select {
		case o = <-s.queue:
		default:
			return batch, nil
		}
	}
}

// commitAll commits the ops in order, in as few transactions as possible. It returns when all ops
// have finished or their callers have stopped waiting.
func (s *Store) commitAll(ctx context.Context, ops []*op) {
	defer s.giveTurnBack(ctx)
	n, failures, conflicts := len(ops), 0, 0
	for {
		ops = slices.DeleteFunc(ops, func(o *op) bool { return o.finished || o.left.Load() })
		if len(ops) == 0 {
			return
		}
		if ctx.Err() != nil {
			giveUp(ops, context.Cause(ctx), closedError())
			return
		}
		n = max(1, min(n, len(ops)))
		s.awaitTurn(ctx)
		outcome, err := s.commitOnce(ctx, ops[:n])
		switch outcome {
		case committed:
			n, failures, conflicts = 2*n, 0, 0
		case overfull:
			n = (n + 1) / 2
		case overtaken:
			s.metrics.conflicts.Inc()
			conflicts++
			s.takeTurn(ctx, conflicts)
		case uncertain:
			s.metrics.retries.Inc()
			s.logger.Log(ctx, repeated(failures), "etcd did not confirm the commit; trying again", "err", err, "attempt", failures+1)
			wait.For(ctx, backOff(failures))
			failures++
		}
	}
}

// giveUp fails ops that will not be retried. Ops that were never sent get the error unsent.
func giveUp(ops []*op, cause, unsent error) {
	for _, o := range ops {
		if o.sent {
			o.finish(storage.Result{}, unknownOutcome(cause))
		} else {
			o.finish(storage.Result{}, unsent)
		}
	}
}

// outcome is the result of an attempt.
type outcome uint8

const (
	// committed: the ops were committed and answered.
	committed outcome = iota
	// answered: some of the ops were answered without a commit.
	answered
	// overfull: the batch is too large, but fewer ops may fit.
	overfull
	// overtaken: another entry was committed first, and the copy now shows it.
	overtaken
	// uncertain: the entry may have been committed, or may still be. Or it was not, and the cause
	// must clear before a retry.
	uncertain
	// behind: the watch has to catch up first.
	behind
)

// attempt returns the context for one request to etcd, with a timeout. A member without a leader
// fails at once, so that the next attempt can try another member.
func (s *Store) attempt(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(requireLeader(ctx), min(s.cfg.RequestTimeout, maxAttempt))
}
