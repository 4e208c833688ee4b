package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// decision is what is to be done about a deployment.
type decision struct {
	// desired is the input's, with the revision that each cluster is due.
	desired status.Desired
	// units are the records to store before any call is made.
	units []model.UnitStatus
	// observed is what the deployment reports.
	observed model.DeploymentObserved
	// revision is the revision to write, if not nil.
	revision *model.Revision
	// amended are earlier revisions to write before it.
	amended []model.Revision
	events  []model.Event
	checks  []checkCall
	// fetches are the units whose modules should reach their sites before the windows open.
	fetches []model.DeploymentUnit
	// backups has the revisions before which clusters are to have a backup now.
	backups map[string]uint64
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
	case in.desired.Deleting:
		return in.decideDeletion()
	case in.desired.Unplanned:
		return in.decideWithoutPlan()
	}
	old := in.stored.deployment
	places, moves := settlePlaces(old.PlacedOn, in.desired.Plan.Placed, in.units)
	roll := in.roll(places)
	if in.desired.Plan.DropsSites {
		places = old.PlacedOn // the previous file must find its volume again
	}
	in.desired = roll.assign(in.desired, places)
	d := decision{desired: in.desired, again: sooner(roll.Again, roll.WindowChange), revision: in.revisionToStore(roll), amended: roll.Amended}
	step := in.step(roll, places)
	if roll.Status.Phase == model.RolloutRolledBack {
		step.hold, step.withdraw = step.hold || roll.Status.Return, !roll.Status.Return
		if status.SameRollout(old.RolloutStatus, &roll.Status) {
			d.returnTo = roll.Restored // the decision to roll back is already recorded
		}
	}
	d.units = diff(step, in.units, in.now)
	roll.markRevocable(in.units, d.units, in.now)
	roll.renumber(d.units)
	d.fetches, d.backups = roll.unitsToFetch(&in.desired.Plan), roll.backupsWanted()
	d.checks = roll.markChecks(in.desired, d.units)
	unsaved := in.saveLeaving(&d)
	markLeaving(in.desired.Leaving(), d.units)
	in.markUntried(d.units)
	facts := in.statusInput(d.units, in.wantedBy(&roll.Update))
	facts.Places, facts.Moves, facts.Progress, facts.Holds = places, moves, &roll.Status, roll.holds()
	facts.Revision, facts.RevisionName = roll.Update.Revision, roll.Policy.Name
	d.observed = status.Observe(facts)
	d.events = append(status.Events(facts, d.observed), unsaved...)
	return d
}

func (in input) decideDeletion() decision {
	d := decision{desired: in.desired, units: diff(desiredStep{Desired: in.desired, known: in.known, open: in.open}, in.units, in.now)}
	facts := in.statusInput(d.units, in.stored.deployment.ChangedBy)
	if len(d.units) == 0 {
		d.forget = true
		d.events = []model.Event{status.LastEvent(facts)}
		return d
	}
	d.observed = status.Observe(facts)
	return d
}

// decideWithoutPlan leaves the rollout as it is, but still gives the good revision to the clusters that need it.
func (in input) decideWithoutPlan() decision {
	old := in.stored.deployment
	var roll rolled
	if in.desired.MayRepair() {
		roll = in.roll(old.PlacedOn)
		in.desired = roll.assign(in.desired, nil)
	}
	d := decision{desired: in.desired, again: sooner(roll.Again, roll.WindowChange), units: diff(in.step(roll, old.PlacedOn), in.units, in.now)}
	roll.markRevocable(in.units, d.units, in.now)
	d.backups, d.checks = roll.backupsWanted(), roll.markChecks(in.desired, d.units)
	in.markUntried(d.units)
	facts := in.statusInput(d.units, in.wantedBy(nil))
	d.observed = status.Observe(facts)
	d.events = status.Events(facts, d.observed)
	return d
}

// step returns the target of diff.
func (in input) step(roll rolled, places []model.PlacedCluster) desiredStep {
	s := desiredStep{
		Desired: in.desired, start: make(map[string]bool, len(roll.Steps)), places: places, known: in.known, open: in.open, capabilities: in.capabilities,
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
	c.KeepRevisionsFrom, c.DropRevisions = in.revisionsToDrop(d)
	if !status.SameObserved(d.observed, in.stored.deployment.DeploymentObserved) {
		c.Observed = &d.observed
	}
	if len(c.Put) == 0 && len(c.Remove) == 0 && c.Observed == nil && c.Revision == nil && len(c.Events) == 0 {
		return nil
	}
	return &c
}

// wantedBy returns the author of the change to the deployment or its package, if this decision is
// the first to act on that change. Later decisions have no author. revision is the current
// revision, or nil if there is no plan.
func (in input) wantedBy(revision *model.Revision) model.ChangedBy {
	d := in.stored.deployment
	switch {
	case revision != nil && revision.Revision != d.Revision:
		return revision.ChangedBy
	case d.ObservedGeneration != d.Generation:
		return d.ChangedBy
	}
	return model.ChangedBy{}
}

// statusInput returns the input of package status, with the places and the rollout as they are recorded.
func (in input) statusInput(records []model.UnitStatus, by model.ChangedBy) status.Input {
	d := &in.stored.deployment
	return status.Input{
		Deployment: *d, Desired: in.desired, Stored: in.stored.units, Units: in.units, Records: records,
		Places: d.PlacedOn, Progress: d.RolloutStatus, Revision: d.Revision,
		Known: in.known, Outage: in.outage, Site: in.site, Capabilities: in.capabilities, Delays: in.insight.delays,
		Replicated: in.insight.replicated, Missing: in.insight.missing, Backups: in.backups, BackedUp: in.backedUp,
		ShardType: in.shardType, DefaultCluster: in.defaultCluster, RestoreIndex: in.stored.restore,
		CalmPeriod: in.calmPeriod, ProgressDeadline: in.defaults.Deadline,
		Now: in.now, By: by, TraceID: tracing.IDOf(d.MadeBy().TraceParent),
	}
}

// warning returns an event about the deployment in one cluster.
func (in input) warning(reason, cluster, message string) model.Event {
	return model.Event{
		At: in.now, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: in.stored.deployment.Key, Cluster: cluster, Reason: reason, Message: message,
	}
}
