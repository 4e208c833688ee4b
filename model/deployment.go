package model

import "time"

// Deployment (OClassDeployment) asks for a class to run in clusters. The user
// writes the desired state; Meta and the fields of DeploymentObserved are
// written by the control plane only and ignored in input.
type Deployment struct {
	Meta
	DeploymentObserved
	Key         string `json:"key"`
	PackageName string `json:"package_name"`
	ClassKey    string `json:"class_key"`
	// PackageVersion pins the deployment to a version of its package. A write that omits it keeps the stored pin, and
	// Latest removes that. This field and the next must follow ClassKey; see storage.Guards.
	PackageVersion string `json:"package_version,omitempty"`
	// Protected admits the deployment to protected clusters, and reserves it for releasers. A write that omits it keeps
	// the stored value.
	Protected *bool `json:"protected,omitempty" bind:"notnull"`

	TargetEnvs      []string          `json:"target_envs,omitempty" alias:"target_clusters"`
	AvailableEnvs   []string          `json:"available_envs,omitempty" alias:"available_clusters"`
	NFRRequirements NFRRequirements   `json:"nfr_requirements"`
	EnvTemplates    map[string]string `json:"env_templates,omitempty"`
	// EnvOverrides are settings that differ by cluster or by targeted environment.
	EnvOverrides map[string]EnvOverride   `json:"env_overrides,omitempty"`
	Functions    []FunctionDeploymentSpec `json:"functions"`
	Replicas     *Replicas                `json:"replicas,omitempty"`
	ODGM         *ODGMDataSpec            `json:"odgm,omitempty"`
	Telemetry    *TelemetryConfig         `json:"telemetry,omitempty"`
	Placement    *Placement               `json:"placement,omitempty"`
	Failover     *Failover                `json:"failover,omitempty"`
	Rollout      *Rollout                 `json:"rollout,omitempty"`
	// RollbackOnPartial rolls a generation back in all clusters if it fails to start in some of
	// them. If unset, the policy decides.
	RollbackOnPartial *bool `json:"rollback_on_partial,omitempty"`
	// Backup schedules backups of the objects. It never reaches a CRM.
	Backup *BackupPolicy `json:"backup,omitempty"`
}

// DeploymentObserved is what the control plane reports of a deployment.
type DeploymentObserved struct {
	// LastRequest is the latest request that changed the deployment. It is the first field because
	// the store puts it there.
	LastRequest *RequestNote `json:"last_request,omitempty"`
	// ObservedGeneration is the newest generation the dispatcher has acted on.
	ObservedGeneration uint64 `json:"observed_generation,omitempty"`
	// DeletionRequestedAt is set from the moment a delete is accepted until the last unit is gone
	// and the deployment is removed.
	DeletionRequestedAt *time.Time               `json:"deletion_requested_at,omitempty"`
	Condition           DeploymentCondition      `json:"condition,omitempty"`
	Conditions          []Condition              `json:"conditions,omitempty"`
	Status              *DeploymentStatusSummary `json:"status,omitempty"`
	// Revision is the number of the latest revision.
	Revision uint64 `json:"revision,omitempty"`
	// RolloutStatus is the progress of the latest revision.
	RolloutStatus *RolloutStatus `json:"rollout_status,omitempty"`
	// PlacedOn lists the clusters that the deployment is placed in. AvoidedClusters lists the
	// clusters that it was moved away from and must not use for now.
	PlacedOn        []PlacedCluster  `json:"placed_on,omitempty"`
	AvoidedClusters []AvoidedCluster `json:"avoided_clusters,omitempty"`
	// ShardType is the shard type of the deployment's data grids if ODGM sets none. It is chosen
	// when the deployment is created and never changes. Deployments from earlier releases have
	// none.
	ShardType string `json:"shard_type,omitempty"`
	// Defaults are those that the deployment was created with.
	Defaults DeploymentDefaults `json:"defaults,omitzero"`
	// DefaultCluster is the cluster to use as long as the deployment does not specify where to run.
	// It is chosen when the deployment is created and never changes.
	DefaultCluster string `json:"default_cluster,omitempty"`
	// VolumeClaim is the PersistentVolumeClaim that holds the objects. If empty, they are in
	// memory.
	VolumeClaim string `json:"volume_claim,omitempty"`
	// SiteSelection is set while each site has its own objects. It is a digest of the selector and the targets
	// that the units follow.
	SiteSelection string `json:"site_selection,omitempty"`
	// RestoreIndex is the index of the last restore after which the unit records were marked as unverified.
	RestoreIndex uint64 `json:"restore_index,omitempty"`
	// BackupStatus describes the newest backups of the objects, if the deployment has a BackupPolicy.
	BackupStatus BackupStatus `json:"backup_status,omitzero"`
}

// RequestNote identifies the request that created a generation of a document.
type RequestNote struct {
	Generation uint64 `json:"generation"`
	// ID is the request's X-Request-Id. TraceParent is its W3C trace context and may be empty.
	ID          string `json:"id"`
	TraceParent string `json:"trace_parent,omitempty"`
	// Promotion is set if the request was a promotion. It is for people, as in "promoted from staging".
	Promotion string `json:"promotion,omitempty"`
}

// MadeBy returns the request that created the current generation. Its ID is empty if the request is
// unknown.
func (d *Deployment) MadeBy() RequestNote {
	if d.LastRequest == nil || d.LastRequest.Generation != d.Generation {
		return RequestNote{}
	}
	return *d.LastRequest
}

// DeploymentCondition is the one-word state of a deployment, as existing
// clients read it.
type DeploymentCondition string

const (
	DeploymentPending   DeploymentCondition = "PENDING"
	DeploymentDeploying DeploymentCondition = "DEPLOYING"
	DeploymentRunning   DeploymentCondition = "RUNNING"
	DeploymentDown      DeploymentCondition = "DOWN"
	DeploymentDeleted   DeploymentCondition = "DELETED"
)

// Condition is one aspect of a resource's state, as in Kubernetes.
type Condition struct {
	// Type is CamelCase: Planned, Dispatched, Ready.
	Type string `json:"type"`
	// Status is True, False or Unknown.
	Status ConditionStatus `json:"status"`
	// Reason is CamelCase, for programs; Message is for people.
	Reason             string    `json:"reason"`
	Message            string    `json:"message,omitempty"`
	LastTransitionTime time.Time `json:"last_transition_time"`
}

// Types of a deployment's conditions.
const (
	ConditionPlanned    = "Planned"
	ConditionDispatched = "Dispatched"
	ConditionReady      = "Ready"
	// ConditionProgressing reports the rollout state of the latest revision.
	ConditionProgressing = "Progressing"
	// ConditionReachable reports whether the clusters with units are reachable. If they are not,
	// the other conditions show the last known state.
	ConditionReachable = "Reachable"
	// ConditionPersistent reports whether the objects of a persistent class are on a volume. Other
	// classes don't have it.
	ConditionPersistent = "Persistent"
	// ConditionReplicated reports whether the data grids were seen to copy objects to each other. Only
	// deployments whose data grids should do so have it.
	ConditionReplicated = "Replicated"
)

// Condition reasons that determine the state of a deployment.
const (
	// ReasonStranded is the reason of ConditionPlanned when the deployment should leave a cluster
	// but no other cluster is eligible.
	ReasonStranded = "Stranded"
	// ReasonRuleBroken is the reason of ConditionPlanned when one of the deployment's clusters no longer satisfies a
	// required affinity term.
	ReasonRuleBroken = "RuleBroken"
	// ReasonAwaitingProbes is the reason of ConditionPlanned when too few clusters are eligible and
	// some have not been probed yet.
	ReasonAwaitingProbes = "AwaitingProbes"
	// ReasonObjectsAtStake is the reason of ConditionProgressing when a change waits for approval
	// because it would stop data grids and lose their objects.
	ReasonObjectsAtStake = "ObjectsAtStake"
	// ReasonModuleMissing is the reason of ConditionPlanned when a change waits because no node has its
	// module.
	ReasonModuleMissing = "ModuleMissing"
	// ReasonWithdrawn is the reason of ConditionPlanned when the deployment's group was rolled back to a revision
	// without it.
	ReasonWithdrawn = "Withdrawn"
	// ReasonNotPlanned is the reason of all other conditions when there is no plan.
	ReasonNotPlanned = "NotPlanned"
	// ReasonNoVolume is the reason of ConditionPersistent when a single-cluster deployment got no
	// volume.
	ReasonNoVolume = "NoVolume"
	// ReasonObjectsNotCopied is the reason of ConditionReplicated when a data grid does not receive the
	// objects of another one.
	ReasonObjectsNotCopied = "ObjectsNotCopied"
	// ReasonAwaitingCopies is the reason of ConditionReplicated when a unit stays in a cluster until
	// other data grids have its objects.
	ReasonAwaitingCopies = "AwaitingCopies"
)

// ConditionStatus is True, False or Unknown.
type ConditionStatus string

const (
	ConditionTrue    ConditionStatus = "True"
	ConditionFalse   ConditionStatus = "False"
	ConditionUnknown ConditionStatus = "Unknown"
)

// DeploymentStatusSummary is the status object that existing clients read.
type DeploymentStatusSummary struct {
	ReplicationFactor          uint32   `json:"replication_factor"`
	SelectedEnvs               []string `json:"selected_envs,omitempty"`
	AchievedQuorumAvailability *float64 `json:"achieved_quorum_availability,omitempty"`
	LastError                  string   `json:"last_error,omitempty"`
	// ObjectPlaces is the number of in-memory data grids that hold each object. With 1, the objects are
	// lost when that pod stops. 0 means that there are no objects to lose. A larger number is verified
	// only if ConditionReplicated is True.
	ObjectPlaces uint32 `json:"object_places,omitempty"`
	// UnitReason is the Reason of the first unit that is wanted and does not run.
	UnitReason string `json:"unit_reason,omitempty"`
	// HeldIn lists the clusters that have units while a change waits because it would lose objects.
	// SelectedEnvs then lists those of the change.
	HeldIn []string `json:"held_in,omitempty"`
	// Sites replaces the lists of clusters if the deployment runs everywhere.
	Sites *SiteCounts `json:"sites,omitempty"`
}

// Replicated returns the deployment's ConditionReplicated, or an empty condition.
func (d *Deployment) Replicated() Condition { return d.condition(ConditionReplicated) }

// NFRRequirements are the non-functional requirements of a deployment. Availability and
// CPUUtilizationTarget may be in percent, see Fractions.
type NFRRequirements struct {
	MinThroughputRPS     *uint32  `json:"min_throughput_rps"`
	Availability         *float64 `json:"availability"`
	CPUUtilizationTarget *float64 `json:"cpu_utilization_target"`
}

// QoSRequirement is accepted on a function and stored; it never reaches a CRM.
type QoSRequirement struct {
	Throughput   uint32  `json:"throughput"`
	Availability float64 `json:"availability" bind:"required"`
}

// FunctionDeploymentSpec overrides how one function is run.
type FunctionDeploymentSpec struct {
	FunctionKey       string            `json:"function_key"`
	Description       *string           `json:"description,omitempty"`
	AvailableLocation *string           `json:"available_location,omitempty"`
	QoSRequirement    *QoSRequirement   `json:"qos_requirement,omitempty"`
	ProvisionConfig   *ProvisionConfig  `json:"provision_config,omitempty"`
	Config            map[string]string `json:"config,omitempty"`
	// Secrets name Kubernetes Secrets whose keys become variables. In the project shop, db means the
	// Secret oaas.shop.db; only a unit holds the full names.
	Secrets []string `json:"secrets,omitempty"`
	// PullSecrets name the Secrets with which the image is pulled, in the same way.
	PullSecrets []string `json:"pull_secrets,omitempty"`
}

// ODGMDataSpec configures the object data grid of a deployment.
type ODGMDataSpec struct {
	// CPULimit and MemoryLimit are applied directly in Kubernetes. They must stay first, because a node finds them in an
	// encoded document by that place.
	CPULimit    *Quantity `json:"cpu_limit,omitempty"`
	MemoryLimit *Quantity `json:"memory_limit,omitempty"`

	Collections    []string            `json:"collections,omitempty"`
	PartitionCount *uint32             `json:"partition_count,omitempty"`
	ReplicaCount   *uint32             `json:"replica_count,omitempty"`
	ShardType      *string             `json:"shard_type,omitempty"`
	EnvNodeIDs     map[string][]uint64 `json:"env_node_ids,omitempty"`
	Log            *string             `json:"log,omitempty"`
	// Options configure the data grid and override the options of the class.
	Options map[string]string `json:"options,omitempty"`
	// ZenohMode is how the data grid joins the platform's network: peer or client.
	ZenohMode *string `json:"zenoh_mode,omitempty"`
	// Volume is applied directly in Kubernetes and is never sent to a CRM.
	Volume *VolumeSpec `json:"volume,omitempty"`
}

// TelemetryConfig configures what the deployed functions export. Enabled
// defaults to true when the object is present.
type TelemetryConfig struct {
	Enabled            *bool             `json:"enabled,omitempty"`
	Traces             *bool             `json:"traces,omitempty"`
	Metrics            *bool             `json:"metrics,omitempty"`
	Logs               *bool             `json:"logs,omitempty"`
	SamplingRate       *float64          `json:"sampling_rate,omitempty"`
	ServiceName        *string           `json:"service_name,omitempty"`
	ResourceAttributes map[string]string `json:"resource_attributes,omitempty"`
}
