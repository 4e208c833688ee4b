package dispatch

import (
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// rolled is what package rollout has read and decided about a deployment.
type rolled struct {
	rollout.Situation
	rollout.Decision
}

// roll decides which revision each cluster is due. places are those that will be recorded.
func (in input) roll(places []model.PlacedCluster) rolled {
	d := &in.stored.deployment
	subject := rollout.Subject{
		Deployment: d, Package: in.stored.pkg, History: in.history, Places: places, Units: in.units, Stored: in.stored.units,
		Site: in.site, Defaults: in.defaults, KnowFields: in.knowFields, Cluster: in.cluster,
	}
	if !in.desired.Unplanned {
		subject.Plan = &in.desired.Plan
	}
	subject.PlanGood = func(good model.Revision) (plan.Plan, error) { return in.planAgain(good, subject.Plan) }
	s := rollout.Read(subject)
	if subject.Plan != nil && s.Update.Revision != d.Revision {
		s.Update = in.sign(s.Update)
		in.signRejections(s.Amended, s.Update.ChangedBy)
	}
	s.Policy.Name, s.Policy.BacksUpFirst = nameOf(s.Update, d.PackageName), in.backsUpFirst
	in.doubts.restrain(&s, d.Key)
	clock := rollout.Clock{Now: in.now, Stalled: in.insight.stalled}
	var delays []time.Duration
	for i := range s.Clusters {
		c := &s.Clusters[i]
		if c.Restoring, c.Backup = in.stored.restoring[c.Name], in.backupsBefore[c.Name]; c.Unit == nil {
			continue
		}
		ref := storage.RefOf(*c.Unit)
		if c.For, c.Heard = in.insight.ran[ref], in.insight.heard[ref]; c.Unit.Successor == "" {
			c.Check = in.insight.checks[ref]
		}
		clock.Progressed = clock.Progressed || c.Has == rollout.HasUpdate && in.openedShard(*c.Unit)
		if delay, isKnown := in.insight.delays[c.Name]; c.State != rollout.Running {
			if !isKnown {
				delay.SinceProgress = in.insight.longestDelay
			}
			c.For, c.Queued = max(0, c.For-delay.InPhase), delay.Queued
			if c.Has == rollout.HasUpdate && c.Link != rollout.Offline {
				delays = append(delays, delay.SinceProgress)
			}
		}
	}
	if len(delays) > 0 { // the deadline ends when some cluster has had all of it
		clock.Stalled = max(0, clock.Stalled-slices.Min(delays))
	}
	return rolled{s, rollout.Decide(s.Policy, d.RolloutStatus, s.Clusters, clock)}
}

// assign returns the desired state in which the good revision's plan governs the clusters that are due it, and
// the places that those replace.
func (r rolled) assign(desired status.Desired, places []model.PlacedCluster) status.Desired {
	if r.GoodPlan == nil || !desired.Unplanned && r.Policy.Good == r.Policy.Revision {
		return desired
	}
	desired.Good, desired.OnGood = r.GoodPlan, map[string]bool{}
	for i, step := range r.Steps {
		desired.OnGood[r.Clusters[i].Name] = step.Due == rollout.DueGood
	}
	for _, place := range places {
		if place.Replaces != "" && desired.OnGood[place.Cluster] {
			desired.OnGood[place.Replaces] = true
		}
	}
	return desired
}

// markChecks records in the sorted units how far their soak and check have come, and returns the calls of the check.
func (r rolled) markChecks(desired status.Desired, units []model.UnitStatus) (checks []checkCall) {
	for i, step := range r.Steps {
		name := r.Clusters[i].Name
		there, due := plan.UnitsIn(units, name), desired.PlanIn(name).UnitIn(name)
		for j := range there {
			unit := &there[j]
			isDue := due != nil && unit.ID == due.ID && unit.Content() == due.Content() && step.Due != rollout.DueNeither
			switch {
			case isDue:
				unit.InWave, unit.FailsCheck = step.InWave, step.FailsCheck
			case step.Due == rollout.DueGood, unit.Unchecked:
				unit.InWave, unit.FailsCheck = false, false
			}
			unit.Unchecked = step.Unchecked // a unit that makes room passes the mark on to its successor
			if check := r.Policy.Check; isDue && step.Checks {
				if step.Unchecked {
					check = r.Policy.GoodCheck
				}
				checks = append(checks, checkCall{*unit, *check})
			}
		}
	}
	return checks
}

// renumber gives the good revision's number to the sorted units that would otherwise count as rejected, as soon as
// another revision is good.
func (r rolled) renumber(units []model.UnitStatus) {
	for i := range r.Clusters {
		c := &r.Clusters[i]
		if !c.Misnumbered {
			continue
		}
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			if there[j].Content() == c.Unit.Content() {
				there[j].Revision = r.Policy.Good
			}
		}
	}
}

// holds returns the objection that keeps each cluster from what it needs most, if there is one.
func (r rolled) holds() map[string]rollout.Hold {
	var holds map[string]rollout.Hold
	for i, step := range r.Steps {
		if hold := step.Hold(); hold.Cause != "" {
			if holds == nil {
				holds = map[string]rollout.Hold{}
			}
			holds[r.Clusters[i].Name] = hold
		}
	}
	return holds
}

// isRolledOut reports whether all units have what the plan wants, and the newest revision has passed with it.
// The older revisions don't matter then, so they need not be read.
func (in input) isRolledOut() bool {
	d, newest, p := &in.stored.deployment, in.stored.revision, &in.desired.Plan
	status := d.RolloutStatus
	if newest == nil || status == nil || status.Phase != model.RolloutComplete {
		return false
	}
	unwanted := func(u model.UnitStatus) bool {
		planned := p.UnitIn(u.Cluster)
		return planned != nil && planned.Content() != u.Content()
	}
	isNewest := newest.IsPlannedAs(p.Template, p.ClassSpec) && status.Generation == d.Generation
	return isNewest && !slices.ContainsFunc(in.units, unwanted)
}
