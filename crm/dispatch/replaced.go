package dispatch

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A revision that waits for windows may become good when the next release replaces it. Its check may have passed
// days ago, so the release waits until that has been repeated.

// lastCheck is that repetition. It is guarded by run.mu.
type lastCheck struct {
	revision uint64
	// pending counts the clusters that have yet to answer. One that no call reaches says nothing about the revision.
	pending int
	failure *model.Rejection
}

// replacesProven reports whether the newest revision is proven, and a release is about to replace it. A user who
// applies an earlier version again has not released anything.
func (in input) replacesProven() bool {
	d, newest, p := &in.stored.deployment, in.stored.revision, &in.desired.Plan
	isProven := d.RolloutStatus != nil && d.RolloutStatus.Proven && d.RolloutStatus.Revision == d.Revision
	if !isProven || newest == nil || newest.GoodSince != nil || newest.Rejected != nil {
		return false
	}
	isRelease := !in.desired.Deleting && !in.desired.Unplanned && d.PinnedTo() == 0
	isKnown := func(r model.Revision) bool { return r.IsPlannedAs(p.Template, p.ClassSpec) }
	isPaused := d.Rollout != nil && d.Rollout.Paused
	if !isRelease || isPaused || slices.ContainsFunc(in.history, isKnown) || in.doubts.holdsAll() {
		return false
	}
	// Otherwise only the planning has changed.
	return changedSince(in.stored, model.Revision{PackageResourceVersion: in.stored.pkg.ResourceVersion}) != ""
}

// judgeReplaced makes a proven revision good or rejected, if a release is about to replace it. waits means that the
// reconcile must end here, and that another one will follow.
func (r *run) judgeReplaced(ctx context.Context, in input) (waits bool, _ error) {
	result := r.checkReplaced(ctx, in)
	if result.pending > 0 {
		return true, nil
	}
	if result.revision == 0 || result.failure != nil && !in.history.MayReject(in.stored.revision) {
		return false, nil
	}
	judged := *in.stored.revision
	var events []model.Event
	judged.LiftsWindows, judged.Rejected = false, result.failure
	if result.failure == nil {
		judged.GoodSince, judged.Provisional = &in.now, true
	} else {
		events = append(events, in.warning("RevisionRejected", result.failure.Cluster, fmt.Sprintf("revision %d is rejected: %s", judged.Revision, result.failure.Cause)))
	}
	if err := r.recordRevision(ctx, in, &judged, events...); err != nil {
		return false, err
	}
	r.queue.Add(judged.DeploymentKey)
	return true, nil
}

// checkReplaced starts the last check if it is due, and returns its state. That is zero if no proven revision is replaced.
func (r *run) checkReplaced(ctx context.Context, in input) lastCheck {
	d, isDue := &in.stored.deployment, in.replacesProven()
	var calls []checkCall
	if isDue {
		calls = in.lastCalls()
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	k := r.cacheOf(d.Key)
	if !isDue {
		k.lastCheck = nil
		return lastCheck{}
	}
	if k.lastCheck == nil || k.lastCheck.revision != d.Revision {
		result := &lastCheck{revision: d.Revision, pending: len(calls)}
		for _, call := range calls {
			r.wg.Go(func() { r.checkToTheEnd(ctx, call, result) })
		}
		k.lastCheck = result
	}
	return *k.lastCheck
}

// lastCalls returns calls to some of the units that the newest revision has changed.
func (in input) lastCalls() (calls []checkCall) {
	newest := in.stored.revision
	check := rollout.CheckOf(newest, &in.stored.deployment)
	for _, u := range in.units {
		answers := u.Phase == model.UnitRunning && u.Fullness() == "" && in.site(u.Cluster).Link == rollout.Online
		if check != nil && u.Revision == newest.Revision && answers && len(calls) < rollout.MostRechecks {
			calls = append(calls, checkCall{u, *check})
		}
	}
	return calls
}

// checkToTheEnd repeats a call for as long as it fails, but no more often than a wave would.
func (r *run) checkToTheEnd(ctx context.Context, call checkCall, result *lastCheck) {
	state := &unitCheck{began: call.unit.LastTransitionTime}
	for !state.Okay && state.Unreached == "" && state.Failures < model.CheckFailures && wait.For(ctx, time.Until(state.due)) {
		r.check(ctx, call.check, call.unit, state)
	}
	r.mu.Lock()
	result.pending--
	if cluster := call.unit.Cluster; state.Failures >= model.CheckFailures {
		result.failure = &model.Rejection{At: r.now(), Cluster: cluster, Cause: state.FailureText(cluster, call.check.Method)}
	}
	r.mu.Unlock()
	r.queue.Add(call.unit.DeploymentKey)
}
