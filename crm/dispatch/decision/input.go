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
	// Defaults and StablePeriod come from the dispatcher's configuration.
	Defaults     rollout.Defaults
	StablePeriod time.Duration
	// Cluster returns the document of a cluster.
	Cluster func(name string) model.Cluster
	// ClusterExists reports whether a cluster is registered, and MayCall whether it may be called now. Outage returns
	// the cluster's outage, or nil if it is reachable.
	ClusterExists, MayCall func(cluster string) bool
	Outage                 func(cluster string) *status.Outage
	Site                   func(cluster string) rollout.Site
	// History holds the stored revisions, or only the newest if the others don't matter.
	History rollout.History
	// Providers are the deployments of the ConstrainedPackages.
	Providers []rollout.Provider
	// PlanIndex is the Raft log index of the state from which the plan in Desired was made.
	PlanIndex uint64
	// PlanAgain plans a stored revision for the clusters that update selects, and matches the plan with the existing
	// units. update is the plan of the newest revision, and may be nil.
	PlanAgain func(revision model.Revision, update *plan.Plan) (plan.Plan, error)
	// Capabilities returns how a cluster's CRM handles units, limited to the features that the format version of the
	// stored state allows. AllCapabilities has no such limit.
	Capabilities, AllCapabilities func(cluster string) plan.Capabilities
	// VerificationLimits says which changes are forbidden because of unit records that were restored from a backup or
	// created for units found running. The limits apply while such records are unverified, or differ from what their
	// clusters run.
	VerificationLimits verificationLimits
	// ShardType is the shard type of the data grids if the deployment does not set one.
	ShardType string
	// RecordedDefaults is the deployment's set of default settings as the store has it. Stored.Deployment holds the set
	// that this reconcile will record.
	RecordedDefaults model.DeploymentDefaults
	// DefaultCluster is the cluster to use if the deployment does not specify a placement.
	DefaultCluster string
	// NeedsFormat means that the replicated state must be migrated to storage.ContentFormat before the decision is
	// recorded.
	NeedsFormat bool
	// Now is the wall-clock time to write into records. The waits and deadlines of rollouts use the durations in
	// LeaderState instead.
	Now         time.Time
	LeaderState LeaderState
	// Backups is the status of the scheduled backups. BackedUp holds the condition BackedUp, if the deployment has it.
	Backups  model.BackupStatus
	BackedUp []model.Condition
	// BacksUpFirst means that each change waits for a backup of its cluster. BackupsBefore holds the state of those
	// backups, by cluster.
	BacksUpFirst  bool
	BackupsBefore map[string]rollout.Backup
	// CollectsChanges means that the leader continuously collects the objects that sites write, and passes them on to
	// external consumers. A unit may then have writes that must be collected before it is deleted.
	CollectsChanges bool
	// WaitsForSites means that a change at a site first waits for module downloads, and for a pre-check, which tells
	// whether the site is already failing. It is false in oprc-pm rehearse, which only simulates sites.
	WaitsForSites bool
	// group holds the inputs of all deployments that are released together with this one, including this one.
	// Group.Decide sets it.
	group Group
}

// Stored is everything that is recorded about a deployment.
type Stored struct {
	Deployment model.Deployment
	// Package is nil if the package has been deleted. It may lack the parts that only other deployments use.
	Package *model.Package
	Units   []model.UnitStatus // sorted
	// Revision is the deployment's newest revision, or nil if there is none yet.
	Revision *model.Revision
	// LastRestoreIndex is the Raft log index of the newest restore of the control plane's state that requires unit
	// records to be verified, or 0; see storage.RestoreToVerify.
	LastRestoreIndex uint64
	// Restoring has the clusters whose objects are being restored.
	Restoring map[string]rollout.RestoreStage
	// Recovering has the clusters whose lost objects are being brought back.
	Recovering []string
	// Index and Format are the Raft log index and the format version of the replicated state that this was read from.
	Index  uint64
	Format int
}

// LeaderState is what the leader knows about a deployment only in memory, in addition to the stored records.
type LeaderState struct {
	// SinceProgress is how long the rollout has made no progress.
	SinceProgress time.Duration
	// TimeInPhase is how long each unit has been in its phase. It is set only if the deployment has a rollout policy
	// (Deployment.Rollout), or if some clusters run an older revision.
	TimeInPhase map[storage.UnitRef]time.Duration
	// QueueDelays says how long the deployment's changes have waited in the leader's call queue, by cluster.
	// MaxQueueDelay is the longest of those waits since the rollout's last progress.
	QueueDelays   map[string]status.Delay
	MaxQueueDelay time.Duration
	// Checks, PreChecks and SpotChecks hold the results of the check calls that the Decision fields of the same names
	// have requested.
	Checks, PreChecks, SpotChecks map[storage.UnitRef]rollout.Check
	// TimePreparing is how long each cluster has been preparing for its change, with module downloads, backups and
	// pre-checks. ModuleFetches holds the state of each cluster's module download.
	TimePreparing map[string]time.Duration
	ModuleFetches map[string]Fetch
	// Messages holds the clusters' latest messages about units that are not running. It is set only
	// during a rollout.
	Messages map[storage.UnitRef]string
	// Replicated says whether the data grids copy objects to each other, and is "" if this leader does not know yet. If
	// it is False, MissingObjects names a data grid that lacks objects.
	Replicated     model.ConditionStatus
	MissingObjects string
}

// IsNew reports whether a deployment has never been reconciled.
func IsNew(d model.Deployment) bool {
	return d.ObservedGeneration == 0 && d.Revision == 0 && len(d.PlacedOn) == 0
}
