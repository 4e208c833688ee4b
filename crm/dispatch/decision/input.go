package decision

import (
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/crm/status"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Input holds all inputs of a decision about a deployment.
type Input struct {
	Stored Stored
	// Units are Stored.Units, updated with the latest results.
	Units   []model.UnitStatus
	Desired status.Desired
	// Defaults and CalmPeriod come from the dispatcher's configuration.
	Defaults   rollout.Defaults
	CalmPeriod time.Duration
	// Cluster returns the document of a cluster.
	Cluster func(name string) model.Cluster
	// Known reports whether a cluster exists, and Open whether it may be called. Outage returns
	// its outage, or nil if it is reachable.
	Known, Open func(cluster string) bool
	Outage      func(cluster string) *status.Outage
	Site        func(cluster string) rollout.Site
	// History holds the stored revisions, or only the newest if the others don't matter.
	History rollout.History
	// PlanAgain plans a revision for the places of update, and matches it with units. update may be nil.
	PlanAgain func(revision model.Revision, update *plan.Plan) (plan.Plan, error)
	// Capabilities returns how a cluster's CRM handles units, as far as the state's format allows. AllCapabilities
	// has no such limit.
	Capabilities, AllCapabilities func(cluster string) plan.Capabilities
	// Doubts says what the verification of the units forbids.
	Doubts doubts
	// ShardType is the shard type of the data grids if the deployment does not set one.
	ShardType string
	// RecordedDefaults are the deployment's defaults in the store. Stored.Deployment has those that are to be recorded.
	RecordedDefaults model.DeploymentDefaults
	// DefaultCluster is the cluster to use if the deployment does not specify a placement.
	DefaultCluster string
	// NeedsFormat means that the state must be raised to storage.ContentFormat before the decision is recorded.
	NeedsFormat bool
	// Now is the time to record. Waits are measured with the insight instead.
	Now     time.Time
	Insight Insight
	// Backups and BackedUp are the state of the scheduled backups, and their condition if there is one.
	Backups  model.BackupStatus
	BackedUp []model.Condition
	// BacksUpFirst means that changes wait for backups, and BackupsBefore has the state of those.
	BacksUpFirst  bool
	BackupsBefore map[string]rollout.Backup
	// CollectsChanges means that a site may have writes that must reach the feed before its unit leaves.
	CollectsChanges bool
	// AsksSites means that changes wait for exams and downloads. A rehearsal has no sites to ask.
	AsksSites bool
	// group holds the inputs of all members. Group.Decide sets it.
	group Group
}

// Stored is everything that is recorded about a deployment.
type Stored struct {
	Deployment model.Deployment
	// Package is nil when the package is gone. It may lack what concerns only other deployments.
	Package *model.Package
	Units   []model.UnitStatus // sorted
	// Revision is the deployment's newest revision, or nil if there is none yet.
	Revision *model.Revision
	// Restore is the result of storage.RestoreToVerify.
	Restore uint64
	// Restoring has the clusters whose objects are being restored.
	Restoring map[string]rollout.Restoring
	// Index and Format describe the state that this was read from.
	Index  uint64
	Format int
}

// Insight is what a run knows about a deployment in addition to the records. Decisions use it.
type Insight struct {
	// Stalled is how long the rollout has made no progress.
	Stalled time.Duration
	// InPhase is how long each unit has been in its phase. It is set only if the deployment has a rollout
	// section, or clusters are behind.
	InPhase map[storage.UnitRef]time.Duration
	// Delays says how long the changes have waited for their turns, by cluster. LongestDelay is the longest of
	// those waits since the rollout's last progress.
	Delays       map[string]status.Delay
	LongestDelay time.Duration
	// Checks, Exams and SpotChecks hold the results of the calls that a Decision has asked for.
	Checks, Exams, SpotChecks map[storage.UnitRef]rollout.Check
	// Preparing is how long each cluster has been prepared, and Fetches has their downloads.
	Preparing map[string]time.Duration
	Fetches   map[string]Fetch
	// Messages holds the clusters' latest messages about units that are not running. It is set only
	// during a rollout.
	Messages map[storage.UnitRef]string
	// Replicated is the verdict on whether the data grids copy objects, or "". Missing names an example if it is False.
	Replicated model.ConditionStatus
	Missing    string
}

// IsNew reports whether a deployment has never been reconciled.
func IsNew(d model.Deployment) bool {
	return d.ObservedGeneration == 0 && d.Revision == 0 && len(d.PlacedOn) == 0
}
