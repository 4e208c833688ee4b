package decision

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
	// places are those that will be recorded, and moves led to them.
	places []model.PlacedCluster
	moves  []status.Movement
}

// roll decides which revision each cluster is due.
func (g Group) roll() []rolled {
	rolls, subjects := make([]rolled, len(g)), make([]rollout.Subject, len(g))
	for i := range g {
		in := &g[i]
		rolls[i].places = in.Stored.Deployment.PlacedOn
		if !in.Desired.Unplanned {
			rolls[i].places, rolls[i].moves = settlePlaces(rolls[i].places, in.Desired.Plan.Placed, in.Units)
		}
		subjects[i] = in.subject(rolls[i].places)
	}
	situations := rollout.ReadGroup(subjects)
	g.sign(situations)
	clock := rollout.Clock{Now: g[0].Now, Stalled: g[0].Insight.Stalled}
	var delays []time.Duration
	for i := range g {
		delays = append(delays, g[i].addInsight(&situations[i], &clock)...)
	}
	if len(delays) > 0 { // the deadline ends when some cluster has had all of it
		clock.Stalled = max(0, clock.Stalled-slices.Min(delays))
	}
	rolledBack := g.automaticRollback(situations)
	for i, decided := range situations.Decide(clock) {
		decided.Status.RolledBack = rolledBack
		rolls[i].Situation, rolls[i].Decision = situations[i], decided
	}
	return rolls
}

func (in *Input) subject(places []model.PlacedCluster) rollout.Subject {
	s := rollout.Subject{
		Deployment: &in.Stored.Deployment, Package: in.Stored.Package, History: in.History, Places: places, Units: in.Units, Stored: in.Stored.Units,
		Site: in.Site, Defaults: in.Defaults, Cluster: in.Cluster, Now: in.Now,
	}
	if !in.Desired.Unplanned {
		s.Plan = &in.Desired.Plan
	}
	s.PlanGood = func(good model.Revision) (plan.Plan, error) { return in.PlanAgain(good, s.Plan) }
	return s
}

// addInsight adds to a situation and its clock what only the leader knows. It returns how long the changes to the
// update have waited for their turns.
func (in *Input) addInsight(s *rollout.Situation, clock *rollout.Clock) (delays []time.Duration) {
	s.Policy.Name, s.Policy.BacksUpFirst = nameOf(s.Update, in.Stored.Deployment.PackageName), in.BacksUpFirst
	s.Policy.Examines = in.AsksSites
	in.Doubts.restrain(s, s.Key)
	clock.Stalled = min(clock.Stalled, in.Insight.Stalled)
	for i := range s.Clusters {
		c := &s.Clusters[i]
		c.Restoring, c.Backup = in.Stored.Restoring[c.Name], in.BackupsBefore[c.Name]
		if s.Policy.Revision == in.Stored.Deployment.Revision {
			c.Turn.For, c.Turn.Begun = in.Insight.Preparing[c.Name]
		}
		c.Turn.Update, c.Turn.Good = in.downloadOf(&in.Desired.Plan, c.Name), in.downloadOf(s.GoodPlan, c.Name)
		if c.Serving != nil {
			c.Exam = in.Insight.Exams[storage.RefOf(*c.Serving)]
		}
		if c.Unit == nil {
			continue
		}
		ref := storage.RefOf(*c.Unit)
		c.For, c.Heard = in.Insight.InPhase[ref], in.Insight.Messages[ref]
		if c.Unit.Successor == "" {
			c.Check = in.Insight.Checks[ref]
		}
		clock.Progressed = clock.Progressed || c.Has == rollout.HasUpdate && in.openedShard(*c.Unit)
		delay, isKnown := in.Insight.Delays[c.Name]
		if c.State != rollout.Running {
			if !isKnown {
				delay.SinceProgress = in.Insight.LongestDelay
			}
			c.For, c.Queued = max(0, c.For-delay.InPhase), delay.Queued
			if c.Has == rollout.HasUpdate && c.Link != rollout.Offline {
				delays = append(delays, delay.SinceProgress)
			}
		}
	}
	return delays
}

// returnTo returns the document of a rollback, once the decision to roll back is recorded.
func (r rolled) returnTo() *model.Deployment {
	if r.Status.Phase != model.RolloutRolledBack || !status.SameRollout(r.Previous, &r.Status) {
		return nil
	}
	return r.Restored
}

// assign returns the desired state in which earlier revisions govern the clusters that are due them, and
// the places that those replace.
func (r rolled) assign(desired status.Desired, places []model.PlacedCluster) status.Desired {
	good := &rollout.Earlier{Revision: r.Policy.Good, Plan: r.GoodPlan}
	goodDiffers := r.GoodPlan != nil && (desired.Unplanned || r.Policy.Good != r.Policy.Revision)
	desired.Earlier = map[string]*rollout.Earlier{}
	for i, step := range r.Steps {
		switch name := r.Clusters[i].Name; {
		case step.GoesBack != nil:
			desired.Earlier[name] = step.GoesBack
		case step.Due == rollout.DueGood && goodDiffers:
			desired.Earlier[name] = good
		}
	}
	for _, place := range places {
		if earlier := desired.Earlier[place.Cluster]; place.Replaces != "" && earlier != nil {
			desired.Earlier[place.Replaces] = earlier
		}
	}
	return desired
}

// markChecks records in the sorted units how far their soak and check have come, and returns the calls of the check.
func (r rolled) markChecks(desired status.Desired, units []model.UnitStatus) (checks []CheckCall) {
	for i, step := range r.Steps {
		name := r.Clusters[i].Name
		there, due := plan.UnitsIn(units, name), desired.PlanIn(name).UnitIn(name)
		for j := range there {
			unit := &there[j]
			isDue := due != nil && unit.ID == due.ID && unit.Content() == due.Content() && step.Due != rollout.DueNeither
			switch {
			case isDue:
				unit.InWave, unit.FailsCheck = step.InWave, step.FailsCheck
			case step.Due == rollout.DueGood, step.GoesBack != nil, unit.Unchecked:
				unit.InWave, unit.FailsCheck = false, false
			}
			unit.Unchecked = step.Unchecked // a unit that makes room passes the mark on to its successor
			check := r.Policy.Check
			if isDue && step.Checks {
				if step.Unchecked {
					check = r.Policy.GoodCheck
				}
				checks = append(checks, CheckCall{*unit, *check})
			}
		}
	}
	return checks
}

// renumber gives new numbers to sorted units that keep their content. A unit gets the good revision's if it would
// otherwise count as rejected, as soon as another revision is good. A group's member gets the update's with the release
// of its site, if it has its content from a revision that has not passed.
func (r rolled) renumber(units []model.UnitStatus) {
	for i := range r.Clusters {
		c, number := &r.Clusters[i], r.Policy.Good
		if c.Has == rollout.HasUpdate && !c.Unchanged && r.Steps[i].Begins == rollout.Release {
			number = r.Policy.Revision
		} else if !c.Misnumbered {
			continue
		}
		there := plan.UnitsIn(units, c.Name)
		for j := range there {
			if there[j].Content() == c.Unit.Content() {
				there[j].Revision = number
			}
		}
	}
}

// begins returns the clusters whose units begin to change, by the revision that they get.
func (r rolled) begins() map[uint64][]string {
	begins := map[uint64][]string{}
	for i, step := range r.Steps {
		number := r.Policy.Good
		if step.Due == rollout.DueUpdate {
			number = r.Policy.Revision
		}
		if step.Begins != 0 && step.Begins != rollout.Repair {
			begins[number] = append(begins[number], r.Clusters[i].Name)
		}
	}
	return begins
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
func (in Input) isRolledOut() bool {
	d, newest, p := &in.Stored.Deployment, in.Stored.Revision, &in.Desired.Plan
	status := d.RolloutStatus
	if newest == nil || status == nil || status.Phase != model.RolloutComplete {
		return false
	}
	unwanted := func(u model.UnitStatus) bool {
		planned := p.UnitIn(u.Cluster)
		return planned != nil && planned.Content() != u.Content() || u.ChangedFrom != 0
	}
	isNewest := newest.IsPlannedAs(p.Template, p.ClassSpec) && status.Generation == d.Generation
	return isNewest && !slices.ContainsFunc(in.Units, unwanted)
}

// CheckCall is a check that is to be called in a unit.
type CheckCall struct {
	Unit  model.UnitStatus
	Check model.RolloutCheck
}

// openedShard reports whether a compiling data grid has opened a shard since its unit was stored.
func (in Input) openedShard(unit model.UnitStatus) bool {
	stored, exists := storage.FindUnit(in.Stored.Units, storage.RefOf(unit))
	return exists && unit.Modules.Shards > stored.Modules.Shards
}
