package dispatch

import (
	"context"
	"errors"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/unitphase"
)

// perform makes a call and hands its result to the next reconcile.
func (r *run) perform(ctx context.Context, c unitCall) {
	began, lagExplains := time.Now(), r.watchLag()
	client, known := r.deps.Fleet.Client(c.record.Cluster)
	cluster := crm.AccessOf(client)
	if !known || r.outdated(c) || !r.deps.Gate.Allow(c.record.Cluster) || c.from.Term != r.deps.Fence(c.record.Cluster, r.term) {
		r.release(c, schedule.CallWithdrawn{})
		return
	}
	if c.call == decision.CallDelete && c.successors != nil {
		r.timeDeletion(ctx, c)
		return
	}
	c.replaceGrid = c.replaceGrid && (unitphase.LosesNothing(c.record) || r.isFullyReplicated(ctx, c))
	r.caller.applySiteReplacement(ctx, &c)
	span := r.caller.trace(&c)
	// gofail: var callBefore struct{}
	o := r.caller.revokeIfLate(ctx, cluster, c)
	if o.Err == nil && !o.Revoked {
		o = r.caller.findRunning(ctx, cluster, c)
	}
	if o.Err == nil && !o.Revoked && o.FoundUnit == nil && o.Observation == nil {
		o = makeCall(ctx, cluster, c)
	}
	o.SiteReplaced = c.siteReplaced
	if o.Err == nil && !o.Revoked && c.successors != nil {
		var err error
		if o.ObjectsCopied, o.CopiedAt, err = r.caller.compareWithSuccessors(ctx, c); err != nil {
			o.ComparisonError = crm.Printable(err.Error())
		}
	}
	span.End(o.Err)
	if ctx.Err() != nil {
		return // the run is over, and its state is dropped
	}
	// gofail: var callAfter struct{}
	if o.Err == nil || !lagExplains() {
		r.caller.report(c, o)
	}
	r.deps.OnCallResult(c.record.Cluster, began, c.from.Term, !decision.OnlyReads(c.call), o.Err)
	r.caller.logFailure(ctx, c, o)
	r.finish(c, o)
}

// outdated reports whether a unit's desired state changed while its call was queued, so that the call must be skipped.
// A call can stay queued for long if a cluster hangs. Besides the phase, outdated compares the transition time, because
// a unit keeps its phase if one pending change replaces another.
func (r *run) outdated(c unitCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return c.cache.schedule.Phase() != c.record.Phase || !c.cache.began.of(c.record.LastTransitionTime)
}

// release drops a call that was not made, and queues its deployment.
func (r *run) release(c unitCall, why schedule.Event) {
	r.mu.Lock()
	r.advance(c.cache, why)
	r.mu.Unlock()
	r.queue.Add(c.key)
}

// maxComparing is how many units may have their objects compared at once with those of their successors, the units that
// take over in other clusters.
const maxComparing = 16

// compare waits for a free comparison slot, and then makes the call for a unit whose objects are moving to its
// successors in other clusters.
func (r *run) compare(ctx context.Context, c unitCall) {
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	case <-ctx.Done():
	}
	r.perform(ctx, c)
}

// timeDeletion schedules the deletion of a unit whose objects move to other clusters. Data grids copy new objects to
// each other periodically, and the unit's data grid should stop right after such a copy, so timeDeletion observes one
// copy to learn the timing. It is called if no time has been chosen: the leader changed, no object had been written
// yet, or the cluster could not be called at the time chosen earlier. If the successors have lost objects meanwhile,
// the unit is not deleted yet.
func (r *run) timeDeletion(ctx context.Context, c unitCall) {
	copied, err := r.caller.confirmObjectsCopied(ctx, c)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		// Pass on only the error's text, so that it cannot be mistaken for a response to the delete call.
		r.finish(c, decision.Result{Call: c.call, Err: errors.New(crm.Printable(err.Error()))})
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		now := r.advance(c.cache, schedule.DeletionScheduled{CopiedAt: copied})
		r.queue.AddAfter(c.key, c.cache.schedule.Due().Sub(now)) // an earlier reconcile could make the pacer delay this one
	}
}

// finish handles the result of a call. If the result changes the record, finish queues the deployment to store it.
// Otherwise it queues the deployment for the time of the next call.
func (r *run) finish(c unitCall, o decision.Result) {
	t, record := c.cache, &c.record
	of := r.capabilitiesOf(record.Cluster)
	answer := schedule.CallEnded{
		Record: record, Result: &o, CannotSeeGridStop: of.Platform && !of.InPlace && record.Stateful, PollInterval: r.pollInterval(record.Cluster),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	answer.IsOutdated = t.schedule.Phase() != record.Phase || o.Call == decision.CallChange && !t.began.of(record.LastTransitionTime)
	answer.ModuleStatusAge = t.verdictAge(record.Modules, time.Now())
	now := r.advance(t, answer)
	if o.Call == decision.CallStatus && o.Err == nil {
		r.inspector.Observe(record, &o.Verdict)
	}
	wait := t.schedule.Due().Sub(now)
	if t.changesRecord(record, &o, now, r.now()) {
		t.result, wait = &o, r.cfg.CoalesceDelay
	}
	r.queue.AddAfter(c.key, wait)
}
