package rollout

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// A setback happens when a site still serves its old version, but cannot pull an image or lacks capacity for the new
// pods. At the progress deadline, the site is taken out of its wave (the clusters that change together), and its change
// is reverted. In a group of deployments that share one rollout, the change is reverted for all of them (the members).
// Otherwise the kubelet could finish the change at any time of the day, even outside the site's maintenance window.

// setbackPause is how long a site waits after a setback before it tries again. A site with a nightly window thus makes
// one attempt each night.
const setbackPause = 6 * time.Hour

// EarlierRevision is a revision before the newest one, with its plan.
type EarlierRevision struct {
	Revision uint64
	Plan     *plan.Plan
}

// Attempt describes the last change of a cluster, as its unit records show it.
type Attempt struct {
	// ChangedFrom is the revision that served before the change. Setback is set if the change was reverted because its
	// pods could not start. Both are copied from the unit records.
	ChangedFrom uint64
	Setback     model.Setback
	// StartObstacle says why the site cannot start the new pods while the old ones serve, or is "". ObstacleAge is how
	// long that has been so.
	StartObstacle string
	ObstacleAge   time.Duration
	// ChangeUnfinished means that some unit is still starting, or has a StartObstacle.
	ChangeUnfinished bool
	// RevertTarget is the revision ChangedFrom with its plan. It is set only if the site may have to go back to that
	// revision, and is allowed to.
	RevertTarget *EarlierRevision
}

func (s *DeploymentInput) attemptIn(c *Cluster) (a Attempt) {
	there := plan.UnitsIn(s.Units, c.Name)
	if len(there) == 0 { // a unit has just made room for its successor
		there = plan.UnitsIn(s.StoredUnits, c.Name)
	}
	for i := range there {
		u := &there[i]
		a.ChangedFrom, a.Setback = cmp.Or(a.ChangedFrom, u.ChangedFrom), cmp.Or(a.Setback, u.Setback)
		isChanged, oldPodsServe := u.ChangedFrom != 0 && u.Revision > u.ChangedFrom, c.Serves || u.Stuck && u.GridPod != ""
		switch {
		case lacksImageOrSpace(u) && (isChanged && oldPodsServe || u.Untried):
			a.ChangeUnfinished, a.StartObstacle, a.ObstacleAge = true, cmp.Or(u.Message, u.Reason), s.Now.Sub(u.LastTransitionTime)
		case u.Successor != "", u.Phase == model.UnitPending, u.Phase == model.UnitDeploying && !u.Stuck:
			a.ChangeUnfinished = true
		}
	}
	return a
}

func lacksImageOrSpace(u *model.UnitStatus) bool {
	reasons := []string{model.ReasonImagePullFailed, model.ReasonPullSecretSuspected, model.ReasonPodsRefused, model.ReasonUnschedulable}
	return u.Failing() && slices.Contains(reasons, u.Reason)
}

// findRevertTargets sets RevertTarget for all members, at each site where some member has a StartObstacle or a setback.
func (all subjects) findRevertTargets(found Group) {
	needed := map[string]bool{}
	for i := range found {
		for j := range found[i].Clusters {
			if c := &found[i].Clusters[j]; c.StartObstacle != "" || c.hasSetback() {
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
				c.RevertTarget = &EarlierRevision{c.ChangedFrom, p}
			}
		}
	}
}

// planOf returns the plan of a stored revision. The plan is empty if no cluster may get that revision.
func (s *DeploymentInput) planOf(h History, number uint64) *plan.Plan {
	if r := h.Find(number); r != nil && r.Class != nil && !h.Rejects(number) {
		if made, err := s.PlanGood(*r); err == nil {
			return &made
		}
	}
	return &plan.Plan{}
}

func (c *Cluster) hasSetback() bool { return c.Setback.At != 0 }

// isSetBack reports whether a cluster lacks the update (the newest revision) because its change was reverted in this
// rollout.
func (r *round) isSetBack(c *Cluster) bool {
	return c.hasSetback() && c.Setback.Revision == r.Revision && c.Has != HasUpdate
}

// isObstructed reports whether a cluster cannot start its new pods, and its change can be reverted.
func (r *round) isObstructed(c *Cluster) bool {
	if c.StartObstacle == "" || c.ChangedFrom == 0 || c.hasSetback() {
		return false
	}
	lacksWayBack := func(own *Cluster) bool { return own.ChangedFrom != 0 && own.RevertTarget == nil }
	isHeld := c.offline() || r.firstOf([]gate{unverified, paused, restoring}, c, ReturnToGood) != Hold{}
	return !isHeld && c.Has != HasRejected && !c.anyMember(lacksWayBack)
}

// setBackObstructed begins a setback in each obstructed cluster that has reached its deadline, and reports whether
// there was any.
func (r *round) setBackObstructed() bool {
	obstructed := r.all.where(r.isObstructed)
	isOverdue := func(c *Cluster) bool { return c.ObstacleAge >= r.Deadline }
	counts := func(c *Cluster) bool { return !r.Passed && c.Has == HasUpdate && !c.excused }
	due, wave := obstructed.where(func(c *Cluster) bool { return isOverdue(c) && !counts(c) }), obstructed.where(counts)
	isLate := wave.any(isOverdue) || r.stalled(model.RolloutChanging) >= r.Deadline
	if isLate && r.maySpare(wave) {
		due = append(due, wave...)
	}
	for _, c := range due {
		c.Setback = model.Setback{At: r.Now.UnixMilli(), Why: c.StartObstacle}
		if c.Has == HasUpdate || c.Has == HasGood { // the obstacle of a replaced update must not hold its fix
			c.Has, c.Setback.Revision, c.Setback.Generation = HasOlder, r.Revision, r.Generation
		}
		c.Serves, c.InWave, c.UpdateSent, c.Unchecked = true, false, false, false
	}
	return len(due) > 0
}

// maySpare reports whether the rollout may go on without the obstructed clusters of its wave. If it may not, these
// clusters make the rollout fail, because the fault may be in the revision, such as a wrong image name.
func (r *round) maySpare(wave fleet) bool {
	judges := r.all.where(func(c *Cluster) bool { return isHealthyPeer(c) && c.StartObstacle == "" })
	if r.all.any(r.isSetBack) {
		judges = judges.where((*Cluster).runsUpdate)
	} else if wave.any(r.isCanary) {
		judges = judges.where(r.isCanary)
	}
	counted := r.all.where(func(c *Cluster) bool { return !c.setAside && !c.NeverRanHere })
	away := len(wave) + counted.count(func(c *Cluster) bool { return c.behind() && !c.frozen() })
	return away <= r.MaxOffline.AtMost(len(counted)) && wave.count(judges.coversChangesOf()) == len(wave)
}

// pauseLeft returns the time until a cluster may try again after a setback. A new generation of the deployment, which a
// resume creates, ends the pause.
func (r *round) pauseLeft(c *Cluster) time.Duration {
	if !r.isSetBack(c) || c.Setback.Generation != r.Generation {
		return 0
	}
	return time.UnixMilli(c.Setback.At).Add(setbackPause).Sub(r.Now)
}

// setBack is the gate that blocks a cluster during the pause after a setback.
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

// recordAttempt sets ChangedFrom, Setback and RevertsTo in the step of one member at a site. own is the member's view
// of the site. Outside a group, site and own are the same cluster.
func (r *round) recordAttempt(site, own *Cluster, step *Step) {
	step.ChangedFrom, step.Setback, step.RevertsTo = 0, site.Setback, nil
	if site.ChangeUnfinished {
		step.ChangedFrom = own.ChangedFrom
	}
	switch {
	case step.Begins != 0:
		step.Setback = model.Setback{}
		if step.ChangedFrom == 0 && own.Has != HasNone && r.toleratesAbsence() {
			step.ChangedFrom = own.Revision
		}
	case site.isGoingBack():
		step.RevertsTo, step.Due, step.InWave = own.RevertTarget, DueNeither, false
	}
}

func (r *round) toleratesAbsence() bool { return !r.AllOrNone && r.MaxOffline.AtMost(len(r.all)) > 0 }

func (c *Cluster) isGoingBack() bool {
	return c.hasSetback() && c.ChangedFrom != 0 && c.Has != HasUpdate
}
