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
	// PlanAgain plans a stored revision for the clusters that update selects, and matches the plan with the existing
	// units. update is the plan of the newest revision, and may be nil.
	PlanAgain func(revision model.Revision, update *plan.Plan) (plan.Plan, error)
	// Capabilities returns how a cluster's CRM handles units, as far as the state's format allows. AllCapabilities
	// has no such limit.
	Capabilities, AllCapabilities func(cluster string) plan.Capabilities
	// VerificationLimits says which changes are forbidden because restored or discovered unit records are unverified,
	// or differ from their clusters.
	VerificationLimits verificationLimits
	// ShardType is the shard type of the data grids if the deployment does not set one.
	ShardType string
	// RecordedDefaults are the deployment's defaults as they are in the store. Stored.Deployment holds the defaults
	// that this reconcile will record.
	RecordedDefaults model.DeploymentDefaults
	// DefaultCluster is the cluster to use if the deployment does not specify a placement.
	DefaultCluster string
	// NeedsFormat means that the state must be raised to storage.ContentFormat before the decision is recorded.
	NeedsFormat bool
	// Now is the wall-clock time to write into records. Soak times and deadlines use the durations in LeaderState
	// instead.
	Now         time.Time
	LeaderState LeaderState
	// Backups is the status of the scheduled backups. BackedUp holds the condition BackedUp, if the deployment has it.
	Backups  model.BackupStatus
	BackedUp []model.Condition
	// BacksUpFirst means that each change waits for a backup of its cluster. BackupsBefore holds the state of those
	// backups, by cluster.
	BacksUpFirst  bool
	BackupsBefore map[string]rollout.Backup
	// CollectsChanges means that the leader collects the objects that sites write. A site may then have writes that
	// must reach the change feed before its unit is deleted.
	CollectsChanges bool
	// WaitsForSites means that changes wait for pre-checks and module downloads. It is false in a rehearsal, which has
	// no real sites.
	WaitsForSites bool
	// group holds the inputs of all members. Group.Decide sets it.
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
	// LastRestoreIndex is the log index of the newest restore after which records must be verified, or 0; see
	// storage.RestoreToVerify.
	LastRestoreIndex uint64
	// Restoring has the clusters whose objects are being restored.
	Restoring map[string]rollout.RestoreStage
	// Index and Format describe the state that this was read from.
	Index  uint64
	Format int
}

// LeaderState is what the leader knows about a deployment only in memory, in addition to the stored records.
type LeaderState struct {
	// SinceProgress is how long the rollout has made no progress.
	SinceProgress time.Duration
	// TimeInPhase is how long each unit has been in its phase. It is set only if the deployment has a rollout section,
	// or if some clusters run an older revision.
	TimeInPhase map[storage.UnitRef]time.Duration
	// QueueDelays says how long the deployment's changes have waited in the leader's call queue, by cluster.
	// MaxQueueDelay is the longest of those waits since the rollout's last progress.
	QueueDelays   map[string]status.Delay
	MaxQueueDelay time.Duration
	// Checks, PreChecks and SpotChecks hold the results of the check calls that the Decision fields of the same names
	// have requested.
	Checks, PreChecks, SpotChecks map[storage.UnitRef]rollout.Check
	// TimePreparing is how long each cluster has been preparing for its change. ModuleFetches holds the state of each
	// cluster's module download.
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
