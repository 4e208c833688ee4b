package decision

import (
	"slices"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// ReplacesProven reports whether the newest revision is proven, and a release is about to replace it. A user who
// applies an earlier version again has not released anything.
func (in Input) ReplacesProven() bool {
	d, newest, p := &in.Stored.Deployment, in.Stored.Revision, &in.Desired.Plan
	isProven := d.RolloutStatus != nil && d.RolloutStatus.Proven && d.RolloutStatus.Revision == d.Revision
	if !isProven || newest == nil || newest.GoodSince != nil || newest.Rejected != nil {
		return false
	}
	isRelease := !in.Desired.Deleting && !in.Desired.Unplanned && d.PinnedTo() == 0
	isKnown := func(r model.Revision) bool { return r.IsPlannedAs(p.Template, p.ClassSpec) }
	isPaused := d.Rollout != nil && d.Rollout.Paused
	if !isRelease || isPaused || slices.ContainsFunc(in.History, isKnown) || in.Doubts.holdsAll() {
		return false
	}
	// Otherwise only the planning has changed.
	return changedSince(in.Stored, model.Revision{PackageResourceVersion: in.Stored.Package.ResourceVersion}) != ""
}

// LastCalls returns calls to some of the units that the newest revision has changed.
func (in Input) LastCalls() (calls []CheckCall) {
	newest := in.Stored.Revision
	check := rollout.CheckOf(newest, &in.Stored.Deployment)
	for _, u := range in.Units {
		answers := u.Phase == model.UnitRunning && u.Fullness() == "" && in.Site(u.Cluster).Link == rollout.Online
		if check != nil && u.Revision == newest.Revision && answers && len(calls) < rollout.MostRechecks {
			calls = append(calls, CheckCall{u, *check})
		}
	}
	return calls
}
