package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A revision is called proven if it has passed in some clusters, and waits only for the maintenance windows of the
// others. When the next release replaces it, it may become a good revision, one that a rollback can return to. Its
// check may have passed days ago, so the release waits until the check has been repeated.

// lastCheck is the state of the final check of a proven revision that a release is about to replace. It is guarded by
// checks.mu.
type lastCheck struct {
	revision uint64
	// pending counts the check calls that have not finished yet. A call that does not reach its method counts neither
	// for nor against the revision.
	pending int
	failure *model.Rejection
}

// evaluateReplaced records a proven revision as good or as rejected, according to its final check, if a release is
// about to replace it. waits means that the reconcile must end here, and that another one will follow.
func (r *run) evaluateReplaced(ctx context.Context, g decision.Group) (waits bool, _ error) {
	oldest, result := g.OldestMember(), r.checks.checkReplaced(ctx, g)
	if result.pending > 0 {
		return true, nil
	}
	if result.revision == 0 || result.failure != nil && !oldest.History.MayReject(oldest.Stored.Revision) {
		return false, nil
	}
	if err := r.records.record(ctx, g.AcceptOrRejectRevision(result.failure)); err != nil {
		return false, err
	}
	r.queue.Add(oldest.Stored.Deployment.Key)
	return true, nil
}

// checkReplaced starts the final check of a proven revision if that check is due, and returns its state. It returns the
// zero value if no proven revision is being replaced.
func (x *checks) checkReplaced(ctx context.Context, g decision.Group) lastCheck {
	d, isDue := &g.OldestMember().Stored.Deployment, g.ReplacesProvenRevision()
	var calls []decision.CheckCall
	if isDue {
		calls = g.FinalCheckCalls()
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	if !isDue {
		delete(x.last, d.Key)
		return lastCheck{}
	}
	if x.last[d.Key] == nil || x.last[d.Key].revision != d.Revision {
		result := &lastCheck{revision: d.Revision, pending: len(calls)}
		for _, call := range calls {
			x.wg.Go(func() { x.checkToTheEnd(ctx, call, result) })
		}
		x.last[d.Key] = result
	}
	return *x.last[d.Key]
}

// checkToTheEnd calls a check until it succeeds, cannot reach the method, or has failed model.CheckFailures times, as
// during a rollout. It adds the outcome to result.
func (x *checks) checkToTheEnd(ctx context.Context, call decision.CheckCall, result *lastCheck) {
	state := &unitCheck{began: call.Unit.LastTransitionTime}
	for !state.Okay && state.UnreachedReason == "" && state.Failures < model.CheckFailures && wait.For(ctx, time.Until(state.due)) {
		x.check(ctx, call.Check, call.Unit, state)
	}
	x.mu.Lock()
	result.pending--
	if state.Failures >= model.CheckFailures {
		cluster := call.Unit.Cluster
		result.failure = &model.Rejection{At: x.now(), Cluster: cluster, Cause: state.FailureText(cluster, call.Check.Method)}
	}
	x.mu.Unlock()
	x.queue.Add(call.Unit.DeploymentKey)
}
