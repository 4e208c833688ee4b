package decision

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Some facts describe a deployment at a site, and must outlive each single unit there. So each unit record passes them
// on to the record that replaces it.

// markTroubles sets two fields in the sorted unit records. Trouble says why the deployment does not work at a site, and
// StartedEmpty means that the unit's volume has recently lost its files. markTroubles returns the time until one of the
// fields would change without any event, or 0 for never.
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

// awaitsProof applies to a site that was already failing before its change. It reports whether the unit there still has
// to pass the rollout's check. The site does not count as recovered just because the unit is running.
func (in *Input) awaitsProof(u *model.UnitStatus) bool {
	ref := storage.RefOf(*u)
	return u.Excuse != "" && in.Stored.Deployment.Check() != nil && !in.LeaderState.Checks[ref].Okay && !in.LeaderState.PreChecks[ref].Okay
}

// timeToStart returns how much time a starting unit has left before it counts as failing. The result is negative if the
// unit is overdue, and 0 if it has no deadline of its own. Units need their own deadline because no rollout waits for a
// newly joined site, or for a data grid that restarts.
func (in *Input) timeToStart(u *model.UnitStatus, rolloutHasFailed bool) time.Duration {
	d := &in.Stored.Deployment
	hasDeadline := d.Everywhere() || d.Rollout != nil || plan.ServedOnVolume(*u) || rolloutHasFailed
	isStarting := u.Phase != model.UnitRunning && u.Reason != model.ReasonObjectsAtStake
	if !hasDeadline || !isStarting || in.Outage(u.Cluster) != nil {
		return 0
	}
	deadline := cmp.Or(d.Rollout, &model.Rollout{}).ProgressDeadline.Or(in.Defaults.Deadline)
	return cmp.Or(deadline+in.LeaderState.QueueDelays[u.Cluster].InPhase-in.Now.Sub(u.LastTransitionTime), -1)
}

// formerTrouble returns the problem that the stored records show at the site of a unit that is not running yet, or "".
func (in *Input) formerTrouble(u *model.UnitStatus) string {
	if old, _ := storage.FindUnit(in.Stored.Units, storage.RefOf(*u)); plan.CouldServe(old) && u.Phase == model.UnitPending {
		return "the cluster has lost its unit"
	}
	return plan.TroubleOf(plan.UnitsIn(in.Stored.Units, u.Cluster))
}

// markExcuses copies the rollout's findings about each site into the sorted unit records: whether the site was already
// failing before its change (Excuse), and whether it returns to its previous revision (Setback). It returns the
// pre-checks that are due, which call the running revision's check before a change.
func (r rolloutResult) markExcuses(units []model.UnitStatus) (preChecks []CheckCall) {
	for i, step := range r.Steps {
		c := &r.Clusters[i]
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			u := &there[j]
			u.Excuse, u.ChangedFrom, u.Setback = step.PriorSickness, step.ChangedFrom, step.Setback
			if c.ServingUnit == nil || u.ID != c.ServingUnit.ID || step.Begins != 0 {
				continue
			}
			if c.PriorSickness != "" && !step.InWave {
				hasFailed := c.ServingUnit.FailsCheck || c.Check.Failures > 0 || max(c.PreCheck.Failures, c.PreCheck.UnreachedCalls) >= model.CheckFailures
				u.FailsCheck = hasFailed && c.ServingCheck != nil && !c.PreCheck.Okay
			}
			if step.CallsPreCheck && c.CanRunPreCheck() {
				preChecks = append(preChecks, CheckCall{*u, *c.ServingCheck})
			}
		}
	}
	return preChecks
}

// inheritVolumes copies the facts about a volume claim from old unit records to the new records that take over the
// claim.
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

// firstTrial applies to a group of deployments that are released together. A revision of the group can become good
// (count as passed) before any site has run one member's part of it. firstTrial returns the writes that confirm such a
// revision once a site has passed with that part, or that revoke its good status if the first site has failed.
func (g Group) firstTrial() (writes []Write) {
	for i := range g {
		passed, doubted := g[i].History.EvaluateUntried(g[i].Units)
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
