package model

import (
	"fmt"
	"time"
)

// ResourceNode is a resource with everything that runs for it: package, class, deployment, cluster,
// unit, and the parts of the unit.
type ResourceNode struct {
	Kind ResourceKind `json:"kind"`
	// Name is empty for the data grid and the objects of a unit.
	Name string `json:"name,omitempty"`
	// State is empty if it is unknown, or if there is nothing that could run.
	State ResourceState `json:"state,omitempty"`
	// Why explains the state. Detail describes the resource, whatever its state.
	Why    string     `json:"why,omitempty"`
	Detail string     `json:"detail,omitempty"`
	Since  *time.Time `json:"since,omitempty"`
	// Warns is set on a degraded unit whose verdict is a Warning, so that it still serves.
	Warns bool `json:"warns,omitzero"`
	// InDataGrid is set on a function that is a module.
	InDataGrid bool `json:"in_data_grid,omitzero"`
	// Replicas is set on a function if the request asked for it and its Kubernetes answered.
	Replicas *PodCount `json:"replicas,omitempty"`
	// Broken means that the resource, or one below it, needs attention.
	Broken bool `json:"broken,omitzero"`
	// Rollout is set on a deployment whose rollout is under way.
	Rollout *ResourceRollout `json:"rollout,omitempty"`
	// Children are sorted with the worst first. Omitted counts those that are left out.
	Children []ResourceNode `json:"children,omitempty"`
	Omitted  int            `json:"omitted,omitzero"`
}

// PodCount is the number of a function's pods at one moment. It is never stored.
type PodCount struct {
	Ready   int64 `json:"ready"`
	Desired int64 `json:"desired"`
}

// String returns the count as kubectl shows it: 2/3.
func (c PodCount) String() string { return fmt.Sprintf("%d/%d", c.Ready, c.Desired) }

// ResourceKind is the kind of a ResourceNode.
type ResourceKind string

const (
	ResourcePackage    ResourceKind = "package"
	ResourceClass      ResourceKind = "class"
	ResourceDeployment ResourceKind = "deployment"
	ResourceCluster    ResourceKind = "cluster"
	ResourceUnit       ResourceKind = "unit"
	ResourceFunction   ResourceKind = "function"
	ResourceDataGrid   ResourceKind = "data grid"
	ResourceVolume     ResourceKind = "volume"
	ResourceObjects    ResourceKind = "objects"
)

// ResourceState is the state of a ResourceNode. A cluster has its own health, in lower case: healthy,
// degraded, unhealthy or unknown. All other kinds have a DeploymentState.
type ResourceState string

// ResourceRollout shows how far a revision has come, cluster by cluster.
type ResourceRollout struct {
	Revision uint64       `json:"revision"`
	Phase    RolloutPhase `json:"phase"`
	// Group and Members are set if the rollout is that of a group. Each member in a tree has it.
	Group   string   `json:"group,omitempty"`
	Members []string `json:"members,omitempty"`
	// Reason is that of the RolloutStatus.
	Reason  RolloutReason `json:"reason,omitempty"`
	Message string        `json:"message,omitempty"`
	// Steps are sorted by stage, in the order of the constants.
	Steps []RolloutStep `json:"steps"`
}

// RolloutStep is one cluster of a rollout.
type RolloutStep struct {
	Cluster string       `json:"cluster"`
	Stage   RolloutStage `json:"stage"`
	// Wave counts the waves that are still to start, from 1. It is 0 if the cluster waits for none.
	Wave int `json:"wave,omitempty"`
	// Canary: rollout.canary names the cluster.
	Canary bool `json:"canary,omitempty"`
}

// RolloutStage is how far a rollout has come in one cluster.
type RolloutStage string

const (
	// StageNew: the cluster runs the new revision.
	StageNew RolloutStage = "new"
	// StageSoaking: the cluster runs the new revision, and its wave has yet to pass its soak and check.
	StageSoaking RolloutStage = "soaking"
	// StageFailed: the new revision is down there, or the cluster does not accept it.
	StageFailed RolloutStage = "failed"
	// StageMoving: the new revision is starting there.
	StageMoving RolloutStage = "moving"
	// StageNext: the cluster is in the next wave.
	StageNext RolloutStage = "next"
	// StageOld: the cluster keeps an earlier revision until a later wave.
	StageOld RolloutStage = "old"
	// StageEmpty: the cluster has no unit until a later wave.
	StageEmpty RolloutStage = "empty"
	// StageBehind: the cluster is offline, and gets the revision after it returns.
	StageBehind RolloutStage = "behind"
)
