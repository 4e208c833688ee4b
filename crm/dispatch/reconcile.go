package dispatch

import (
	"context"
	"log/slog"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/model"
)

// reconcile handles one deployment, or one group of deployments that are released together. It records the calls that
// it intends to make and the results of earlier calls, and then starts the calls that are due. It does not wait for
// them: each result queues the key again. So a hung cluster delays neither the worker nor the records of other
// clusters.
//
// again is the time until the next reconcile if nothing happens earlier; 0 means that only an event triggers one.
func (r *run) reconcile(ctx context.Context, key string) (again time.Duration, err error) {
	if left := r.pacer.pauseLeft(key, r.isChanging(r.deploymentsOf(key))); left > 0 {
		return left, nil
	}
	r.metrics.reconciles.Inc()
	members, err := r.loadMembers(ctx, key)
	if err != nil || len(members) == 0 {
		return 0, err
	}
	defer r.repeatMissedWake(members, r.wantingWakes.Load())
	if r.providers.beginsVersions(members[0].Format) {
		r.requestResync()
	}
	for _, s := range members {
		if waits, err := r.searches.seek(ctx, s); waits || err != nil {
			return 0, err // the search queues the deployment again when it ends
		}
	}
	pending := make([]decision.Pending, len(members))
	for i := range members {
		pending[i] = r.takePending(members[i].Deployment.Key)
	}
	if len(members) > 1 {
		decision.RevokeTogether(members, pending)
	}
	g, err := r.readWithFormat(ctx, members, pending)
	if err != nil {
		return 0, err
	}
	if writes := g.PreliminaryWrites(); len(writes) > 0 {
		for i := 0; err == nil && i < len(writes); i++ {
			err = r.records.record(ctx, writes[i])
		}
		return atOnce, err
	}
	if waits, err := r.evaluateReplaced(ctx, g); waits || err != nil {
		return 0, err
	}
	if !r.reservations.reserve(g) {
		for i := range g {
			r.planner.forget(g[i].Stored.Deployment.Key)
		}
		return afterRefusal, nil
	}
	decisions := g.Decide()
	// If recording fails, the results are kept for the next reconcile.
	if err := r.records.recordDecisions(ctx, g, decisions); err != nil {
		return 0, err
	}
	for i := range g {
		member := g[i].Stored.Deployment.Key
		r.reservations.recorded(member, max(g[i].Stored.Index, r.records.lastIndex(member)))
		r.wakeNeighbours(&g[i].Stored, &decisions[i])
	}
	return r.carryOut(ctx, key, g, decisions, pending)
}

// atOnce is a requeue delay so short that the next reconcile follows immediately. A delay of 0 would mean no requeue.
const atOnce = time.Millisecond

// readWithFormat calls readInputs, and then migrates the stored state to a newer format if the decision about any
// member needs that.
func (r *run) readWithFormat(ctx context.Context, members []decision.Stored, pending []decision.Pending) (decision.Group, error) {
	g, err := r.readInputs(ctx, members, pending)
	if err != nil || !slices.ContainsFunc(g, func(in decision.Input) bool { return in.NeedsFormat }) {
		return g, err
	}
	return g, r.records.raiseFormat(ctx)
}

// carryOut starts the calls, backups and rollbacks that the decisions ask for. The decisions must already be recorded.
func (r *run) carryOut(ctx context.Context, key string, g decision.Group, decisions []decision.Decision, pending []decision.Pending) (again time.Duration, _ error) {
	if decisions[0].RemoveDeployment {
		r.forget(key)
		r.deps.Logger.Info("deployment removed", "deployment", key, "request_id", g[0].Stored.Deployment.MadeBy().ID)
		return 0, nil
	}
	r.pacer.pace(key, g, decisions)
	for i, d := range decisions {
		member := g[i].Stored.Deployment.Key
		r.recorded(member, d)
		r.providers.publish(&g[i], &d)
		r.settle(member, pending[i], d.Desired)
		r.backups.start(ctx, member, &d)
		r.fullVolumeBackups.start(ctx, member, d.Units)
	}
	if !slices.ContainsFunc(decisions, func(d decision.Decision) bool { return d.RollbackTo == nil }) {
		return 0, r.records.returnTo(ctx, g, decisions) // the change itself triggers another reconcile
	}
	for i := range decisions {
		again = decision.Sooner(again, r.startWork(ctx, g[i], decisions[i]))
	}
	return again, nil
}

// startWork starts the calls for one deployment, and returns the time until the next ones.
func (r *run) startWork(ctx context.Context, in decision.Input, d decision.Decision) (again time.Duration) {
	key := in.Stored.Deployment.Key
	in.Desired = d.Desired
	again = decision.Sooner(d.RequeueAfter, r.dispatch(ctx, &in, &d))
	again = decision.Sooner(again, r.checks.start(ctx, &in.Stored.Deployment, &d))
	again = decision.Sooner(again, r.preChecks.startPreChecks(ctx, &in.Stored.Deployment, &d))
	again = decision.Sooner(again, r.spotChecks.spotCheck(ctx, &in.Stored.Deployment, &d))
	r.fetches.start(ctx, key, d.ModuleFetches)
	r.preparations.note(key, &d)
	again = decision.Sooner(again, r.replications.start(ctx, in, d))
	if d.BeginsRollback(in) {
		r.queue.Add(key) // the rollback itself is the next step
	}
	return decision.Sooner(again, r.noteWants(key, in.Desired, d))
}

// backoff counts a failed read or write of the store, and returns the delay before the retry. It also drops the cached
// plan, because a rejected write means that the plan's inputs are out of date. The deployment is retried earlier if a
// cluster is added or removed, which may unblock it.
func (r *run) backoff(key string) (delay time.Duration, failures int) {
	deployments := r.deploymentsOf(key)
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, deployment := range deployments {
		k := r.cacheOf(deployment)
		k.failures++
		failures, r.wanting[deployment] = max(failures, k.failures), true
		r.planner.forget(deployment)
	}
	return r.timing.RetryDelay(max(1, failures), moment()), failures
}

// usualFailures is how many conflicts in a row are tolerated without a warning. It is normal for a
// deployment to change between the read and the write of a reconcile.
const usualFailures = 3

// logReconcileFailure logs a failed reconcile.
func (r *run) logReconcileFailure(ctx context.Context, key string, again time.Duration, failures int, err error) {
	r.metrics.errors.Inc()
	level := slog.LevelWarn
	switch model.CodeOf(err) {
	case model.CodeConflict, model.CodeFailedPrecondition, model.CodeNotFound:
		if failures <= usualFailures {
			level = slog.LevelDebug
		}
	}
	r.deps.Logger.Log(ctx, level, "reconcile failed, will retry", "deployment", key, "after", again, "failures", failures, "err", err)
}
