package failover

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// State holds all inputs of a decision.
type State struct {
	// Clusters holds all existing clusters by name.
	Clusters map[string]Cluster
	// Deployments lists the deployments that are placed in an unhealthy or draining cluster, or that have had to leave
	// a cluster. Others need no decision and may be left out.
	Deployments []Deployment
	// PlacedCount is the total number of deployments that are placed in at least one cluster.
	PlacedCount int
	// WatchingSince is when this leader started to watch the clusters.
	WatchingSince time.Time
	// RareProbes means that the leader was busy, and so may have probed the health of all clusters as rarely as it
	// normally probes only sites.
	RareProbes bool
	// Memory is the state that the previous decision has passed on.
	Memory Memory
}

// Cluster holds the fields of a cluster that decisions use.
type Cluster struct {
	// Status is one of model.ClusterHealthy and so on.
	Status string
	// Since is when Status last changed, by the deciding node's clock; zero if it was never known.
	Since time.Time
	// HasAnswered means that the cluster has answered at least once. A cluster that never did may be misconfigured, and
	// is no sign of an outage.
	HasAnswered bool
	// Suspect means that probes fail, but not yet for long enough to call the cluster lost.
	Suspect  bool
	Cordoned bool
	Draining bool
	// Site means that the cluster is reached through an agent.
	Site bool
}

// lost reports whether a cluster that once worked is down.
func (c Cluster) lost() bool {
	return c.HasAnswered && (c.Status == model.ClusterUnhealthy || c.Status == model.ClusterUnknown)
}

// Deployment holds the fields of a deployment that decisions use.
type Deployment struct {
	Key string
	// Failover means that the deployment has enabled failover. Toleration is how long one of its clusters may be
	// unhealthy before the deployment leaves it; nil means the configured default.
	Failover   bool
	Toleration *time.Duration
	// Stranded means that the deployment was asked to leave a cluster, but no other cluster is eligible.
	Stranded bool
	// Placed lists the clusters in which the deployment is placed. Avoided lists the clusters that it has had to leave.
	Placed  []string
	Avoided []model.AvoidedCluster
}

// Place identifies the placement of one deployment in one cluster.
type Place struct{ Deployment, Cluster string }

// Memory is the state that one decision passes to the next. A new leader builds it from the replicated state, see
// restoreMemory.
type Memory struct {
	Brake Brake
	// Budget is the rate limit for moves, and holds how many are still allowed.
	Budget Budget
	// Requested holds the moves that the dispatcher was asked to make, and that do not show in the stored deployments
	// yet.
	Requested map[Place]MoveRequest
}

// Brake holds back evictions while most clusters look lost.
type Brake struct {
	On bool
	// ClearSince is when the wait for releasing the brake began. The wait begins when most clusters look alive again,
	// and starts over whenever another cluster returns. ClearSince is zero while most clusters look lost.
	ClearSince time.Time
	// Lost is how many clusters looked lost at the last decision. If the number falls, a cluster has returned, and
	// ClearSince starts over.
	Lost int
}

// Budget is a token bucket of moves, filled at a steady rate.
type Budget struct {
	Moves float64
	// At is when Moves was computed. Zero means never, and the bucket is full.
	At time.Time
}

// MoveRequest records that the dispatcher was asked to move a deployment off a cluster (an eviction), or to let it use
// the cluster again (a readmission).
type MoveRequest struct {
	At time.Time
	// IsReadmission is true for a readmission and false for an eviction.
	IsReadmission bool
	// IsRetry means that the same move was requested before.
	IsRetry bool
}

// Decisions is the result of Decide: the requests to send to the dispatcher now, and the state to keep.
type Decisions struct {
	// Evict asks the dispatcher to move deployments, in this order.
	Evict []Eviction
	// Readmit lists the deployments that may return to a cluster that they left.
	Readmit []Readmission
	// Withdraw cancels requested evictions whose reason disappeared before they were carried out.
	Withdraw []Place
	// Waiting counts, by cluster, the deployments that still have to leave it. It includes
	// requested evictions, but not those held by the brake.
	Waiting map[string]int
	// Drains holds the progress of each draining cluster.
	Drains map[string]Drain
	// Held is how many evictions the brake holds back, because most clusters look lost.
	Held int
	// Known counts the clusters that have ever answered, and Lost those of them that look lost now.
	Lost, Known int
	// Memory is the state to pass to the next decision.
	Memory Memory
	// NextRoundAt is when another decision is due even without a change; zero means never.
	NextRoundAt time.Time
}

// Drain is the progress of a draining cluster.
type Drain struct {
	// Leaving counts the deployments that are placed in the cluster and may still leave it.
	Leaving int
	// Staying lists the deployments that were asked to leave but fit nowhere else, sorted.
	Staying []string
}

// Eviction is a decision that a deployment leaves a cluster.
type Eviction struct {
	Place
	// Reason is model.AvoidFailover or model.AvoidDrain.
	Reason  string
	Message string
}

// Readmission is a decision that a deployment may use a cluster again.
type Readmission struct {
	Place
	Message string
}
