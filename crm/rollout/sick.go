package rollout

import (
	"cmp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// This file has rule R14: a site that was already sick on a good revision is no evidence against the next one.

// Health says whether a cluster can vouch for a revision.
type Health struct {
	// Trouble is why its unit does not work, or "". Suspect means that a revision which is not good may be the cause.
	Trouble string
	Suspect bool
	// Excuse is a sickness that its records keep from before a change.
	Excuse string
	// Serving is the record of its newest unit if that runs, or nil. ServingCheck is the check of that unit's revision,
	// or nil. Exam sums up the calls of that check outside a wave.
	Serving      *model.UnitStatus
	ServingCheck *model.RolloutCheck
	Exam         Check

	// Decide sets the rest. excused means that the cluster is sick, and that another one can judge the update. aside
	// means that it has had its chance, so the rollout goes on without it. awaitsJudge means that R15 holds it.
	excused, aside, awaitsJudge bool
}

// healthOf returns the health of a cluster that is classified.
func (s *Subject) healthOf(c *Cluster, found *Situation) (h Health) {
	there := plan.UnitsIn(s.Units, c.Name)
	if len(there) == 0 { // a unit has just made room for its successor
		there = plan.UnitsIn(s.Stored, c.Name)
	}
	for i := range there {
		h.Excuse = cmp.Or(h.Excuse, there[i].Excuse)
	}
	u := plan.NewestWanted(there)
	if u == nil {
		return h
	}
	own := s.History.Find(u.Revision)
	h.Trouble, h.Suspect = u.Trouble, s.isSuspect(c, u, found)
	if returns := own != nil && own.IsReturn() && u.Phase == model.UnitDeploying; returns && !u.Failing() {
		h.Suspect = true // its trouble is still that of the rejected revision
	}
	hasLostItsClaim := plan.ServedOnVolume(*u) && u.CRMID == "" && u.Failing()
	isBrokenOutsideAWave := isBroken(u) && !u.InWave
	if hasLostItsClaim || isBrokenOutsideAWave {
		h.Excuse = cmp.Or(h.Excuse, u.Trouble) // no revision causes that
	}
	if u.Phase != model.UnitRunning {
		return h
	}
	switch h.Serving = u; {
	case c.Has == HasGood, c.Has == HasUpdate && (c.Unchanged || found.Policy.Passed):
		h.ServingCheck = found.Policy.GoodCheck
	case own != nil:
		h.ServingCheck = CheckOf(own, s.Deployment)
	}
	return h
}

// isSuspect reports whether the newest unit of a cluster has something that is not known to be good.
func (s *Subject) isSuspect(c *Cluster, u *model.UnitStatus, found *Situation) bool {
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

// sickness returns why a failure in the cluster says nothing about the next revision, or "" if it is well.
func (c *Cluster) sickness() string {
	switch {
	case c.Excuse != "" && c.Has != HasUpdate && c.works():
		return ""
	case c.Excuse != "", c.Suspect:
		return c.Excuse
	}
	return cmp.Or(c.Trouble, c.Exam.ailment())
}

// ailment returns what an exam has found wrong, or "". One failure is enough, because the fix may be waiting.
func (c Check) ailment() (text string) {
	switch {
	case c.Failures > 0:
		text = "its check " + c.Outcome
	case c.Misses >= model.CheckFailures:
		text = "its check can't be called: " + c.Unreached
	default:
		return ""
	}
	return strings.TrimPrefix(c.Method+": "+text, ": ")
}

// MayBeExamined reports whether the check of the running revision can be called for one deployment.
func (c *Cluster) MayBeExamined() bool { return c.ServingCheck != nil && c.Link == Online }

// lacksExam reports whether that check has yet to say if the cluster is sick.
func (c *Cluster) lacksExam() bool {
	isUnknown := func(own *Cluster) bool {
		return own.MayBeExamined() && !own.Exam.Okay && (own.Exam.Unreached == "" || own.Exam.Misses > 0)
	}
	matters := !c.Suspect || c.Excuse != ""
	return matters && c.Trouble == "" && c.Exam.ailment() == "" && c.anyMember(isUnknown)
}

// works reports whether all units of the cluster run, and have passed their exams.
func (c *Cluster) works() bool {
	return !c.anyMember(func(own *Cluster) bool { return own.Serving == nil || own.ServingCheck != nil && !own.Exam.Okay })
}

// excuseSick sets excused and aside. If a changed member has no judge, all its sites count.
func (r *round) excuseSick() {
	isLate := r.stalled(model.RolloutChanging) >= r.Deadline
	wasAside := func(c *Cluster) bool { return r.wasBehind[c.Name] && r.previous.Revision == r.Revision }
	for _, c := range r.all {
		c.excused, c.aside, c.awaitsJudge = false, false, false
		if isBehind := c.Excuse != "" && wasAside(c); c.sickness() == "" || !r.open && !isBehind {
			continue
		}
		c.aside = c.Broken || c.Has == HasUpdate && c.staysSick(wasAside(c), isLate)
		c.excused = c.aside || !c.runsUpdate() || c.InWave
	}
	var judges fleet
	if !r.AllOrNone && r.all.any(isExcused) {
		judges = r.all.where(isJudge)
	}
	hasJudge := judges.speaksFor()
	for _, c := range r.all {
		if len(judges) == 0 || !r.Passed && !hasJudge(c) {
			c.excused, c.aside = false, false
		}
		if rejoins := c.Excuse != "" && c.runsUpdate() && wasAside(c); rejoins || c.aside {
			c.InWave = !c.aside && r.open && r.tests()
		}
	}
}

// staysSick reports whether the update has not mended a sick cluster that has it.
func (c *Cluster) staysSick(wasAside, isLate bool) bool {
	switch {
	case c.State != Running:
		return c.State != Starting || c.offline() || wasAside || isLate
	case c.InWave:
		return c.Check.Failures > 0 || c.Check.Unreached != ""
	}
	return (wasAside || c.Trouble != "") && !c.works()
}

// recordExcuse completes a step with the cluster's excuse. That begins with its turn. It lasts until the cluster works,
// and through the rollout that it was given for, because a sick site often works for a while.
func (r *round) recordExcuse(c *Cluster, step *Step) {
	isInRollout := step.Begins != 0 || r.open && !r.completes && c.Has == HasUpdate
	if isKnown := c.Excuse != "" || c.Exam.ailment() != ""; isInRollout || isKnown && !c.works() {
		step.Excuse = c.sickness()
	}
	if step.Excuse != "" {
		step.Checks, step.Unchecked = step.Checks && !step.Unchecked, false
		step.Examines = step.Begins == 0 && !step.InWave
	}
}

// urgency orders the clusters of a release. It may be the fix for a sick one that is down. Any other sick one would
// prove nothing, so it comes last, unless its turn has begun. So does one that could not start its last change.
func (c *Cluster) urgency() int {
	switch {
	case c.excused && c.needsFix():
		return 1
	case c.excused && !c.Turn.Begun, c.hasSetback():
		return -1
	}
	return 0
}

func isExcused(c *Cluster) bool { return c.excused }

// excusedText names the excused clusters with the first of their causes.
func excusedText(excused fleet) string {
	if len(excused) == 0 {
		return ""
	}
	text, told := "sick before this revision, and not counted: "+excused.String(), []string{}
	for _, c := range excused {
		if why := c.sickness(); len(told) < mostReasons && !slices.Contains(told, why) {
			text, told = text+"; in "+c.Name+", "+why, append(told, why)
		}
	}
	return text
}
