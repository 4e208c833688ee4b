package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

var objectsHold = Hold{model.CauseObjects, "objects would be lost", UntilUserActs}

// clusters classifies the selected clusters. noGood is why the good revision has no plan, if it has none.
func (s *Subject) clusters(found *Situation, noGood Hold) []Cluster {
	selection := cmp.Or(s.Plan, found.GoodPlan)
	if selection == nil {
		return nil
	}
	clusters := make([]Cluster, len(selection.Units))
	for i := range clusters {
		name := selection.Units[i].TargetCluster
		site, c := s.Site(name), &clusters[i]
		*c = Cluster{
			Name: name, Link: site.Link, Silence: site.Silence, Window: site.Window, Canary: found.Policy.IsCanary(name, site.Environments),
			Untried: selection.Everywhere() && plan.IsUntried(s.Units, name) && plan.IsUntried(s.Stored, name), GoodHold: noGood,
		}
		s.classify(c, found)
		c.Health, c.Attempt = s.healthOf(c, found), s.attemptIn(c)
		if c.Obstacle != "" && c.ChangedFrom != 0 && !c.Suspect { // its old pods sell, so it needs no fix
			c.Serves, c.Down = true, false
		}
		hasGood := c.Has == HasGood || c.Has == HasUpdate && c.Unchanged
		c.Misnumbered = hasGood && s.History.Rejects(c.Revision)
	}
	return clusters
}

// classify sets the fields of a cluster that follow from its records and the two plans.
func (s *Subject) classify(c *Cluster, found *Situation) {
	there := plan.UnitsIn(s.Units, c.Name)
	s.classifyUnits(c, there, found)
	old := newestServing(there)
	if old != nil && isBroken(old) {
		c.Broken, c.Down, c.Link = c.online(), false, Offline
	}
	if s.Plan != nil {
		c.UpdateHold = s.holdOf(s.Plan, c.Name, there, false)
	}
	if good := found.GoodPlan; good != nil {
		// A rejected revision must not stay for the sake of other sites.
		c.GoodHold = s.holdOf(good, c.Name, there, old != nil && (found.Policy.Rollback || s.History.Rejects(old.Revision)))
		c.Unchanged = s.Plan != nil && good.UnitIn(c.Name).Content() == s.Plan.UnitIn(c.Name).Content()
		c.SameAsGood = c.Unchanged
	}
	s.classifyContent(c, there, old, found)
}

// classifyUnits sets the fields of a cluster that say whether its units serve, are down, or have a full volume.
func (s *Subject) classifyUnits(c *Cluster, there []model.UnitStatus, found *Situation) {
	for i := range there {
		wasRevoked := there[i].Phase == model.UnitDeploying && there[i].Reason == model.ReasonWindowClosed
		c.Serves = c.Serves || there[i].Phase == model.UnitRunning || wasRevoked
		c.MayHoldObjects = c.MayHoldObjects || mayHoldObjects(&there[i])
		if needsFix(&there[i], found.Policy.Good) {
			c.DownIn = s.timeToRecover(&there[i], found)
			c.Down = c.Down || c.DownIn == 0
		}
		if full := there[i].Fullness(); full != "" {
			c.Full, c.Link = full, Offline
		}
	}
}

// classifyContent sets the fields of a cluster that say which revision it has. old is its newest unit that serves, or nil.
func (s *Subject) classifyContent(c *Cluster, there []model.UnitStatus, old *model.UnitStatus, found *Situation) {
	switch update := found.Policy.Revision; {
	case s.has(c, s.Plan, c.UpdateHold, update, found.Policy.Passed):
		c.Former = s.formerOf(c, found)
		c.Has, c.Unchanged = HasUpdate, c.Unchanged && c.Revision != update
		// A unit that has caught up with a revision which is no longer good has not passed either.
		lacksMark := c.Revision == update && s.marksNoWaves() || c.Unchecked && found.Policy.Good < c.Revision
		c.InWave = c.InWave || lacksMark && found.Policy.tests()
		c.Sent = wasAsked(c.Unit) && (c.InWave || c.Revision == update)
	case !isOvertaken(found.GoodPlan, c.Name, there) && s.has(c, found.GoodPlan, c.GoodHold, found.Policy.Good, true):
		c.Has, c.InWave = HasGood, false
	case old != nil:
		c.Has, c.Revision = s.History.contentOf(old, found.Good), old.Revision
		c.Older = c.Has == HasOlder
		// Other places change a unit whatever its number, so only a cluster that was left behind is surely older.
		if c.Has == HasOlder && !s.Deployment.Everywhere() && !slices.Contains(s.Deployment.RolloutStatus.BehindClusters(), c.Name) {
			c.Has = HasOther
		}
		if isKept := old.Revision < found.Policy.Good && !s.History.Rejects(old.Revision); isKept && c.Window.IsFrozen() {
			c.Has, c.Older = HasOlder, true // a frozen site leaves only rejected content
		}
	}
}

// mayHoldObjects holds for each unit that the dispatcher refuses to withdraw. Otherwise its site would return for ever.
func mayHoldObjects(u *model.UnitStatus) bool {
	mayHaveRun := u.Served || u.Phase == model.UnitRunning || u.Reason == model.ReasonAwaitingAccess
	return u.Stateful && mayHaveRun
}

// formerOf returns Former for a cluster that has the update's unit. Only a group needs it.
func (s *Subject) formerOf(c *Cluster, found *Situation) Content {
	switch {
	case found.Policy.Group == "":
		return HasNone
	case c.Unchanged:
		return HasGood
	}
	return s.History.contentOf(&model.UnitStatus{ID: c.Unit.ID, Revision: c.Revision}, found.Good)
}

// needsFix reports whether a unit fails for what it runs. If a site has no room for a revision that has passed, a
// release by day would fail there too.
func needsFix(u *model.UnitStatus, good uint64) bool {
	lacksRoom := u.Reason == model.ReasonUnschedulable || u.Reason == model.ReasonPodsRefused || u.Reason == model.ReasonScaledToZero
	return u.Failing() && u.OldRevision == 0 && (!lacksRoom || u.Revision > good)
}

// recoveryTime is how long a unit on a good revision may fail before a release that was already waiting counts as its fix.
const recoveryTime = 10 * time.Minute

// timeToRecover returns the rest of that time for a unit that fails. An update without a time is being stored now.
func (s *Subject) timeToRecover(u *model.UnitStatus, found *Situation) time.Duration {
	released := found.Update.CreatedAt
	if u.Revision > found.Policy.Good || released.IsZero() || !u.LastTransitionTime.After(released) {
		return 0
	}
	return max(0, u.LastTransitionTime.Add(recoveryTime).Sub(s.Now))
}

// isBroken reports whether a unit is down for a reason that no release causes or mends.
func isBroken(u *model.UnitStatus) bool {
	lacksMachine := u.Reason == model.ReasonUnschedulable && u.Part == model.ResourceDataGrid
	lacksVolume := u.Reason == model.ReasonVolumeUnusable || u.Reason == model.ReasonShardDamaged
	hasLostOne := u.Served && (lacksMachine || lacksVolume) // a new unit may ask for too much
	return u.Failing() && (hasLostOne || u.Reason == model.ReasonMachineLost)
}

// has reports whether a cluster has the unit of a plan, or is getting it, and describes that unit in c. A unit
// that is being deleted counts only if its revision is good and no other unit has replaced it. Otherwise it
// would bypass the gates.
func (s *Subject) has(c *Cluster, p *plan.Plan, hold Hold, revision uint64, isGood bool) bool {
	if p == nil || slices.Contains(p.Blocked, c.Name) {
		return false
	}
	there, planned := plan.UnitsIn(s.Units, c.Name), p.UnitIn(c.Name)
	record := recordOf(planned, there)
	if record == nil {
		// The old unit makes room first, and its record ends in the command that adds the new one.
		stored := plan.UnitsIn(s.Stored, c.Name)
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
	case record.Phase == model.UnitRunning && record.Runs == "" && !p.OldAnswers(*record, there):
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

// isOvertaken reports whether a newer unit has taken over from a plan's unit, whose record is only left over.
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

// wasAsked reports whether a cluster has been asked for a unit, even in vain. A change that can still be
// revoked counts only once the cluster has accepted it, since a shop may be switched off at any time of the night.
func wasAsked(u *model.UnitStatus) bool {
	open := u.Runs != "" || u.Phase == model.UnitPending && u.CRMID == ""
	return u.Attempts > 0 && u.OldRevision == 0 || !open
}

// marksNoWaves reports whether release 0.8 left the rollout. It marked no units, so all that it has changed count
// as the current wave.
func (s *Subject) marksNoWaves() bool {
	status := s.Deployment.RolloutStatus
	return status != nil && status.Reason == "" && status.Phase != model.RolloutComplete
}

// holdOf returns why a plan can't give a cluster its unit now. returns exempts a unit from the objects of other sites.
func (s *Subject) holdOf(p *plan.Plan, cluster string, there []model.UnitStatus, returns bool) Hold {
	if slices.Contains(p.Blocked, cluster) {
		if slices.Contains(p.Undetected, cluster) {
			return Hold{model.CauseAccess, "waiting for the first look at its Kubernetes", UntilFactsChange}
		}
		return Hold{model.CauseAccess, p.NoAccess, UntilUserActs}
	}
	id := p.UnitIn(cluster).ID
	keepsGrid := slices.ContainsFunc(there, func(u model.UnitStatus) bool { return u.ID == id })
	_, atStake := p.StakeIn(cluster)
	switch {
	case p.DropsSites && !returns: // the selector may be mistyped
	case keepsGrid:
		return Hold{}
	case atStake:
	case p.HoldsAll() && !p.DropsSites: // a volume outlasts the outage of its cluster, and a new unit would be empty
	case !s.predecessorAtStake(p, cluster):
		return Hold{}
	}
	return objectsHold
}

// predecessorAtStake reports whether the place that a cluster takes over has objects that would be lost. A lost
// cluster holds nothing, but one missed call does not make a cluster lost.
func (s *Subject) predecessorAtStake(p *plan.Plan, cluster string) bool {
	at := slices.IndexFunc(s.Places, func(place model.PlacedCluster) bool { return place.Cluster == cluster })
	if at < 0 || s.Places[at].Replaces == "" {
		return false
	}
	_, atStake := p.StakeIn(s.Places[at].Replaces)
	return atStake && !s.Site(s.Places[at].Replaces).Lost
}
