package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// decision is what is to be done about a deployment.
type decision struct {
	// desired is the input's, with the revision that each cluster is due.
	desired desiredState
	// units are the records to store before any call is made.
	units []model.UnitStatus
	// observed is what the deployment reports.
	observed model.DeploymentObserved
	// revision is the revision to write, if not nil.
	revision *model.Revision
	// name is the revision's display name.
	name   string
	events []model.Event
	// checks are the units in which the rollout's check is to be called.
	checks []model.UnitStatus
	// forget means that nothing is left of a deleted deployment.
	forget bool
	// returnTo is the document that replaces the deployment's in a rollback.
	returnTo *model.Deployment
	// again is the time until the decision may change without an outside event; 0 means never.
	again time.Duration
}

// decide works out what is to be done. It is pure.
func decide(in input) decision {
	switch {
	case in.desired.deleting:
		return in.decideDeletion()
	case in.desired.unplanned:
		return in.decideWithoutPlan()
	}
	old := in.stored.deployment
	places, moves := settlePlaces(old.PlacedOn, in.desired.plan.Placed, in.units)
	roll := in.roll(places)
	if in.desired.plan.DropsSites {
		places = old.PlacedOn // the previous file must find its volume again
	}
	in.desired = roll.assign(in.desired, places)
	d := decision{desired: in.desired, again: roll.Again, name: roll.Policy.Name, revision: in.revisionToStore(roll)}
	step := in.step(roll, places)
	if roll.Status.Phase == model.RolloutRolledBack {
		step.hold, step.withdraw = step.hold || roll.Status.Return, !roll.Status.Return
		if sameRollout(old.RolloutStatus, &roll.Status) {
			d.returnTo = roll.Restored // the decision to roll back is already recorded
		}
	}
	d.units = diff(step, in.units, in.now)
	d.checks = roll.markWave(&in.desired.plan, d.units)
	markLeaving(in.desired.leaving(), d.units)
	in.markUntried(d.units)
	in.by = in.wantedBy(&roll.Update)
	d.observed = in.observe(view{records: d.units, places: places, progress: &roll.Status, revision: roll.Update.Revision, holds: roll.holds()})
	d.events = in.planEvents(d, moves)
	return d
}

func (in input) decideDeletion() decision {
	d := decision{desired: in.desired, units: diff(desiredStep{desiredState: in.desired, known: in.known, open: in.open}, in.units, in.now)}
	if len(d.units) == 0 {
		d.forget = true
		in.by = in.stored.deployment.ChangedBy
		d.events = []model.Event{in.event(model.EventNormal, ReasonDeleted, "all units are gone")}
		return d
	}
	old := in.stored.deployment
	d.observed = in.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	return d
}

// decideWithoutPlan leaves the rollout as it is, but still gives the good revision to the clusters that need it.
func (in input) decideWithoutPlan() decision {
	old := in.stored.deployment
	var roll rolled
	if in.desired.mayRepair() {
		roll = in.roll(old.PlacedOn)
		in.desired = roll.assign(in.desired, nil)
	}
	d := decision{desired: in.desired, again: roll.Again, units: diff(in.step(roll, old.PlacedOn), in.units, in.now)}
	in.markUntried(d.units)
	d.observed = in.observe(view{records: d.units, places: old.PlacedOn, progress: old.RolloutStatus, revision: old.Revision})
	in.by = in.wantedBy(nil)
	d.events = in.planEvents(d, nil)
	return d
}

// step returns the target of diff.
func (in input) step(roll rolled, places []model.PlacedCluster) desiredStep {
	s := desiredStep{
		desiredState: in.desired, start: map[string]bool{}, places: places, known: in.known, open: in.open, capabilities: in.capabilities,
		revision: roll.Policy.Revision, goodRevision: roll.Policy.Good, hold: in.doubts.holdsAll(),
	}
	for i, step := range roll.Steps {
		s.start[roll.Clusters[i].Name] = step.Due != rollout.DueNeither
	}
	return s
}

// command returns the command to record, or nil if everything is already recorded.
func (in input) command(d decision) *storage.RecordUnitStatus {
	c := storage.RecordUnitStatus{
		Deployment: in.stored.deployment.Key, Generation: in.stored.deployment.Generation,
		Forget: d.forget, Revision: d.revision, Events: d.events, ChangedBy: in.stored.deployment.ChangedBy,
	}
	if made := in.stored.deployment.CreatedAt; made != nil {
		c.Created = *made
	}
	c.Put, c.Remove = changes(in.stored.units, d.units)
	if d.forget {
		return &c
	}
	if d.revision != nil && d.revision.Revision > keptRevisions {
		c.KeepRevisionsFrom = d.revision.Revision - keptRevisions + 1
	}
	if !sameObserved(d.observed, in.stored.deployment.DeploymentObserved) {
		c.Observed = &d.observed
	}
	if len(c.Put) == 0 && len(c.Remove) == 0 && c.Observed == nil && c.Revision == nil && len(c.Events) == 0 {
		return nil
	}
	return &c
}
