package decision

import (
	"cmp"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Decision is what is to be done about a deployment.
type Decision struct {
	// Desired is the input's, with the revision that each cluster is due.
	Desired status.Desired
	// Units are the records to store before any call is made.
	Units []model.UnitStatus
	// Observed is what the deployment reports.
	Observed model.DeploymentObserved
	// revision is the revision to write, if not nil.
	revision *model.Revision
	// keepFrom and dropped are the fields of storage.RecordUnitStatus that drop revisions.
	keepFrom uint64
	dropped  []uint64
	// Amended are earlier revisions to write before it.
	Amended []model.Revision
	Events  []model.Event
	// Checks are the calls in waves and after catch-ups, and Exams those that tell whether a site is sick.
	Checks, Exams []CheckCall
	// SpotChecks are those between releases.
	SpotChecks []CheckCall
	// Prepares are the clusters that are being prepared. Fetches are the units whose modules should reach their sites.
	Prepares []string
	Fetches  []model.DeploymentUnit
	// Backups has the revisions before which clusters are to have a backup now.
	Backups map[string]uint64
	// Forget means that nothing is left of a deleted deployment.
	Forget bool
	// ReturnTo is the document that replaces the deployment's in a rollback.
	ReturnTo *model.Deployment
	// Again is the time until the decision may change without an outside event; 0 means never.
	Again time.Duration
}

// decideWithPlan carries out a deployment's share of the rollout's decision.
func (in Input) decideWithPlan(roll rolled) Decision {
	old, places := in.Stored.Deployment, roll.places
	if in.Desired.Plan.DropsSites {
		places = old.PlacedOn // the previous file must find its volume again
	}
	in.Desired = roll.assign(in.Desired, places)
	d := Decision{Desired: in.Desired, Again: Sooner(roll.Again, roll.WindowChange), revision: in.revisionToStore(roll), Amended: roll.Amended}
	step := in.step(roll, places)
	if roll.Status.Phase == model.RolloutRolledBack {
		step.hold, step.withdraw = step.hold || roll.Status.Return, !roll.Status.Return
	}
	d.Units, d.ReturnTo = diff(step, in.Units, in.Now), roll.returnTo()
	roll.markRevocable(in.Units, d.Units, in.Now)
	roll.renumber(d.Units)
	in.prepare(&d, roll)
	unsaved := in.saveLeaving(&d)
	markLeaving(in.Desired.Leaving(), d.Units)
	in.markSites(&d, roll)
	facts := in.statusInput(d.Units, in.wantedBy(&roll.Update))
	facts.Places, facts.Moves, facts.Progress, facts.Holds = places, roll.moves, &roll.Status, roll.holds()
	facts.Revision, facts.RevisionName, facts.FailedIn = roll.Update.Revision, roll.Policy.Name, roll.FailedIn
	facts.Begins, facts.IsReturn = roll.begins(), roll.Policy.Rollback
	d.Observed = status.Observe(facts)
	d.Events = append(status.Events(facts, d.Observed), unsaved...)
	return d
}

func (in Input) decideDeletion() Decision {
	d := Decision{Desired: in.Desired, Units: diff(desiredStep{Desired: in.Desired, known: in.Known, open: in.Open}, in.Units, in.Now)}
	facts := in.statusInput(d.Units, in.Stored.Deployment.ChangedBy)
	if len(d.Units) == 0 {
		d.Forget = true
		d.Events = []model.Event{status.LastEvent(facts)}
		return d
	}
	d.Observed = status.Observe(facts)
	return d
}

// decideWithoutPlan leaves the rollout as it is, but still gives the good revision to the clusters that need it.
// A withdrawn member has no plan either, but it takes part in its group's revisions.
func (in Input) decideWithoutPlan(roll rolled) Decision {
	old := in.Stored.Deployment
	in.Desired = roll.assign(in.Desired, nil)
	d := Decision{Desired: in.Desired, Again: Sooner(roll.Again, roll.WindowChange), Units: diff(in.step(roll, old.PlacedOn), in.Units, in.Now)}
	roll.markRevocable(in.Units, d.Units, in.Now)
	in.prepare(&d, roll)
	in.markSites(&d, roll)
	facts := in.statusInput(d.Units, in.wantedBy(nil))
	if roll.Update.Revision != 0 {
		d.revision, d.Amended, d.ReturnTo = in.revisionToStore(roll), roll.Amended, roll.returnTo()
		facts.Progress, facts.Revision, facts.RevisionName = &roll.Status, roll.Update.Revision, roll.Policy.Name
		facts.FailedIn = roll.FailedIn
	}
	d.Observed = status.Observe(facts)
	d.Events = status.Events(facts, d.Observed)
	return d
}

// prepare adds the work beside the units' own calls to a decision.
func (in *Input) prepare(d *Decision, roll rolled) {
	d.Fetches, d.Backups = roll.unitsToFetch(&in.Desired.Plan), roll.backupsWanted()
	d.Checks = roll.markChecks(in.Desired, d.Units)
	d.Exams = roll.markExcuses(d.Units)
	d.SpotChecks = in.markSpotChecks(roll, d.Units)
	if d.revision != nil && roll.Policy.Passed && roll.Policy.Check != nil { // the good revision may just be getting its check
		d.Again = time.Millisecond
	}
	for i, step := range roll.Steps {
		if step.Prepares {
			d.Prepares = append(d.Prepares, roll.Clusters[i].Name)
		}
	}
}

// markSites completes a decision's records with the facts that belong to their sites.
func (in *Input) markSites(d *Decision, roll rolled) {
	in.markUntried(d.Units)
	in.inheritVolumes(d.Units)
	d.Again = Sooner(d.Again, in.markTroubles(d.Units, &roll.Status))
	if passed, doubted := in.History.FirstTrial(d.Units); roll.Policy.Group != "" && (passed != nil || doubted != nil) {
		d.Again = time.Millisecond
	}
}

// step returns the target of diff.
func (in Input) step(roll rolled, places []model.PlacedCluster) desiredStep {
	s := desiredStep{
		Desired: in.Desired, start: make(map[string]bool, len(roll.Steps)), places: places, known: in.Known, open: in.Open, capabilities: in.Capabilities,
		revision: roll.Policy.Revision, hold: in.Doubts.holdsAll(), withdraws: roll.Withdraws,
	}
	for i, step := range roll.Steps {
		s.start[roll.Clusters[i].Name] = step.Due != rollout.DueNeither || step.GoesBack != nil
	}
	return s
}

// guard returns a command that changes nothing, and is rejected if the deployment has changed.
func (in Input) guard() storage.RecordUnitStatus {
	d := &in.Stored.Deployment
	return storage.RecordUnitStatus{Deployment: d.Key, Generation: d.Generation, Created: *cmp.Or(d.CreatedAt, &time.Time{}), ChangedBy: d.ChangedBy}
}

// command returns the command that records a decision.
func (in Input) command(d Decision) storage.RecordUnitStatus {
	c := in.guard()
	c.Forget, c.Revision, c.Events = d.Forget, d.revision, d.Events
	c.Put, c.Remove = changes(in.Stored.Units, d.Units)
	if d.Forget {
		return c
	}
	c.KeepRevisionsFrom, c.DropRevisions = d.keepFrom, d.dropped
	if !status.SameObserved(d.Observed, in.Stored.Deployment.DeploymentObserved) || d.Observed.Defaults != in.RecordedDefaults {
		c.Observed = &d.Observed
	}
	return c
}

// wantedBy returns the author of the change to the deployment or its package, if this decision is
// the first to act on that change. Later decisions have no author. revision is the current
// revision, or nil if there is no plan.
func (in Input) wantedBy(revision *model.Revision) model.ChangedBy {
	d := in.Stored.Deployment
	switch {
	case revision != nil && revision.Revision != d.Revision:
		return revision.ChangedBy
	case d.ObservedGeneration != d.Generation:
		return d.ChangedBy
	}
	return model.ChangedBy{}
}

// statusInput returns the input of package status, with the places and the rollout as they are recorded.
func (in Input) statusInput(records []model.UnitStatus, by model.ChangedBy) status.Input {
	d := &in.Stored.Deployment
	return status.Input{
		Deployment: *d, Desired: in.Desired, Stored: in.Stored.Units, Units: in.Units, Records: records,
		Places: d.PlacedOn, Progress: d.RolloutStatus, Revision: d.Revision,
		Known: in.Known, Outage: in.Outage, Site: in.Site, Capabilities: in.Capabilities, Delays: in.Insight.Delays,
		Replicated: in.Insight.Replicated, Missing: in.Insight.Missing, Backups: in.Backups, BackedUp: in.BackedUp,
		ShardType: in.ShardType, DefaultCluster: in.DefaultCluster, RestoreIndex: in.Stored.Restore,
		CalmPeriod: in.CalmPeriod,
		Now:        in.Now, By: by, TraceID: tracing.IDOf(d.MadeBy().TraceParent),
	}
}

// Warning returns an event about the deployment in one cluster.
func (in Input) Warning(reason, cluster, message string) model.Event {
	return model.Event{
		At: in.Now, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: in.Stored.Deployment.Key, Cluster: cluster, Reason: reason, Message: message,
	}
}

// RecordsReturn reports whether a decision is the first step of a rollback. The second step follows
// at once.
func (d Decision) RecordsReturn(in Input) bool {
	before, now := in.Stored.Deployment.RolloutStatus, d.Observed.RolloutStatus
	return now != nil && now.Phase == model.RolloutRolledBack && !status.SameRollout(before, now)
}

// MendsIn reports whether a change in a cluster is no release: the cluster gets a good revision, or takes over from another.
func (d *Decision) MendsIn(cluster string) bool {
	s := d.Observed.RolloutStatus
	isRolledOut := s != nil && s.Phase == model.RolloutComplete
	isRollingBack := s != nil && (s.Phase == model.RolloutRolledBack || s.Return)
	getsGoodRevision := isRolledOut || isRollingBack || d.Desired.Earlier[cluster] != nil
	takesOver := slices.ContainsFunc(d.Observed.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster && p.Replaces != "" })
	return !d.Desired.Deleting && (getsGoodRevision || takesOver)
}

// Sooner returns the shorter of two waits; 0 means forever.
func Sooner(a, b time.Duration) time.Duration {
	if a == 0 || b != 0 && b < a {
		return b
	}
	return a
}
