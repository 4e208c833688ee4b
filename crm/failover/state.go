package failover

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// State holds all inputs of a decision.
type State struct {
	// Clusters that exist, by name.
	Clusters map[string]Cluster
	// Deployments that have a place in a cluster that is unhealthy or draining,
	// or that avoid a cluster. Others need no decision and may be left out.
	Deployments []Deployment
	// Placed is how many deployments have a place at all.
	Placed int
	// Begun is when this leader started to watch.
	Begun time.Time
	// RareProbes means that all clusters may have been probed only as often as sites.
	RareProbes bool
	Memory     Memory
}

// Cluster holds the fields of a cluster that decisions use.
type Cluster struct {
	// Status is one of model.ClusterHealthy and so on.
	Status string
	// Since is when Status last changed, by the deciding node's clock; zero if it was never known.
	Since time.Time
	// Seen means that the cluster has answered at least once. A cluster that never did may be
	// misconfigured, and is no sign of an outage.
	Seen bool
	// Suspect means that probes fail, but not yet for long enough to call the cluster lost.
	Suspect  bool
	Cordoned bool
	Draining bool
	// Site means that the cluster is reached through an agent.
	Site bool
}

// lost reports whether a cluster that once worked is down.
func (c Cluster) lost() bool {
	return c.Seen && (c.Status == model.ClusterUnhealthy || c.Status == model.ClusterUnknown)
}

// Deployment holds the fields of a deployment that decisions use.
type Deployment struct {
	Key string
	// Failover means that the deployment opted in. Toleration is its own value; nil means the
	// configured default.
	Failover   bool
	Toleration *time.Duration
	// Stranded means that it was asked to leave a cluster, but no other cluster is eligible.
	Stranded bool
	// Placed are the clusters in which it has a place, Avoided those that it
	// left.
	Placed  []string
	Avoided []model.AvoidedCluster
}

// Place is a deployment in a cluster.
type Place struct{ Deployment, Cluster string }

// Memory is the state that one decision passes to the next. A new leader builds it from the
// replicated state, see recall.
type Memory struct {
	Brake Brake
	// Budget is how many moves are still allowed.
	Budget Budget
	// Asked are the moves that the dispatcher was asked for and has not
	// recorded yet.
	Asked map[Place]Ask
}

// Brake holds back evictions while most clusters look lost.
type Brake struct {
	On bool
	// ClearSince is the time since which most clusters look alive again and no further cluster has
	// returned. It is zero while most look lost.
	ClearSince time.Time
	// Lost is how many clusters looked lost then.
	Lost int
}

// Budget is a token bucket of moves, filled at a steady rate.
type Budget struct {
	Moves float64
	// At is when Moves was computed. Zero means never, and the bucket is full.
	At time.Time
}

// Ask is a move that the dispatcher was asked for.
type Ask struct {
	At time.Time
	// Back is true for a readmission and false for an eviction.
	Back bool
	// Again means that the move was requested before.
	Again bool
}

// Decisions are what is to be done now.
type Decisions struct {
	// Evict asks the dispatcher to move deployments, in this order.
	Evict []Eviction
	// Readmit lets deployments come back.
	Readmit []Readmission
	// Withdraw cancels requested evictions whose reason disappeared before they were carried out.
	Withdraw []Place
	// Waiting counts, by cluster, the deployments that still have to leave it. It includes
	// requested evictions, but not those held by the brake.
	Waiting map[string]int
	// Drains holds the progress of each draining cluster.
	Drains map[string]Drain
	// Held is how many evictions the brake holds back.
	Held int
	// Lost is how many of the Known clusters look lost.
	Lost, Known int
	// Memory for the next decision.
	Memory Memory
	// Next is when another decision is due even without a change; zero means never.
	Next time.Time
}

// Drain is the progress of a draining cluster.
type Drain struct {
	// Leaving counts the deployments that are placed there and may still leave.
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
