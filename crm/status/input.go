package status

import (
	"time"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/rollout"
	"github.com/oprc/oprc-pm/model"
)

// Input is what a deployment's status and events follow from.
type Input struct {
	// Deployment is the stored document, with the status that was last recorded.
	Deployment model.Deployment
	Desired    Desired
	// Stored are the stored records, Units the same with the latest results, and Records those that
	// will be stored. All are sorted.
	Stored, Units, Records []model.UnitStatus
	// Places, Progress and Revision will be recorded. Moves led to the places.
	Places   []model.PlacedCluster
	Moves    []Movement
	Progress *model.RolloutStatus
	Revision uint64
	// RevisionName is the revision's display name.
	RevisionName string
	// IsReturn means that the revision is a rollback to a good one.
	IsReturn bool
	// FailedIn names the clusters that make the rollout fail.
	FailedIn []string
	// Begins has the clusters that begin to change, by the revision that they get.
	Begins map[uint64][]string
	// Holds says why clusters wait, by name.
	Holds map[string]rollout.Hold
	// Delays says how long the changes have waited in the leader's queue, by cluster.
	Delays map[string]Delay
	// Known reports whether a cluster exists. Outage returns its outage, or nil if it is reachable.
	Known        func(cluster string) bool
	Outage       func(cluster string) *Outage
	Site         func(cluster string) rollout.Site
	Capabilities func(cluster string) plan.Capabilities
	// Replicated is this leader's verdict on whether the data grids copy objects, or "" if it has none.
	// Missing names an example if that is False.
	Replicated model.ConditionStatus
	Missing    string
	// These go into the status as they are. BackedUp has at most one condition.
	Backups                   model.BackupStatus
	BackedUp                  []model.Condition
	ShardType, DefaultCluster string
	RestoreIndex              uint64
	// CalmPeriod is how long a cluster must answer to end an outage.
	CalmPeriod time.Duration
	// Now is the time to record. By and TraceID mark the events.
	Now     time.Time
	By      model.ChangedBy
	TraceID string
}

// Delay is the time for which a change in one cluster has waited in the leader's queue.
type Delay struct {
	// InPhase counts from when its unit entered its phase, and SinceProgress from the rollout's last progress.
	InPhase, SinceProgress time.Duration
	// Queued means that the change still waits to begin.
	Queued bool
}
