package rollout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// This file implements rule R14 of DESIGN.md. A site is sick if its unit is down or fails its check (a method call that
// must succeed). If a site was already sick on a good revision (one that has passed), its failures do not count against
// the update (the newest revision). Such a site is called excused.

// Health holds the facts that say whether a cluster is sick, and so whether a failure there says anything about a new
// revision.
type Health struct {
	// Trouble is why the cluster's unit does not work, or "". RevisionSuspected means that the unit runs a revision
	// that is not known to be good, which may be the cause.
	Trouble           string
	RevisionSuspected bool
	// PriorSickness says how the cluster was sick before its last change, or is "". The unit records keep it as Excuse.
	PriorSickness string
	// ServingUnit is the record of the cluster's newest unit if that unit runs, or nil. ServingCheck is the check of
	// that unit's revision, or nil. PreCheck holds the results of the pre-check, which calls ServingCheck to learn
	// whether the cluster is sick, not to test the update.
	ServingUnit  *model.UnitStatus
	ServingCheck *model.RolloutCheck
	PreCheck     Check

	// Decide sets these fields. excused means that the cluster is sick, and that a healthy cluster can test the update
	// instead. setAside means that the update did not fix the cluster, so the rollout goes on without it.
	// awaitsHealthyPeer means that the cluster waits until the update has passed in a healthy cluster (R15).
	excused, setAside, awaitsHealthyPeer bool
}

// healthOf returns the health of a cluster. classify must have run on the cluster first.
func (s *DeploymentInput) healthOf(c *Cluster, found *Situation) (h Health) {
	there := plan.UnitsIn(s.Units, c.Name)
	if len(there) == 0 { // a unit has just made room for its successor
		there = plan.UnitsIn(s.StoredUnits, c.Name)
	}
	for i := range there {
		h.PriorSickness = cmp.Or(h.PriorSickness, there[i].Excuse)
	}
	u := plan.NewestWanted(there)
	if u == nil {
		return h
	}
	own := s.History.Find(u.Revision)
	h.Trouble, h.RevisionSuspected = u.Trouble, s.isSuspect(c, u, found)
	if returns := own != nil && own.IsReturn() && u.Phase == model.UnitDeploying; returns && !u.Failing() {
		h.RevisionSuspected = true // its trouble is still that of the rejected revision
	}
	hasLostItsClaim := plan.ServedOnVolume(*u) && u.CRMID == "" && u.Failing()
	isBrokenOutsideAWave := isBroken(u) && !u.InWave
	if hasLostItsClaim || isBrokenOutsideAWave {
		h.PriorSickness = cmp.Or(h.PriorSickness, u.Trouble) // no revision causes that
	}
	if u.Phase != model.UnitRunning {
		return h
	}
	switch h.ServingUnit = u; {
	case c.Has == HasGood, c.Has == HasUpdate && (c.Unchanged || found.Policy.Passed):
		h.ServingCheck = found.Policy.GoodCheck
	case own != nil:
		h.ServingCheck = CheckOf(own, s.Deployment)
	}
	return h
}

// isSuspect reports whether the newest unit of a cluster has content that is not known to be good.
func (s *DeploymentInput) isSuspect(c *Cluster, u *model.UnitStatus, found *Situation) bool {
	switch p := &found.Policy; {
	case found.Good == nil:
		return true
	case c.Has == HasGood, c.Has == HasUpdate && c.Unchanged:
		return false
	case c.Has == HasUpdate: // a change of placement leaves most units as they have passed
		return p.Good != p.Revision || p.Passed || u.Generation > found.Good.Generation
	}
	return u.Revision > found.Good.Revision || s.History.Rejects(u.Revision)
}

// sickness returns how the cluster is sick, or "" if it is healthy. A failure in a sick cluster says nothing about the
// next revision.
func (c *Cluster) sickness() string {
	switch {
	case c.PriorSickness != "" && c.Has != HasUpdate && c.works():
		return ""
	case c.PriorSickness != "", c.RevisionSuspected:
		return c.PriorSickness
	}
	return cmp.Or(c.Trouble, c.PreCheck.problem())
}

// problem returns what a pre-check has found wrong, or "". One failed call is enough, because the waiting update may be
// the fix.
func (c Check) problem() (text string) {
	switch {
	case c.Failures > 0:
		text = "its check " + c.Outcome
	case c.UnreachedCalls >= model.CheckFailures:
		text = "its check can't be called: " + c.UnreachedReason
	default:
		return ""
	}
	return strings.TrimPrefix(c.Method+": "+text, ": ")
}

// CanRunPreCheck reports whether the revision that the cluster runs has a check, and the cluster is online to take the
// call. c must describe one deployment, not a merged group.
func (c *Cluster) CanRunPreCheck() bool { return c.ServingCheck != nil && c.Link == Online }

// lacksPreCheck reports whether the pre-check has yet to show whether the cluster is sick.
func (c *Cluster) lacksPreCheck() bool {
	isUnknown := func(own *Cluster) bool {
		return own.CanRunPreCheck() && !own.PreCheck.Okay && (own.PreCheck.UnreachedReason == "" || own.PreCheck.UnreachedCalls > 0)
	}
	matters := !c.RevisionSuspected || c.PriorSickness != ""
	return matters && c.Trouble == "" && c.PreCheck.problem() == "" && c.anyMember(isUnknown)
}

// works reports whether all units of the cluster run, and have passed their pre-checks.
func (c *Cluster) works() bool {
	return !c.anyMember(func(own *Cluster) bool {
		return own.ServingUnit == nil || own.ServingCheck != nil && !own.PreCheck.Okay
	})
}

// excuseSick sets excused and setAside on the sick clusters. In a group of deployments that share one rollout, some
// healthy cluster must be able to test each deployment that the update changes. If there is none for a deployment, none
// of that deployment's sites is excused.
func (r *round) excuseSick() {
	isLate := r.stalled(model.RolloutChanging) >= r.Deadline
	wasAside := func(c *Cluster) bool { return r.wasBehind[c.Name] && r.previous.Revision == r.Revision }
	for _, c := range r.all {
		c.excused, c.setAside, c.awaitsHealthyPeer = false, false, false
		if isBehind := c.PriorSickness != "" && wasAside(c); c.sickness() == "" || !r.open && !isBehind {
			continue
		}
		c.setAside = c.InfrastructureDown || c.Has == HasUpdate && c.staysSick(wasAside(c), isLate)
		c.excused = c.setAside || !c.runsUpdate() || c.InWave
	}
	var judges fleet
	if !r.AllOrNone && r.all.any(isExcused) {
		judges = r.all.where(isHealthyPeer)
	}
	hasJudge := judges.coversChangesOf()
	for _, c := range r.all {
		if len(judges) == 0 || !r.Passed && !hasJudge(c) {
			c.excused, c.setAside = false, false
		}
		if rejoins := c.PriorSickness != "" && c.runsUpdate() && wasAside(c); rejoins || c.setAside {
			c.InWave = !c.setAside && r.open && r.tests()
		}
	}
}

// staysSick reports whether a sick cluster is still sick after it got the update.
func (c *Cluster) staysSick(wasAside, isLate bool) bool {
	switch {
	case c.State != Running:
		return c.State != Starting || c.offline() || wasAside || isLate
	case c.InWave:
		return c.Check.Failures > 0 || c.Check.UnreachedReason != ""
	}
	return (wasAside || c.Trouble != "") && !c.works()
}

// recordExcuse sets the step's PriorSickness. The value is first recorded when the cluster is about to change. It is
// kept until the cluster works, and at least until the end of the rollout that changes the cluster, because a sick site
// often works for a while and then fails again.
func (r *round) recordExcuse(c *Cluster, step *Step) {
	isInRollout := step.Begins != 0 || r.open && !r.completes && c.Has == HasUpdate
	if isKnown := c.PriorSickness != "" || c.PreCheck.problem() != ""; isInRollout || isKnown && !c.works() {
		step.PriorSickness = c.sickness()
	}
	if step.PriorSickness != "" {
		step.CallsCheck, step.Unchecked = step.CallsCheck && !step.Unchecked, false
		step.CallsPreCheck = step.Begins == 0 && !step.InWave
	}
}

// urgency ranks the clusters of a release; a higher value goes first. A sick cluster that is down goes first, because
// the release may be its fix. Any other sick cluster would prove nothing, so it goes last, unless its preparation has
// begun. A cluster that could not start its last change goes last too.
func (c *Cluster) urgency() int {
	switch {
	case c.excused && c.needsFix():
		return 1
	case c.excused && !c.Preparation.Begun, c.hasSetback():
		return -1
	}
	return 0
}

func isExcused(c *Cluster) bool { return c.excused }

// excusedText returns a message that names the excused clusters and the first few causes of their sickness.
func excusedText(excused fleet) string {
	if len(excused) == 0 {
		return ""
	}
	text, told := "already failing before this revision, and not counted: "+excused.String(), []string{}
	for _, c := range excused {
		if why := c.sickness(); len(told) < maxReasons && !slices.Contains(told, why) {
			text, told = text+"; in "+c.Name+", "+why, append(told, why)
		}
	}
	return text
}
