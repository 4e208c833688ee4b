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

// rolloutResult holds what package rollout has read and decided about a deployment.
type rolloutResult struct {
	rollout.Situation
	rollout.Decision
	// places is the placement that will be recorded, and moves lists the moves between clusters that led to it.
	places []model.PlacedCluster
	moves  []status.Movement
}

// decideRollout decides which revision each cluster should get, and returns one result for each deployment in g.
func (g Group) decideRollout() []rolloutResult {
	rolls, subjects := make([]rolloutResult, len(g)), make([]rollout.DeploymentInput, len(g))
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
	clock := rollout.Clock{Now: g[0].Now, StalledFor: g[0].LeaderState.SinceProgress}
	var delays []time.Duration
	for i := range g {
		delays = append(delays, g[i].addLeaderState(&situations[i], &clock)...)
	}
	if len(delays) > 0 { // the deadline ends when some cluster has had all of it
		clock.StalledFor = max(0, clock.StalledFor-slices.Min(delays))
	}
	rolledBack := g.automaticRollback(situations)
	for i, decided := range situations.Decide(clock) {
		decided.Status.RolledBack = rolledBack
		rolls[i].Situation, rolls[i].Decision = situations[i], decided
	}
	return rolls
}

func (in *Input) subject(places []model.PlacedCluster) rollout.DeploymentInput {
	s := rollout.DeploymentInput{
		Deployment: &in.Stored.Deployment, Package: in.Stored.Package, History: in.History, Places: places, Units: in.Units, StoredUnits: in.Stored.Units,
		Site: in.Site, Defaults: in.Defaults, Cluster: in.Cluster, Now: in.Now, Providers: in.Providers,
	}
	if !in.Desired.Unplanned {
		s.Plan = &in.Desired.Plan
	}
	s.PlanGood = func(good model.Revision) (plan.Plan, error) { return in.PlanAgain(good, s.Plan) }
	return s
}

// addLeaderState adds the leader's in-memory state, such as check results and elapsed times, to the rollout's input s
// and clock. It returns how long the changes to the newest revision have waited in the call queue, one duration for
// each cluster.
func (in *Input) addLeaderState(s *rollout.Situation, clock *rollout.Clock) (delays []time.Duration) {
	s.Policy.Name, s.Policy.BacksUpFirst = nameOf(s.Update, in.Stored.Deployment.PackageName), in.BacksUpFirst
	s.Policy.RunsPreCheck = in.WaitsForSites
	in.VerificationLimits.restrain(s, s.Key)
	clock.StalledFor = min(clock.StalledFor, in.LeaderState.SinceProgress)
	for i := range s.Clusters {
		c := &s.Clusters[i]
		c.Restoring, c.Backup = in.Stored.Restoring[c.Name], in.BackupsBefore[c.Name]
		if s.Policy.Revision == in.Stored.Deployment.Revision {
			c.Preparation.Elapsed, c.Preparation.Begun = in.LeaderState.TimePreparing[c.Name]
		}
		c.Preparation.Update, c.Preparation.Good = in.downloadOf(&in.Desired.Plan, c.Name), in.downloadOf(s.GoodPlan, c.Name)
		if c.ServingUnit != nil {
			c.PreCheck = in.LeaderState.PreChecks[storage.RefOf(*c.ServingUnit)]
		}
		if c.Unit == nil {
			continue
		}
		ref := storage.RefOf(*c.Unit)
		c.TimeInPhase, c.LastMessage = in.LeaderState.TimeInPhase[ref], in.LeaderState.Messages[ref]
		if c.Unit.Successor == "" {
			c.Check = in.LeaderState.Checks[ref]
		}
		clock.Progressed = clock.Progressed || c.Has == rollout.HasUpdate && in.openedShard(*c.Unit)
		delay, isKnown := in.LeaderState.QueueDelays[c.Name]
		if c.State != rollout.Running {
			if !isKnown {
				delay.SinceProgress = in.LeaderState.MaxQueueDelay
			}
			c.TimeInPhase, c.Queued = max(0, c.TimeInPhase-delay.InPhase), delay.Queued
			if c.Has == rollout.HasUpdate && c.Link != rollout.Offline {
				delays = append(delays, delay.SinceProgress)
			}
		}
	}
	return delays
}

// returnTo returns the deployment document to roll back to. It returns nil until the decision to roll back has been
// recorded.
func (r rolloutResult) returnTo() *model.Deployment {
	if r.Status.Phase != model.RolloutRolledBack || !status.SameRollout(r.Previous, &r.Status) {
		return nil
	}
	return r.RollbackDocument
}

// assign returns desired with Earlier filled in. Earlier gets an entry for each cluster that should run an earlier
// revision instead of the newest, and for each cluster that such a cluster replaces.
func (r rolloutResult) assign(desired status.Desired, places []model.PlacedCluster) status.Desired {
	good := &rollout.EarlierRevision{Revision: r.Policy.Good, Plan: r.GoodPlan}
	goodDiffers := r.GoodPlan != nil && (desired.Unplanned || r.Policy.Good != r.Policy.Revision)
	desired.Earlier = map[string]*rollout.EarlierRevision{}
	for i, step := range r.Steps {
		switch name := r.Clusters[i].Name; {
		case step.RevertsTo != nil:
			desired.Earlier[name] = step.RevertsTo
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

// markChecks copies the state of the rollout's check into the unit records, which must be sorted: InWave, FailsCheck
// and Unchecked. It returns the check calls to make.
func (r rolloutResult) markChecks(desired status.Desired, units []model.UnitStatus) (checks []CheckCall) {
	for i, step := range r.Steps {
		name := r.Clusters[i].Name
		there, due := plan.UnitsIn(units, name), desired.PlanIn(name).UnitIn(name)
		for j := range there {
			unit := &there[j]
			isDue := due != nil && unit.ID == due.ID && unit.Content() == due.Content() && step.Due != rollout.DueNeither
			switch {
			case isDue:
				unit.InWave, unit.FailsCheck = step.InWave, step.FailsCheck
			case step.Due == rollout.DueGood, step.RevertsTo != nil, unit.Unchecked:
				unit.InWave, unit.FailsCheck = false, false
			}
			unit.Unchecked = step.Unchecked // a unit that makes room passes the mark on to its successor
			check := r.Policy.Check
			if isDue && step.CallsCheck {
				if step.Unchecked {
					check = r.Policy.GoodCheck
				}
				checks = append(checks, CheckCall{*unit, *check})
			}
		}
	}
	return checks
}

// renumber updates the revision number in the records of units whose content does not change. units must be sorted.
//
// There are two cases. First, a unit may run the content of the good revision (the newest that has passed) under the
// number of a rejected one. It gets the good revision's number, or it would count as rejected as soon as another
// revision becomes good. Second, the unit of a group's member may already have the newest content, from an earlier
// revision that has not passed. It gets the newest revision's number when the release reaches its site.
func (r rolloutResult) renumber(units []model.UnitStatus) {
	for i := range r.Clusters {
		c, number := &r.Clusters[i], r.Policy.Good
		if c.Has == rollout.HasUpdate && !c.Unchanged && r.Steps[i].Begins == rollout.Release {
			number = r.Policy.Revision
		} else if !c.HasRejectedNumber {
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
func (r rolloutResult) begins() map[uint64][]string {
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

// holds returns, for each cluster whose next change has to wait, the reason for that wait. If several changes wait in a
// cluster, it is the reason for the most urgent one.
func (r rolloutResult) holds() map[string]rollout.Hold {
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

// isRolledOut reports whether all units run what the plan wants, and the newest revision has completed its rollout with
// that plan.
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

// CheckCall is a request to call a rollout's check method in one unit.
type CheckCall struct {
	Unit  model.UnitStatus
	Check model.RolloutCheck
}

// openedShard reports whether a data grid that is compiling modules has opened another shard since its unit's record
// was stored. That counts as progress of the rollout.
func (in Input) openedShard(unit model.UnitStatus) bool {
	stored, exists := storage.FindUnit(in.Stored.Units, storage.RefOf(unit))
	return exists && unit.Modules.Shards > stored.Modules.Shards
}
