package status

import (
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// Input holds everything from which a deployment's status and events are computed.
type Input struct {
	// Deployment is the stored document, with the status that was last recorded.
	Deployment model.Deployment
	Desired    Desired
	// These are three versions of the unit records, all sorted. Stored is what the store has now. Units also includes
	// the latest results from the clusters. Records is what this decision will store.
	Stored, Units, Records []model.UnitStatus
	// Places, Progress and Revision are the placement, the rollout status and the revision number that will be
	// recorded. Moves are the moves between clusters that led to Places.
	Places   []model.PlacedCluster
	Moves    []Movement
	Progress *model.RolloutStatus
	Revision uint64
	// RevisionName is the revision's display name.
	RevisionName string
	// IsRollback means that the revision is a rollback to an earlier revision that had passed its rollout.
	IsRollback bool
	// FailedIn names the clusters that make the rollout fail.
	FailedIn []string
	// Begins maps a revision number to the clusters that begin to change to that revision now.
	Begins map[uint64][]string
	// Holds maps the name of each waiting cluster to the reason why it waits.
	Holds map[string]rollout.Hold
	// Delays says how long the changes have waited in the leader's queue, by cluster.
	Delays map[string]Delay
	// Known reports whether a cluster exists. Outage returns the cluster's outage, or nil if the cluster is reachable.
	Known        func(cluster string) bool
	Outage       func(cluster string) *Outage
	Site         func(cluster string) rollout.Site
	Capabilities func(cluster string) plan.Capabilities
	// Replicated says whether this leader has seen the data grids copy objects to each other, and is "" if it does not
	// know. If it is False, Missing describes an example of a missing copy.
	Replicated model.ConditionStatus
	Missing    string
	// These fields are copied into the status unchanged. BackedUp has at most one condition.
	Backups                   model.BackupStatus
	BackedUp                  []model.Condition
	ShardType, DefaultCluster string
	RestoreIndex              uint64
	// StablePeriod is how long a cluster must answer before its outage ends.
	StablePeriod time.Duration
	// Now is the time to record. By and TraceID are copied into the events.
	Now     time.Time
	By      model.ChangedBy
	TraceID string
}

// Delay is the time for which a change in one cluster has waited in the leader's queue.
type Delay struct {
	// InPhase is the time in the queue since the unit entered its phase. SinceProgress is the time in the queue since
	// the rollout last made progress.
	InPhase, SinceProgress time.Duration
	// Queued means that the change still waits to begin.
	Queued bool
}
