package dispatch

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/copies"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// perform makes a call and hands its result to the next reconcile.
func (r *run) perform(ctx context.Context, c unitCall) {
	began, lagExplains := time.Now(), r.watchLag()
	client, known := r.deps.Fleet.Client(c.record.Cluster)
	cluster := crm.Reach(client)
	if !known || r.outdated(c) || !r.deps.Gate.Allow(c.record.Cluster) || c.from.Term != r.deps.Fence(c.record.Cluster, r.term) {
		r.release(c)
		return
	}
	if c.call == decision.CallDelete && c.successors != nil {
		r.aim(ctx, c)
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
	r.mu.Lock()
	wait, news := r.learn(c.cache, c.record, &o)
	if news {
		c.cache.result = &o
		wait = r.cfg.CoalesceDelay
	}
	r.mu.Unlock()
	r.queue.AddAfter(c.key, wait)
}

// outdated reports whether the desired state changed while a call was queued, which can take long
// if a cluster hangs. An outdated call is skipped. If the unit has been given a different change
// meanwhile, its phase is the same but its transition time differs.
func (r *run) outdated(c unitCall) bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return c.cache.phase != c.record.Phase || !c.cache.began.of(c.record.LastTransitionTime)
}

// release drops a call that was not made, and queues its deployment.
func (r *run) release(c unitCall) {
	r.mu.Lock()
	c.cache.busy, c.cache.due = false, time.Time{}
	r.mu.Unlock()
	r.queue.Add(c.key)
}

const (
	// maxComparing is how many units may be compared with their successors at once.
	maxComparing = 16
	// eagerComparisons is the number of comparisons of a unit after which the interval grows.
	eagerComparisons = 10
)

// compare waits for a free slot and then checks a leaving unit.
func (r *run) compare(ctx context.Context, c unitCall) {
	select {
	case r.comparing <- struct{}{}:
		defer func() { <-r.comparing }()
	case <-ctx.Done():
	}
	r.perform(ctx, c)
}

// aim finds out when the data grids copy, before a leaving unit is deleted. The time is unknown if
// the leader changed, if nothing had been written yet, or if the cluster could not be called at the
// chosen time. If the successors have lost objects meanwhile, the unit is not deleted yet.
func (r *run) aim(ctx context.Context, c unitCall) {
	copied, err := r.caller.carriedStill(ctx, c)
	if ctx.Err() != nil {
		return
	}
	now := time.Now()
	var wait time.Duration
	r.mu.Lock()
	if err == nil {
		c.cache.busy, c.cache.aimed = false, true
		c.cache.due = copies.EndAfterCopy(copied, now, r.cfg.CopyPeriod)
		wait = c.cache.due.Sub(now)
	} else {
		// Whatever the error is, it must not be mistaken for a response to the delete call.
		o := decision.Result{Call: c.call, Err: errors.New(crm.Printable(err.Error()))}
		var news bool
		if wait, news = r.learn(c.cache, c.record, &o); news {
			c.cache.result, wait = &o, r.cfg.CoalesceDelay
		}
	}
	r.mu.Unlock()
	r.queue.AddAfter(c.key, max(0, wait))
}

// learn processes the result of a call for a record and returns the time until the next call is
// due. news reports whether the result must be recorded. The caller holds mu.
func (r *run) learn(t *unitCache, record model.UnitStatus, o *decision.Result) (wait time.Duration, news bool) {
	now := time.Now()
	t.busy = false
	r.inspectAfterLook(t, record, o)
	wait = r.watchedWait(t, record.Cluster, o, r.delay(t, record, o, now))
	if t.phase != record.Phase || o.Call == decision.CallChange && !t.began.of(record.LastTransitionTime) {
		wait = 0 // the desired state changed during the call, so the old delay does not apply
	}
	t.due = now.Add(wait)
	if o.Err != nil {
		// Unless the deletion has started, the chosen moment has passed, and the successors may have
		// lost objects since.
		t.aimed = t.aimed && crm.ClassOf(o.Err) == crm.ClassPending
		o.Attempt, o.RetryAt = record.Attempts+1, r.now().Add(wait)
		failed := failureKind(o)
		o.Repeated, t.failed = failed == t.failed, failed
	} else {
		t.failed = ""
	}
	if !o.Copied.IsZero() {
		t.copied = o.Copied
	}
	if o.Carried && !t.copied.IsZero() {
		t.ends, t.aimed = copies.EndAfterCopy(t.copied, now, r.cfg.CopyPeriod), true
	}
	if o.Differs {
		o.Differs = t.corrected != record.Content() // only once: the CRM may just represent the same content differently
		t.corrected = record.Content()
	}
	o.ReplacesMessage = now.Sub(t.told) >= doubled(textMin, textMax, t.retold) || o.Whole && o.Reason != model.ReasonModuleFailed && t.retold < promptRemedies
	next, gone := decision.ApplyResult(record, *o, r.now())
	t.listen(record, next, *o, now)
	return wait, gone || o.NoVolume != "" || !decision.SameUnit(record, next)
}

// textMin and textMax bound the delay before a cluster's new message about a stuck unit is
// recorded. The delay doubles, so a message with a counter or a clock in it is rarely written.
const (
	textMin = time.Minute
	textMax = time.Hour
)

// promptRemedies is how often a message with a remedy replaces another one without that delay.
const promptRemedies = 5

// listen tracks a cluster's message about a unit, and when it was recorded.
func (t *unitCache) listen(record, next model.UnitStatus, o decision.Result, now time.Time) {
	if o.Call == decision.CallStatus && o.Err == nil {
		t.heard = ""
		if decision.HasMessage(o) {
			t.heard = o.Message
		}
	}
	if next.Phase != record.Phase || next.Message == record.Message {
		return
	}
	t.told = now
	if record.Message != "" {
		t.retold++
	}
}

// failureKind classifies a failure. A failure is recorded again only if its kind changes.
func failureKind(o *decision.Result) string {
	var call *crm.CallError
	if errors.As(o.Err, &call) {
		return fmt.Sprintf("%s %s %d", o.Call, call.Class, call.Status)
	}
	return o.Call
}
