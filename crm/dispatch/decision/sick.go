package decision

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Some facts belong to a deployment at a site, and outlive each unit there. So each record passes them on to its successor.

// markTroubles sets Trouble and StartedEmpty in sorted records. It returns the time until the clock changes either, or 0.
func (in *Input) markTroubles(units []model.UnitStatus, rollout *model.RolloutStatus) (again time.Duration) {
	hasStopped := rollout != nil && rollout.Phase == model.RolloutFailed
	for i := range units {
		u := &units[i]
		warnsFor := time.UnixMilli(u.EmptiedAt).Add(model.EmptyStartPeriod).Sub(in.Now)
		u.StartedEmpty = u.EmptiedAt != 0 && warnsFor > 0
		if u.StartedEmpty {
			again = Sooner(again, warnsFor)
		}
		if u.Phase == model.UnitRunning && !u.FailsCheck {
			if !in.awaitsProof(u) {
				u.Trouble = ""
			}
			continue
		}
		switch newest, left := plan.NewestWanted(plan.UnitsIn(units, u.Cluster)), in.timeToStart(u, hasStopped); {
		case newest == nil: // it keeps the mark for its successor
		case newest != u:
			u.Trouble = ""
		case u.Failing(), plan.IsRefused(*u), left < 0:
			u.Trouble = cmp.Or(u.LastError, u.Message, "its unit does not run")
		case u.FailsCheck && (!u.InWave || hasStopped):
			u.Trouble = "it fails its check"
		case u.Setback.At != 0 && u.ChangedFrom != 0 && u.Excuse == "": // it goes back to pods that still serve
			u.Trouble, again = "", Sooner(again, left)
		case u.Trouble == "":
			u.Trouble, again = in.formerTrouble(u), Sooner(again, left)
		}
	}
	return again
}

// awaitsProof reports whether a unit at a sick site has yet to pass a check. That it runs is no recovery.
func (in *Input) awaitsProof(u *model.UnitStatus) bool {
	ref := storage.RefOf(*u)
	return u.Excuse != "" && in.Stored.Deployment.Check() != nil && !in.Insight.Checks[ref].Okay && !in.Insight.Exams[ref].Okay
}

// timeToStart is negative if a unit is overdue, and 0 if it has no deadline of its own. No rollout waits for a site that
// joins, nor for a data grid that restarts.
func (in *Input) timeToStart(u *model.UnitStatus, rolloutHasFailed bool) time.Duration {
	d := &in.Stored.Deployment
	hasDeadline := d.Everywhere() || d.Rollout != nil || plan.ServedOnVolume(*u) || rolloutHasFailed
	isStarting := u.Phase != model.UnitRunning && u.Reason != model.ReasonObjectsAtStake
	if !hasDeadline || !isStarting || in.Outage(u.Cluster) != nil {
		return 0
	}
	deadline := cmp.Or(d.Rollout, &model.Rollout{}).ProgressDeadline.Or(in.Defaults.Deadline)
	return cmp.Or(deadline+in.Insight.Delays[u.Cluster].InPhase-in.Now.Sub(u.LastTransitionTime), -1)
}

// formerTrouble returns what the stored records say against a unit that does not run yet.
func (in *Input) formerTrouble(u *model.UnitStatus) string {
	if old, _ := storage.FindUnit(in.Stored.Units, storage.RefOf(*u)); plan.CouldServe(old) && u.Phase == model.UnitPending {
		return "the cluster has lost its unit"
	}
	return plan.TroubleOf(plan.UnitsIn(in.Stored.Units, u.Cluster))
}

// markExcuses records the excuses and setbacks in sorted units, and returns the exams that are due.
func (r rolled) markExcuses(units []model.UnitStatus) (exams []CheckCall) {
	for i, step := range r.Steps {
		c := &r.Clusters[i]
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			u.Excuse, u.ChangedFrom, u.Setback = step.Excuse, step.ChangedFrom, step.Setback
			if c.Serving == nil || u.ID != c.Serving.ID || step.Begins != 0 {
				continue
			}
			if c.Excuse != "" && !step.InWave {
				hasFailed := c.Serving.FailsCheck || c.Check.Failures > 0 || max(c.Exam.Failures, c.Exam.Misses) >= model.CheckFailures
				u.FailsCheck = hasFailed && c.ServingCheck != nil && !c.Exam.Okay
			}
			if step.Examines && c.MayBeExamined() {
				exams = append(exams, CheckCall{*u, *c.ServingCheck})
			}
		}
	}
	return exams
}

// inheritVolumes gives the new records what their predecessors knew about the claim that they take over.
func (in *Input) inheritVolumes(units []model.UnitStatus) {
	for i := range units {
		u := &units[i]
		if u.Volume == nil || u.UsesClaim() || u.Untried {
			continue
		}
		for _, old := range slices.Concat(plan.UnitsIn(in.Stored.Units, u.Cluster), plan.UnitsIn(in.Units, u.Cluster)) {
			if old.UsesClaim() && u.Volume.Covers(old.Volume) && old.SiteReplaced >= u.SiteReplaced {
				inherit(u, &old)
			}
		}
	}
}

func inherit(u, old *model.UnitStatus) {
	u.InheritsClaim, u.Claim, u.VolumeID, u.EmptiedAt = true, old.Claim, old.VolumeID, old.EmptiedAt
	u.SiteReplaced, u.WentBack, u.BackupFailure, u.Delivery = old.SiteReplaced, old.WentBack, old.BackupFailure, old.Delivery
	u.Losses = old.Losses
}

// firstTrial returns the writes that record how the first site has fared with an untried member.
func (g Group) firstTrial() (writes []Write) {
	for i := range g {
		passed, doubted := g[i].History.FirstTrial(g[i].Units)
		if passed != nil {
			w := g.guards()
			w[i].Revision = new(*passed)
			w[i].Revision.Untried = false
			return []Write{w}
		}
		for _, number := range doubted {
			w := g.guards()
			for j := range g {
				if r := g[j].History.Find(number); r != nil {
					w[j].Revision = new(*r)
					w[j].Revision.GoodSince, w[j].Revision.Untried = nil, false
				}
			}
			writes = append(writes, w)
		}
	}
	return writes
}
