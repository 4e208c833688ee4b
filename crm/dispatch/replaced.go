package dispatch

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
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

// judgeReplaced makes a proven revision good or rejected, if a release is about to replace it. waits means that the
// reconcile must end here, and that another one will follow.
func (r *run) judgeReplaced(ctx context.Context, in decision.Input) (waits bool, _ error) {
	result := r.checkReplaced(ctx, in)
	if result.pending > 0 {
		return true, nil
	}
	if result.revision == 0 || result.failure != nil && !in.History.MayReject(in.Stored.Revision) {
		return false, nil
	}
	judged := *in.Stored.Revision
	var events []model.Event
	judged.LiftsWindows, judged.Rejected = false, result.failure
	if result.failure == nil {
		judged.GoodSince, judged.Provisional = &in.Now, true
	} else {
		events = append(events, in.Warning("RevisionRejected", result.failure.Cluster, fmt.Sprintf("revision %d is rejected: %s", judged.Revision, result.failure.Cause)))
	}
	if err := r.recordRevision(ctx, in, &judged, events...); err != nil {
		return false, err
	}
	r.queue.Add(judged.DeploymentKey)
	return true, nil
}

// checkReplaced starts the last check if it is due, and returns its state. That is zero if no proven revision is replaced.
func (r *run) checkReplaced(ctx context.Context, in decision.Input) lastCheck {
	d, isDue := &in.Stored.Deployment, in.ReplacesProven()
	var calls []decision.CheckCall
	if isDue {
		calls = in.LastCalls()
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

// checkToTheEnd repeats a call for as long as it fails, but no more often than a wave would.
func (r *run) checkToTheEnd(ctx context.Context, call decision.CheckCall, result *lastCheck) {
	state := &unitCheck{began: call.Unit.LastTransitionTime}
	for !state.Okay && state.Unreached == "" && state.Failures < model.CheckFailures && wait.For(ctx, time.Until(state.due)) {
		r.check(ctx, call.Check, call.Unit, state)
	}
	r.mu.Lock()
	result.pending--
	if cluster := call.Unit.Cluster; state.Failures >= model.CheckFailures {
		result.failure = &model.Rejection{At: r.now(), Cluster: cluster, Cause: state.FailureText(cluster, call.Check.Method)}
	}
	r.mu.Unlock()
	r.queue.Add(call.Unit.DeploymentKey)
}
