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
	cluster := crm.Reach(client)
	if !known || r.outdated(c) || !r.deps.Gate.Allow(c.record.Cluster) || c.from.Term != r.deps.Fence(c.record.Cluster, r.term) {
		r.release(c, schedule.Withdrawn{})
		return
	}
	if c.call == decision.CallDelete && c.successors != nil {
		r.timeDeletion(ctx, c)
		return
	}
	c.replaceGrid = c.replaceGrid && (unitphase.LosesNothing(c.record) || r.isSpare(ctx, c))
	r.caller.heedReplacement(ctx, &c)
	span := r.caller.trace(&c)
	// gofail: var callBefore struct{}
	o := r.caller.revokeIfLate(ctx, cluster, c)
	if o.Err == nil && !o.Revoked {
		o = r.caller.findRunning(ctx, cluster, c)
	}
	if o.Err == nil && !o.Revoked && o.Found == nil && o.Seen == nil {
		o = makeCall(ctx, cluster, c)
	}
	o.SiteReplaced = c.siteReplaced
	if o.Err == nil && !o.Revoked && c.successors != nil {
		var err error
		if o.Carried, o.Copied, err = r.caller.carry(ctx, c); err != nil {
			o.Doubt = crm.Printable(err.Error())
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
	r.deps.Heard(c.record.Cluster, began, c.from.Term, !decision.OnlyReads(c.call), o.Err)
	r.caller.logFailure(ctx, c, o)
	r.finish(c, o)
}

// outdated reports whether the desired state changed while a call was queued, which can take long
// if a cluster hangs. An outdated call is skipped. If the unit has been given a different change
// meanwhile, its phase is the same but its transition time differs.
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

// maxComparing is how many units may be compared with their successors at once.
const maxComparing = 16

// compare waits for a free slot and then checks a leaving unit.
func (r *run) compare(ctx context.Context, c unitCall) {
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	case <-ctx.Done():
	}
	r.perform(ctx, c)
}

// timeDeletion finds out when the data grids copy, before a leaving unit is deleted. The time is unknown if
// the leader changed, if nothing had been written yet, or if the cluster could not be called at the
// chosen time. If the successors have lost objects meanwhile, the unit is not deleted yet.
func (r *run) timeDeletion(ctx context.Context, c unitCall) {
	copied, err := r.caller.carriedStill(ctx, c)
	switch {
	case ctx.Err() != nil:
	case err != nil:
		// Whatever the error is, it must not be mistaken for a response to the delete call.
		r.finish(c, decision.Result{Call: c.call, Err: errors.New(crm.Printable(err.Error()))})
	default:
		r.mu.Lock()
		defer r.mu.Unlock()
		now := r.advance(c.cache, schedule.DeletionTimed{CopiedAt: copied})
		r.queue.AddAfter(c.key, c.cache.schedule.Due().Sub(now)) // an earlier reconcile could make the pacer delay this one
	}
}

// finish takes the result of a call. It queues the deployment to record that result, or else for the next call.
func (r *run) finish(c unitCall, o decision.Result) {
	t, record := c.cache, &c.record
	of := r.capabilitiesOf(record.Cluster)
	answer := schedule.Answered{
		Record: record, Result: &o, IsGridUnseen: of.Platform && !of.InPlace && record.Stateful, Interval: r.pollInterval(record.Cluster),
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	answer.IsOutdated = t.schedule.Phase() != record.Phase || o.Call == decision.CallChange && !t.began.of(record.LastTransitionTime)
	answer.VerdictAge = t.verdictAge(record.Modules, time.Now())
	now := r.advance(t, answer)
	if o.Call == decision.CallStatus && o.Err == nil {
		r.inspector.Saw(record, &o.Verdict)
	}
	wait := t.schedule.Due().Sub(now)
	if t.hasNews(record, &o, now, r.now()) {
		t.result, wait = &o, r.cfg.CoalesceDelay
	}
	r.queue.AddAfter(c.key, wait)
}
