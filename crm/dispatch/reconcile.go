package dispatch

import (
	"context"
	"log/slog"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// reconcile checks one deployment, records the intent and the latest results, and then starts the
// calls that are due. It does not wait for them: each result queues the deployment again. So a
// hung cluster delays neither the worker nor the records of other clusters.
//
// again is the time until the next reconcile if nothing happens earlier; 0 means that only an event
// triggers one.
func (r *run) reconcile(ctx context.Context, key string) (again time.Duration, err error) {
	if left := r.pacer.pauseLeft(key, r.isChanging(key)); left > 0 {
		return left, nil
	}
	r.metrics.reconciles.Inc()
	s, exists, err := r.records.load(ctx, key)
	if err != nil {
		return 0, err
	}
	if !exists {
		r.forget(key)
		return 0, nil
	}
	if waits, err := r.searches.seek(ctx, s); waits || err != nil {
		return 0, err // the search queues the deployment again when it ends
	}
	pending := r.takePending(key)
	in, err := r.readInput(ctx, s, pending)
	if err != nil {
		return 0, err
	}
	if in.NeedsFormat {
		raised, err := r.records.raiseFormat(ctx)
		if raised {
			s.Format = storage.ContentFormat
			in, err = r.readInput(ctx, s, pending)
		}
		if err != nil {
			return 0, err
		}
	}
	if waits, err := r.judgeReplaced(ctx, in); waits || err != nil {
		return 0, err
	}
	d := decision.Decide(in)
	in.Desired = d.Desired
	// If recording fails, the results are kept for the next reconcile.
	if err := r.records.recordDecision(ctx, in, d); err != nil {
		return 0, err
	}
	if d.Forget {
		r.forget(key)
		r.deps.Logger.Info("deployment removed", "deployment", key, "request_id", s.Deployment.MadeBy().ID)
		return 0, nil
	}
	r.recorded(key, d)
	r.pacer.pace(in, d)
	r.settle(key, pending, in.Desired)
	r.backups.start(ctx, key, d.Observed.Revision, d.Backups)
	r.rescues.start(ctx, key, d.Units)
	if d.ReturnTo != nil {
		if err := r.records.returnTo(ctx, in.Stored, *d.ReturnTo); err != nil {
			return 0, err
		}
		return 0, nil // the change itself triggers another reconcile
	}
	again = decision.Sooner(d.Again, r.dispatch(ctx, &in, &d))
	again = decision.Sooner(again, r.checks.start(ctx, &in.Stored.Deployment, &d))
	again = decision.Sooner(again, r.fetches.start(ctx, key, d.Fetches))
	again = decision.Sooner(again, r.replications.start(ctx, in, d))
	if in.NeedsFormat {
		again = decision.Sooner(again, formatRetry)
	}
	if d.RecordsReturn(in) {
		r.queue.Add(key) // the rollback itself is the next step
	}
	return decision.Sooner(again, r.noteWants(key, in.Desired, d)), nil
}

// backoff returns the delay before a failed read or write is retried. Whatever the reason for a
// rejection, the deployment is also planned again, because the plan's inputs are out of date.
// Adding or removing a cluster may unblock it.
func (r *run) backoff(key string) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(key)
	k.failures++
	r.planner.forget(key)
	r.wanting[key] = true
	return r.timing.RetryDelay(k.failures, moment())
}

// usualFailures is how many conflicts in a row are tolerated without a warning. It is normal for a
// deployment to change between the read and the write of a reconcile.
const usualFailures = 3

// logReconcileFailure logs a failed reconcile.
func (r *run) logReconcileFailure(ctx context.Context, key string, again time.Duration, err error) {
	r.metrics.errors.Inc()
	r.mu.Lock()
	failures := r.cacheOf(key).failures
	r.mu.Unlock()
	level := slog.LevelWarn
	switch model.CodeOf(err) {
	case model.CodeConflict, model.CodeFailedPrecondition, model.CodeNotFound:
		if failures <= usualFailures {
			level = slog.LevelDebug
		}
	}
	r.deps.Logger.Log(ctx, level, "reconcile failed, will retry", "deployment", key, "after", again, "failures", failures, "err", err)
}
