package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// ReplacesProvenRevision reports whether a new release is about to replace a proven revision. A revision is proven if
// it has passed in some clusters, and waits only for the maintenance windows of the others. Applying an earlier version
// again does not count as a release.
func (g Group) ReplacesProvenRevision() bool {
	oldest := g.OldestMember()
	if oldest.Stored.Revision == nil || g.any(Input.keepsProven) {
		return false
	}
	isKnown := func(r model.Revision) bool {
		return !g.any(func(in Input) bool {
			own := in.History.Find(r.Revision)
			return own == nil || !own.IsPlannedAs(in.Desired.Plan.Template, in.Desired.Plan.ClassSpec)
		})
	}
	// A release needs an edit of the deployment or its package. If nobody has edited either, a plan that differs from
	// the stored revisions only means that the planner now gives another result.
	isEdited := func(in Input) bool {
		return in.Stored.Revision == nil || changedSince(in.Stored, model.Revision{PackageResourceVersion: in.Stored.Package.ResourceVersion}) != ""
	}
	return !slices.ContainsFunc(oldest.History, isKnown) && g.any(isEdited)
}

// keepsProven reports whether a member's newest revision is not proven, or may not be replaced by a release now.
func (in Input) keepsProven() bool {
	d, newest := &in.Stored.Deployment, in.Stored.Revision
	isProven := d.RolloutStatus != nil && d.RolloutStatus.Proven && d.RolloutStatus.Revision == d.Revision
	if newest != nil && (!isProven || newest.GoodSince != nil || newest.Rejected != nil) {
		return true
	}
	isRelease := !in.Desired.Deleting && !in.Desired.Unplanned && d.PinnedTo() == 0
	isPaused := d.Rollout != nil && d.Rollout.Paused
	return !isRelease || isPaused || in.VerificationLimits.blocksAll()
}

// FinalCheckCalls returns the calls of the rollout's check method to make before a proven revision is replaced. They
// cover the check of every deployment in g, in at most rollout.MaxRechecks of the clusters that the revision has
// changed.
func (g Group) FinalCheckCalls() (calls []CheckCall) {
	var clusters []string
	for _, in := range g {
		for _, u := range in.Units {
			isChanged := u.Revision == in.Stored.Deployment.Revision && in.answers(u) && u.Excuse == ""
			if isChanged && len(clusters) < rollout.MaxRechecks && !slices.Contains(clusters, u.Cluster) {
				clusters = append(clusters, u.Cluster)
			}
		}
	}
	for _, in := range g {
		check := rollout.CheckOf(cmp.Or(in.Stored.Revision, &model.Revision{}), &in.Stored.Deployment)
		for _, cluster := range clusters {
			running := slices.DeleteFunc(slices.Clone(plan.UnitsIn(in.Units, cluster)), func(u model.UnitStatus) bool { return !in.answers(u) })
			if check != nil && len(running) > 0 {
				newest := slices.MaxFunc(running, func(a, b model.UnitStatus) int { return cmp.Compare(a.Revision, b.Revision) })
				calls = append(calls, CheckCall{newest, *check})
			}
		}
	}
	return calls
}

func (in Input) answers(u model.UnitStatus) bool {
	return u.Phase == model.UnitRunning && u.Fullness() == "" && in.Site(u.Cluster).Link == rollout.Online
}

// AcceptOrRejectRevision returns the write that marks the newest revision as provisionally good, so that a rollback can
// return to it although it has not run in all clusters. If failure is not nil, because the revision's final check has
// failed, the write marks it as rejected instead.
func (g Group) AcceptOrRejectRevision(failure *model.Rejection) Write {
	w := g.guards()
	for i, in := range g {
		if in.Stored.Revision == nil {
			continue
		}
		judged := *in.Stored.Revision
		judged.LiftsWindows, judged.Rejected, w[i].Revision = false, failure, &judged
		if failure == nil {
			judged.GoodSince, judged.Provisional, judged.Untried = &in.Now, true, in.History.IsUntried(&judged, in.Units)
		} else {
			w[i].Events = []model.Event{in.Warning("RevisionRejected", failure.Cluster, fmt.Sprintf("revision %d is rejected: %s", judged.Revision, failure.Cause))}
			w[i].Events[0].Group = in.Stored.Deployment.Group()
		}
	}
	return w
}
