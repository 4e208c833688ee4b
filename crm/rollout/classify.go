package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

var objectsHold = Hold{model.CauseObjects, "objects would be lost", UntilUserActs}

// clusters builds the Cluster of each cluster that the deployment's placement selects. noGood says why the good
// revision (the newest one that has passed) has no plan, and is zero if it has one.
func (s *DeploymentInput) clusters(found *Situation, noGood Hold) []Cluster {
	selection := cmp.Or(s.Plan, found.GoodPlan)
	if selection == nil {
		return nil
	}
	clusters := make([]Cluster, len(selection.Units))
	for i := range clusters {
		name := selection.Units[i].TargetCluster
		site, c := s.Site(name), &clusters[i]
		*c = Cluster{
			Name: name, Link: site.Link, SinceLastAnswer: site.SinceLastAnswer, Window: site.Window, Canary: found.Policy.IsCanary(name, site.Environments),
			NeverRanHere: selection.Everywhere() && plan.NeverRanIn(s.Units, name) && plan.NeverRanIn(s.StoredUnits, name), GoodHold: noGood,
		}
		s.classify(c, found)
		c.Health, c.Attempt = s.healthOf(c, found), s.attemptIn(c)
		if c.StartObstacle != "" && c.ChangedFrom != 0 && !c.RevisionSuspected { // its old pods sell, so it needs no fix
			c.Serves, c.Down = true, false
		}
		hasGood := c.Has == HasGood || c.Has == HasUpdate && c.Unchanged
		c.HasRejectedNumber = hasGood && s.History.Rejects(c.Revision)
	}
	return clusters
}

// classify sets the fields of a cluster that follow from its unit records, and from the plans of the update (the newest
// revision) and of the good revision.
func (s *DeploymentInput) classify(c *Cluster, found *Situation) {
	there := plan.UnitsIn(s.Units, c.Name)
	s.classifyUnits(c, there, found)
	old := newestServing(there)
	if old != nil && isBroken(old) {
		c.InfrastructureDown, c.Down, c.Link = c.online(), false, Offline
	}
	if s.Plan != nil {
		c.UpdateHold = s.holdOf(s.Plan, c.Name, there, false)
	}
	if good := found.GoodPlan; good != nil {
		// If this site runs a rejected revision, it returns to the good one even if the good revision's plan would lose
		// objects at other sites.
		c.GoodHold = s.holdOf(good, c.Name, there, old != nil && (found.Policy.Rollback || s.History.Rejects(old.Revision)))
		c.Unchanged = s.Plan != nil && good.UnitIn(c.Name).Content() == s.Plan.UnitIn(c.Name).Content()
		c.SameAsGood = c.Unchanged
	}
	s.classifyContent(c, there, old, found)
}

// classifyUnits sets the fields of a cluster that say whether its units serve, are down, or have a full volume.
func (s *DeploymentInput) classifyUnits(c *Cluster, there []model.UnitStatus, found *Situation) {
	for i := range there {
		wasRevoked := there[i].Phase == model.UnitDeploying && there[i].Reason == model.ReasonWindowClosed
		c.Serves = c.Serves || there[i].Phase == model.UnitRunning || wasRevoked
		c.MayHoldObjects = c.MayHoldObjects || mayHoldObjects(&there[i])
		if needsFix(&there[i], found.Policy.Good) {
			c.TimeUntilDown = s.timeToRecover(&there[i], found)
			c.Down = c.Down || c.TimeUntilDown == 0
		}
		if full := there[i].Fullness(); full != "" {
			c.VolumeFull, c.Link = full, Offline
		}
	}
}

// classifyContent sets the fields of a cluster that say which revision it has. old is its newest unit that serves, or nil.
func (s *DeploymentInput) classifyContent(c *Cluster, there []model.UnitStatus, old *model.UnitStatus, found *Situation) {
	switch update := found.Policy.Revision; {
	case s.has(c, s.Plan, c.UpdateHold, update, found.Policy.Passed):
		c.FormerContent = s.formerOf(c, found)
		c.Has, c.Unchanged = HasUpdate, c.Unchanged && c.Revision != update
		// A unit may have caught up with a good revision that has since lost its good status. Such a unit joins the
		// current wave (the clusters that change together), so that it must run for the soak time and pass the
		// rollout's check.
		lacksMark := c.Revision == update && s.marksNoWaves() || c.Unchecked && found.Policy.Good < c.Revision
		c.InWave = c.InWave || lacksMark && found.Policy.tests()
		c.UpdateSent = wasAsked(c.Unit) && (c.InWave || c.Revision == update)
	case !isOvertaken(found.GoodPlan, c.Name, there) && s.has(c, found.GoodPlan, c.GoodHold, found.Policy.Good, true):
		c.Has, c.InWave = HasGood, false
	case old != nil:
		c.Has, c.Revision = s.History.contentOf(old, found.Good), old.Revision
		c.RunsOlderRevision = c.Has == HasOlder
		// A change of placement can change a unit without a new revision number. So the unit is certainly older only if
		// the last rollout left its cluster behind.
		if c.Has == HasOlder && !s.Deployment.Everywhere() && !slices.Contains(s.Deployment.RolloutStatus.BehindClusters(), c.Name) {
			c.Has = HasOther
		}
		if isKept := old.Revision < found.Policy.Good && !s.History.Rejects(old.Revision); isKept && c.Window.IsFrozen() {
			c.Has, c.RunsOlderRevision = HasOlder, true // a frozen site leaves only rejected content
		}
	}
}

// mayHoldObjects reports whether a unit's data grid may have objects. It must be true for each unit that the dispatcher
// refuses to remove when a member leaves its group. Otherwise the rollback of that site would never end.
func mayHoldObjects(u *model.UnitStatus) bool {
	mayHaveRun := u.Served || u.Phase == model.UnitRunning || u.Reason == model.ReasonAwaitingAccess
	return u.Stateful && mayHaveRun
}

// formerOf computes Cluster.FormerContent for a cluster that has the update's unit. Only groups need that field.
func (s *DeploymentInput) formerOf(c *Cluster, found *Situation) Content {
	switch {
	case found.Policy.Group == "":
		return HasNone
	case c.Unchanged:
		return HasGood
	}
	return s.History.contentOf(&model.UnitStatus{ID: c.Unit.ID, Revision: c.Revision}, found.Good)
}

// needsFix reports whether a unit fails because of its content, so that a new release may fix it. It is false if the
// site only lacks capacity for a revision that has already passed. A new release would fail there too, so it must not
// skip the site's maintenance window.
func needsFix(u *model.UnitStatus, good uint64) bool {
	lacksRoom := u.Reason == model.ReasonUnschedulable || u.Reason == model.ReasonPodsRefused || u.Reason == model.ReasonScaledToZero
	return u.Failing() && u.OldRevision == 0 && (!lacksRoom || u.Revision > good)
}

// recoveryTime is how long a unit on a good revision may fail before an update that was already waiting is treated as
// the fix for that failure.
const recoveryTime = 10 * time.Minute

// timeToRecover returns how much of recoveryTime is left for a failing unit, or 0 if the update counts as the unit's
// fix at once, as it does if it is newer than the failure. An update without a creation time is being stored right now,
// so it is newer than the failure.
func (s *DeploymentInput) timeToRecover(u *model.UnitStatus, found *Situation) time.Duration {
	released := found.Update.CreatedAt
	if u.Revision > found.Policy.Good || released.IsZero() || !u.LastTransitionTime.After(released) {
		return 0
	}
	return max(0, u.LastTransitionTime.Add(recoveryTime).Sub(s.Now))
}

// isBroken reports whether a unit is down because of its machine or its volume, which no release causes or fixes.
func isBroken(u *model.UnitStatus) bool {
	lacksMachine := u.Reason == model.ReasonUnschedulable && u.Part == model.ResourceDataGrid
	lacksVolume := u.Reason == model.ReasonVolumeUnusable || u.Reason == model.ReasonShardDamaged
	hasLostOne := u.Served && (lacksMachine || lacksVolume) // a new unit may ask for too much
	return u.Failing() && (hasLostOne || u.Reason == model.ReasonMachineLost)
}

// has reports whether a cluster has the unit that plan p wants, or is getting it. If so, it describes that unit in c. A
// unit that is being deleted counts only if its revision is good and no other unit has replaced it. Otherwise the unit
// would come back without passing the gates (see gates.go).
func (s *DeploymentInput) has(c *Cluster, p *plan.Plan, hold Hold, revision uint64, isGood bool) bool {
	if p == nil || slices.Contains(p.Blocked, c.Name) {
		return false
	}
	there, planned := plan.UnitsIn(s.Units, c.Name), p.UnitIn(c.Name)
	record := recordOf(planned, there)
	if record == nil {
		// The new unit has no record while the old unit is being deleted to make room for it. One command removes the
		// old record and adds the new one.
		stored := plan.UnitsIn(s.StoredUnits, c.Name)
		at := slices.IndexFunc(stored, func(u model.UnitStatus) bool { return u.Successor == planned.Content() })
		isRevoked := func(u model.UnitStatus) bool { return u.ID == stored[at].ID && u.Phase != model.UnitDeleting }
		if at < 0 || hold != (Hold{}) || slices.ContainsFunc(there, isRevoked) {
			return false
		}
		c.Unit, c.State, c.Revision, c.Unchecked = &stored[at], Starting, revision, stored[at].Unchecked
		return true
	}
	if record.Phase == model.UnitDeleting && (!isGood || newestServing(there) != nil) {
		return false
	}
	c.Unit, c.Revision, c.InWave, c.Unchecked = record, record.Revision, record.InWave, record.Unchecked
	switch {
	case plan.IsRefused(*record):
		c.State = Refused
	case record.Failing():
		c.State = Failing
	case record.Phase == model.UnitRunning && record.Runs == "" && !p.OldVersionMayAnswer(*record, there):
		c.State = Running
	}
	return true
}

func recordOf(planned *model.DeploymentUnit, there []model.UnitStatus) *model.UnitStatus {
	at := slices.IndexFunc(there, func(u model.UnitStatus) bool { return u.ID == planned.ID && u.Content() == planned.Content() })
	if at < 0 {
		return nil
	}
	return &there[at]
}

// isOvertaken reports whether a newer unit has taken over from the unit that plan p wants, so that the record of p's
// unit is only a leftover.
func isOvertaken(p *plan.Plan, cluster string, there []model.UnitStatus) bool {
	if p == nil {
		return false
	}
	record := recordOf(p.UnitIn(cluster), there)
	return record != nil && slices.ContainsFunc(there, func(u model.UnitStatus) bool {
		tookOver := u.Phase == model.UnitRunning || u.Volume != nil && u.Served
		return tookOver && plan.CouldServe(u) && u.Revision > record.Revision
	})
}

// newestServing returns the newest unit that could serve, or nil.
func newestServing(there []model.UnitStatus) (newest *model.UnitStatus) {
	for i := range there {
		if u := &there[i]; plan.CouldServe(*u) && (newest == nil || u.Revision > newest.Revision) {
			newest = u
		}
	}
	return newest
}

// wasAsked reports whether a cluster has been asked to run a unit, even if the call failed. Some changes are revoked
// when the site's maintenance window closes. Such a change counts only once the cluster has accepted it, because the
// site may be switched off at any time of the night.
func wasAsked(u *model.UnitStatus) bool {
	open := u.Runs != "" || u.Phase == model.UnitPending && u.CRMID == ""
	return u.Attempts > 0 && u.OldRevision == 0 || !open
}

// marksNoWaves reports whether the stored status of an unfinished rollout was written by release 0.8. That release did
// not set InWave in unit records, so all units that the rollout has changed count as the current wave.
func (s *DeploymentInput) marksNoWaves() bool {
	status := s.Deployment.RolloutStatus
	return status != nil && status.Reason == "" && status.Phase != model.RolloutComplete
}

// holdOf returns why plan p cannot give a cluster its unit now, or the zero Hold. If returns is true, the cluster is
// going back from a rejected revision. It then need not wait, even if p removes other sites and would lose their
// objects.
func (s *DeploymentInput) holdOf(p *plan.Plan, cluster string, there []model.UnitStatus, returns bool) Hold {
	if slices.Contains(p.Blocked, cluster) {
		if slices.Contains(p.AccessUndetected, cluster) {
			return Hold{model.CauseAccess, "waiting for the first look at its Kubernetes", UntilFactsChange}
		}
		return Hold{model.CauseAccess, p.BlockedReason, UntilUserActs}
	}
	id := p.UnitIn(cluster).ID
	keepsGrid := slices.ContainsFunc(there, func(u model.UnitStatus) bool { return u.ID == id })
	_, atStake := p.UnitAtStakeIn(cluster)
	switch {
	case p.DropsSites && !returns: // the selector may be mistyped
	case keepsGrid:
		return Hold{}
	case atStake:
	case p.BlocksAllNewUnits() && !p.DropsSites: // a volume outlasts the outage of its cluster, and a new unit would be empty
	case !s.predecessorAtStake(p, cluster):
		return Hold{}
	}
	return objectsHold
}

// predecessorAtStake reports whether this cluster replaces another cluster whose objects would be lost. A cluster in an
// outage counts as having no objects, but one failed call is not an outage.
func (s *DeploymentInput) predecessorAtStake(p *plan.Plan, cluster string) bool {
	at := slices.IndexFunc(s.Places, func(place model.PlacedCluster) bool { return place.Cluster == cluster })
	if at < 0 || s.Places[at].Replaces == "" {
		return false
	}
	_, atStake := p.UnitAtStakeIn(s.Places[at].Replaces)
	return atStake && !s.Site(s.Places[at].Replaces).InOutage
}
