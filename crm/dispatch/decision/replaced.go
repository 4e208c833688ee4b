package decision

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// ReplacesProven reports whether the newest revision is proven, and a release is about to replace it. A user who
// applies an earlier version again has not released anything.
func (g Group) ReplacesProven() bool {
	oldest := g.Oldest()
	if oldest.Stored.Revision == nil || g.any(Input.keepsProven) {
		return false
	}
	isKnown := func(r model.Revision) bool {
		return !g.any(func(in Input) bool {
			own := in.History.Find(r.Revision)
			return own == nil || !own.IsPlannedAs(in.Desired.Plan.Template, in.Desired.Plan.ClassSpec)
		})
	}
	// Otherwise only the planning has changed.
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
	return !isRelease || isPaused || in.Doubts.holdsAll()
}

// LastCalls returns the calls of all members' checks, in some of the clusters that the newest revision has changed.
func (g Group) LastCalls() (calls []CheckCall) {
	var clusters []string
	for _, in := range g {
		for _, u := range in.Units {
			isChanged := u.Revision == in.Stored.Deployment.Revision && in.answers(u) && u.Excuse == ""
			if isChanged && len(clusters) < rollout.MostRechecks && !slices.Contains(clusters, u.Cluster) {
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

// Judge returns the write that makes the proven revision good, or rejects it if its last check has failed.
func (g Group) Judge(failure *model.Rejection) Write {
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
