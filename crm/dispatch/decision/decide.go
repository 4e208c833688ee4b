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

// Decision holds what a reconcile must store for a deployment, and which work it must start afterward.
type Decision struct {
	// Desired is Input.Desired, extended with the revision that each cluster should get.
	Desired status.Desired
	// Units are the records to store before any call is made.
	Units []model.UnitStatus
	// Observed is the deployment's new status.
	Observed model.DeploymentObserved
	// revision is the revision to write, if not nil.
	revision *model.Revision
	// keepFrom and dropped select the stored revisions to delete: all that are older than keepFrom, and those listed in
	// dropped.
	keepFrom uint64
	dropped  []uint64
	// AmendedRevisions are earlier revisions that have changed, for example by being rejected. They are written before
	// the new revision.
	AmendedRevisions []model.Revision
	Events           []model.Event
	// Checks are the calls of the rollout's check method. They go to the units in the current wave (the batch of
	// clusters that is being changed), and to units that have caught up with the good revision, the newest one that has
	// passed. PreChecks are the check calls before a release, which tell whether a site was already failing.
	Checks, PreChecks []CheckCall
	// SpotChecks are the calls of the running revision's check between releases.
	SpotChecks []CheckCall
	// PreparingClusters are the clusters that are being prepared for a change by module downloads, backups and
	// pre-checks. ModuleFetches are the units whose modules their sites should download in advance.
	PreparingClusters []string
	ModuleFetches     []model.DeploymentUnit
	// Backups holds the clusters that need a backup now, each with the revision that the backup must precede.
	Backups map[string]uint64
	// RemoveDeployment means that a deleted deployment has no units left, so it is removed from the store.
	RemoveDeployment bool
	// RollbackTo is the document that replaces the deployment's current document in a rollback. It is nil otherwise.
	RollbackTo *model.Deployment
	// RequeueAfter is the time until the decision may change without an outside event; 0 means never.
	RequeueAfter time.Duration
}

// decideWithPlan returns the decision for a deployment that has a plan. It applies the rollout's result to the
// deployment's unit records, status and events.
func (in Input) decideWithPlan(roll rolloutResult) Decision {
	old, places := in.Stored.Deployment, roll.places
	if in.Desired.Plan.DropsSites {
		places = old.PlacedOn // the previous file must find its volume again
	}
	in.Desired = roll.assign(in.Desired, places)
	d := Decision{Desired: in.Desired, RequeueAfter: Sooner(roll.RequeueAfter, roll.UntilWindowChange), revision: in.revisionToStore(roll), AmendedRevisions: roll.Amended}
	step := in.step(roll, places)
	if roll.Status.Phase == model.RolloutRolledBack {
		step.hold, step.withdraw = step.hold || roll.Status.Return, !roll.Status.Return
	}
	d.Units, d.RollbackTo = diff(step, in.Units, in.Now), roll.returnTo()
	roll.markRevocable(in.Units, d.Units, in.Now)
	roll.renumber(d.Units)
	in.prepare(&d, roll)
	unsaved := in.saveLeaving(&d)
	markLeaving(in.Desired.LeavingUnits(), d.Units)
	in.markSites(&d, roll)
	facts := in.statusInput(d.Units, in.wantedBy(&roll.Update))
	facts.Places, facts.Moves, facts.Progress, facts.Holds = places, roll.moves, &roll.Status, roll.holds()
	facts.Revision, facts.RevisionName, facts.FailedIn = roll.Update.Revision, roll.Policy.Name, roll.FailedIn
	facts.Begins, facts.IsRollback = roll.begins(), roll.Policy.Rollback
	d.Observed = status.Observe(facts)
	d.Events = append(status.Events(facts, d.Observed), unsaved...)
	return d
}

func (in Input) decideDeletion() Decision {
	d := Decision{Desired: in.Desired, Units: diff(desiredStep{Desired: in.Desired, known: in.ClusterExists, open: in.MayCall}, in.Units, in.Now)}
	facts := in.statusInput(d.Units, in.Stored.Deployment.ChangedBy)
	if len(d.Units) == 0 {
		d.RemoveDeployment = true
		d.Events = []model.Event{status.DeletedEvent(facts)}
		return d
	}
	d.Observed = status.Observe(facts)
	return d
}

// decideWithoutPlan returns the decision for a deployment that has no plan. It leaves the rollout as it is, but still
// gives the good revision (the newest one that has passed) to the clusters that need it. A deployment that was
// withdrawn from its group has no plan either, but it still takes part in the group's revisions.
func (in Input) decideWithoutPlan(roll rolloutResult) Decision {
	old := in.Stored.Deployment
	in.Desired = roll.assign(in.Desired, nil)
	d := Decision{Desired: in.Desired, RequeueAfter: Sooner(roll.RequeueAfter, roll.UntilWindowChange), Units: diff(in.step(roll, old.PlacedOn), in.Units, in.Now)}
	roll.markRevocable(in.Units, d.Units, in.Now)
	in.prepare(&d, roll)
	in.markSites(&d, roll)
	facts := in.statusInput(d.Units, in.wantedBy(nil))
	if roll.Update.Revision != 0 {
		d.revision, d.AmendedRevisions, d.RollbackTo = in.revisionToStore(roll), roll.Amended, roll.returnTo()
		facts.Progress, facts.Revision, facts.RevisionName = &roll.Status, roll.Update.Revision, roll.Policy.Name
		facts.FailedIn = roll.FailedIn
	}
	d.Observed = status.Observe(facts)
	d.Events = status.Events(facts, d.Observed)
	return d
}

// prepare adds module downloads, backups and check calls to a decision.
func (in *Input) prepare(d *Decision, roll rolloutResult) {
	d.ModuleFetches, d.Backups = roll.unitsToFetch(&in.Desired.Plan), roll.backupsWanted()
	d.Checks = roll.markChecks(in.Desired, d.Units)
	d.PreChecks = roll.markExcuses(d.Units)
	d.SpotChecks = in.markSpotChecks(roll, d.Units)
	if d.revision != nil && roll.Policy.Passed && roll.Policy.Check != nil { // the good revision may just be getting its check
		d.RequeueAfter = time.Millisecond
	}
	for i, step := range roll.Steps {
		if step.IsPreparing {
			d.PreparingClusters = append(d.PreparingClusters, roll.Clusters[i].Name)
		}
	}
}

// markSites completes a decision's unit records with the facts that outlive a unit at its site: whether the class has
// ever run there, the state of its PersistentVolumeClaim, and why the class fails there, if it does.
func (in *Input) markSites(d *Decision, roll rolloutResult) {
	in.markUntried(d.Units)
	in.inheritVolumes(d.Units)
	in.markVersions(d.Units, roll)
	d.RequeueAfter = Sooner(d.RequeueAfter, in.markTroubles(d.Units, &roll.Status))
	if passed, doubted := in.History.EvaluateUntried(d.Units); roll.Policy.Group != "" && (passed != nil || doubted != nil) {
		d.RequeueAfter = time.Millisecond
	}
}

// step returns the state that diff moves the unit records toward: the desired state, limited to the clusters that the
// rollout has reached.
func (in Input) step(roll rolloutResult, places []model.PlacedCluster) desiredStep {
	s := desiredStep{
		Desired: in.Desired, start: make(map[string]bool, len(roll.Steps)), places: places, known: in.ClusterExists, open: in.MayCall, capabilities: in.Capabilities,
		revision: roll.Policy.Revision, hold: in.VerificationLimits.blocksAll(), withdraws: roll.Withdraws,
	}
	for i, step := range roll.Steps {
		s.start[roll.Clusters[i].Name] = step.Due != rollout.DueNeither || step.RevertsTo != nil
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
	c.Forget, c.Revision, c.Events = d.RemoveDeployment, d.revision, d.Events
	c.Put, c.Remove = changes(in.Stored.Units, d.Units)
	if d.RemoveDeployment {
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

// statusInput returns the input for the Go package status, which computes a deployment's status and events. It uses the
// recorded placement and rollout status, which the caller may override.
func (in Input) statusInput(records []model.UnitStatus, by model.ChangedBy) status.Input {
	d := &in.Stored.Deployment
	return status.Input{
		Deployment: *d, Desired: in.Desired, Stored: in.Stored.Units, Units: in.Units, Records: records,
		Places: d.PlacedOn, Progress: d.RolloutStatus, Revision: d.Revision,
		Known: in.ClusterExists, Outage: in.Outage, Site: in.Site, Capabilities: in.Capabilities, Delays: in.LeaderState.QueueDelays,
		Replicated: in.LeaderState.Replicated, Missing: in.LeaderState.MissingObjects, Backups: in.Backups, BackedUp: in.BackedUp,
		ShardType: in.ShardType, DefaultCluster: in.DefaultCluster, RestoreIndex: in.Stored.LastRestoreIndex,
		StablePeriod: in.StablePeriod,
		Now:          in.Now, By: by, TraceID: tracing.TraceIDOf(d.MadeBy().TraceParent),
	}
}

// Warning returns a Warning event about the deployment in one cluster.
func (in Input) Warning(reason, cluster, message string) model.Event {
	return model.Event{
		At: in.Now, Type: model.EventWarning, Kind: model.EventAboutDeployment, Name: in.Stored.Deployment.Key, Cluster: cluster, Reason: reason, Message: message,
	}
}

// BeginsRollback reports whether a decision is the first step of a rollback, which only records the decision to roll
// back. The second step, which restores the earlier deployment document, follows at once.
func (d Decision) BeginsRollback(in Input) bool {
	before, now := in.Stored.Deployment.RolloutStatus, d.Observed.RolloutStatus
	return now != nil && now.Phase == model.RolloutRolledBack && !status.SameRollout(before, now)
}

// IsRepairIn reports whether the change in a cluster is a repair and not a release: the cluster gets a revision that
// has already passed, or takes over from another cluster.
func (d *Decision) IsRepairIn(cluster string) bool {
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
