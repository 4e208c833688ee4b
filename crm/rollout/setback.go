package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A site that serves, but can't pull an image or lacks room, gives up its place at the deadline. Its change is taken
// back for all members, because the kubelet would otherwise finish it at any time of the day. That is a setback.

// setbackPause is the time until the next attempt. So a site with a nightly window has one attempt each night.
const setbackPause = 6 * time.Hour

// Earlier is a revision before the update, with its plan.
type Earlier struct {
	Revision uint64
	Plan     *plan.Plan
}

// Attempt is what the records of a cluster say about its last change.
type Attempt struct {
	// ChangedFrom and Setback are the marks of the records.
	ChangedFrom uint64
	Setback     model.Setback
	// Obstacle says why the site can't start the new pods while the old ones serve, or is "". It began ObstacleFor ago.
	Obstacle    string
	ObstacleFor time.Duration
	// IsUnsettled means that some unit is on its way, or has that obstacle.
	IsUnsettled bool
	// WayBack is the revision ChangedFrom, if the site may need it and can have it.
	WayBack *Earlier
}

func (s *Subject) attemptIn(c *Cluster) (a Attempt) {
	there := plan.UnitsIn(s.Units, c.Name)
	if len(there) == 0 { // a unit has just made room for its successor
		there = plan.UnitsIn(s.Stored, c.Name)
	}
	for i := range there {
		u := &there[i]
		a.ChangedFrom, a.Setback = cmp.Or(a.ChangedFrom, u.ChangedFrom), cmp.Or(a.Setback, u.Setback)
		isChanged, oldPodsServe := u.ChangedFrom != 0 && u.Revision > u.ChangedFrom, c.Serves || u.Stuck && u.GridPod != ""
		switch {
		case lacksImageOrRoom(u) && (isChanged && oldPodsServe || u.Untried):
			a.IsUnsettled, a.Obstacle, a.ObstacleFor = true, cmp.Or(u.Message, u.Reason), s.Now.Sub(u.LastTransitionTime)
		case u.Successor != "", u.Phase == model.UnitPending, u.Phase == model.UnitDeploying && !u.Stuck:
			a.IsUnsettled = true
		}
	}
	return a
}

func lacksImageOrRoom(u *model.UnitStatus) bool {
	reasons := []string{model.ReasonImagePullFailed, model.ReasonPullSecretSuspected, model.ReasonPodsRefused, model.ReasonUnschedulable}
	return u.Failing() && slices.Contains(reasons, u.Reason)
}

// findWaysBack sets WayBack for all members at the sites where one of them has an obstacle or a setback.
func (all subjects) findWaysBack(found Group) {
	needed := map[string]bool{}
	for i := range found {
		for j := range found[i].Clusters {
			if c := &found[i].Clusters[j]; c.Obstacle != "" || c.hasSetback() {
				needed[c.Name] = true
			}
		}
	}
	for i := range found {
		s, plans := &all[i], map[uint64]*plan.Plan{}
		for j := range found[i].Clusters {
			c := &found[i].Clusters[j]
			if !needed[c.Name] {
				continue
			}
			if plans[c.ChangedFrom] == nil {
				plans[c.ChangedFrom] = s.planOf(found[i].History, c.ChangedFrom)
			}
			if p := plans[c.ChangedFrom]; p.UnitIn(c.Name) != nil && s.holdOf(p, c.Name, plan.UnitsIn(s.Units, c.Name), true) == (Hold{}) {
				c.WayBack = &Earlier{c.ChangedFrom, p}
			}
		}
	}
}

// planOf returns an empty plan if no cluster may get the revision.
func (s *Subject) planOf(h History, number uint64) *plan.Plan {
	if r := h.Find(number); r != nil && r.Class != nil && !h.Rejects(number) {
		if made, err := s.PlanGood(*r); err == nil {
			return &made
		}
	}
	return &plan.Plan{}
}

func (c *Cluster) hasSetback() bool { return c.Setback.At != 0 }

// isSetBack reports whether a cluster lacks the update after a setback in this rollout.
func (r *round) isSetBack(c *Cluster) bool {
	return c.hasSetback() && c.Setback.Revision == r.Revision && c.Has != HasUpdate
}

// isObstructed reports whether the change of a cluster has an obstacle, and can be taken back.
func (r *round) isObstructed(c *Cluster) bool {
	if c.Obstacle == "" || c.ChangedFrom == 0 || c.hasSetback() {
		return false
	}
	lacksWayBack := func(own *Cluster) bool { return own.ChangedFrom != 0 && own.WayBack == nil }
	isHeld := c.offline() || r.firstOf([]gate{unverified, paused, restoring}, c, Return) != Hold{}
	return !isHeld && c.Has != HasRejected && !c.anyMember(lacksWayBack)
}

// setBackObstructed begins the setbacks that are due, and reports whether there are any.
func (r *round) setBackObstructed() bool {
	obstructed := r.all.where(r.isObstructed)
	isOverdue := func(c *Cluster) bool { return c.ObstacleFor >= r.Deadline }
	counts := func(c *Cluster) bool { return !r.Passed && c.Has == HasUpdate && !c.excused }
	due, wave := obstructed.where(func(c *Cluster) bool { return isOverdue(c) && !counts(c) }), obstructed.where(counts)
	isLate := wave.any(isOverdue) || r.stalled(model.RolloutChanging) >= r.Deadline
	if isLate && r.maySpare(wave) {
		due = append(due, wave...)
	}
	for _, c := range due {
		c.Setback = model.Setback{At: r.Now.UnixMilli(), Why: c.Obstacle}
		if c.Has == HasUpdate || c.Has == HasGood { // the obstacle of a replaced update must not hold its fix
			c.Has, c.Setback.Revision, c.Setback.Generation = HasOlder, r.Revision, r.Generation
		}
		c.Serves, c.InWave, c.Sent, c.Unchecked = true, false, false, false
	}
	return len(due) > 0
}

// maySpare reports whether an update goes on without the obstructed clusters of its wave. Otherwise they fail it,
// because the name of an image may be wrong.
func (r *round) maySpare(wave fleet) bool {
	judges := r.all.where(func(c *Cluster) bool { return isJudge(c) && c.Obstacle == "" })
	if r.all.any(r.isSetBack) {
		judges = judges.where((*Cluster).runsUpdate)
	} else if wave.any(r.isCanary) {
		judges = judges.where(r.isCanary)
	}
	counted := r.all.where(func(c *Cluster) bool { return !c.aside && !c.Untried })
	away := len(wave) + counted.count(func(c *Cluster) bool { return c.behind() && !c.frozen() })
	return away <= r.MaxOffline.AtMost(len(counted)) && wave.count(judges.speaksFor()) == len(wave)
}

// pauseLeft returns the time until a cluster may try again. A new generation, as from a resume, ends the pause.
func (r *round) pauseLeft(c *Cluster) time.Duration {
	if !r.isSetBack(c) || c.Setback.Generation != r.Generation {
		return 0
	}
	return time.UnixMilli(c.Setback.At).Add(setbackPause).Sub(r.Now)
}

// setBack holds a cluster between two attempts.
func setBack(r *round, c *Cluster, change Change) Hold {
	if r.pauseLeft(c) <= 0 || change == Repair || c.Has == HasRejected {
		return Hold{}
	}
	return Hold{model.CauseUnprepared, SetbackText(c.Setback), UntilFactsChange}
}

// SetbackText says why a site waits after a setback.
func SetbackText(s model.Setback) string {
	return "it keeps its version, and tries again later: " + s.Why
}

// recordAttempt completes the step of a site's member with its marks. Outside a group, both are the same cluster.
func (r *round) recordAttempt(site, own *Cluster, step *Step) {
	step.ChangedFrom, step.Setback, step.GoesBack = 0, site.Setback, nil
	if site.IsUnsettled {
		step.ChangedFrom = own.ChangedFrom
	}
	switch {
	case step.Begins != 0:
		step.Setback = model.Setback{}
		if step.ChangedFrom == 0 && own.Has != HasNone && r.toleratesAbsence() {
			step.ChangedFrom = own.Revision
		}
	case site.isGoingBack():
		step.GoesBack, step.Due, step.InWave = own.WayBack, DueNeither, false
	}
}

func (r *round) toleratesAbsence() bool { return !r.AllOrNone && r.MaxOffline.AtMost(len(r.all)) > 0 }

func (c *Cluster) isGoingBack() bool {
	return c.hasSetback() && c.ChangedFrom != 0 && c.Has != HasUpdate
}
