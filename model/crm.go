package model

import "time"

// ClusterHealth is a cluster's state: what its CRM reports and what the leader concluded from its
// probes. The fields up to Availability are the ones that existing clients and CRMs use.
type ClusterHealth struct {
	ClusterName string `json:"cluster_name"`
	// Status is Healthy, Degraded, Unhealthy or Unknown.
	Status     string    `json:"status"`
	CRMVersion *string   `json:"crm_version"`
	LastSeen   time.Time `json:"last_seen"`
	// Stale means that this health was recorded before the current leader took over, and the leader
	// has not probed the CRM yet. It is never stored.
	Stale        bool     `json:"stale,omitempty"`
	NodeCount    *uint32  `json:"node_count"`
	ReadyNodes   *uint32  `json:"ready_nodes"`
	Availability *float64 `json:"availability"`
	// Reason is CamelCase, for programs; Message is for people. Both explain Status. For a Healthy
	// cluster they are empty, or name something that it still lacks.
	Reason  string `json:"reason,omitempty"`
	Message string `json:"message,omitempty"`
	// Since is when Status last changed. It is unset if the status was never known.
	Since *time.Time `json:"since,omitempty"`
	// Circuit is closed, open or half_open. It is empty if the cluster is not being probed.
	Circuit string `json:"circuit,omitempty"`
	// Load is the cluster's load, if the CRM reports it.
	Load *ClusterLoad `json:"load,omitempty"`
	// InPlace means that units are updated in place and keep their ids. Over HTTP, the CRM must
	// report support for this; over gRPC, it requires access to the CRM's Kubernetes.
	InPlace bool `json:"in_place,omitempty"`
	// AccessUnknown means that the node does not know yet whether it has access to the cluster's
	// Kubernetes. A new class with objects waits for that answer.
	AccessUnknown bool `json:"access_unknown,omitempty"`
	// Unwatched means that the Role lacks the right to watch, so the leader polls each unit.
	Unwatched bool `json:"unwatched,omitempty"`
	// Fence is the fencing state between this control plane and the CRM. It is unset until there is
	// one.
	Fence *ClusterFence `json:"fence,omitempty"`
	// Agent is set for a cluster that is reached through an agent.
	Agent *AgentStatus `json:"agent,omitempty"`
	// OfflineStart is set for a site with units, once the leader has looked at its pods.
	OfflineStart *OfflineStart `json:"offline_start,omitempty"`
	// Vitals is set for a site, once the leader has asked its agent.
	Vitals *SiteVitals `json:"vitals,omitempty"`
	// Trouble is the result of WorstTrouble. It is never stored.
	Trouble ClusterTrouble `json:"trouble,omitzero"`
}

// ClusterFence records the terms by which a CRM knows a control plane, so that the CRM can reject a
// leader that was replaced.
type ClusterFence struct {
	// Holder is the last control plane that the CRM is known to have obeyed.
	Holder string `json:"holder"`
	// Address is the CRM's address at that time. A different address may lead to a different CRM.
	Address string `json:"address,omitempty"`
	// Base is added to the terms sent to the CRM, because it has seen higher terms than ours.
	Base uint64 `json:"base,omitempty"`
	// Proven means that the CRM has made a change for the holder, or must have. A successful read
	// proves less, since not every CRM checks the term of a read.
	Proven bool `json:"proven,omitempty"`
}

// ClusterLoad is how full a cluster is, as its CRM reports it. All fields are optional.
type ClusterLoad struct {
	// The current and the maximum number of units.
	Units    *uint32 `json:"units,omitempty"`
	Capacity *uint32 `json:"capacity,omitempty"`
	// CPU and Memory are the fractions in use, from 0 to 1.
	CPU    *float64 `json:"cpu,omitempty"`
	Memory *float64 `json:"memory,omitempty"`
}

// States of a cluster's circuit breaker.
const (
	CircuitClosed   = "closed"
	CircuitOpen     = "open"
	CircuitHalfOpen = "half_open"
)

const (
	ClusterHealthy   = "Healthy"
	ClusterDegraded  = "Degraded"
	ClusterUnhealthy = "Unhealthy"
	ClusterUnknown   = "Unknown"
)

// ClusterInfo is a cluster with its health, as shown in lists. Name and Health are the fields that
// existing clients use.
type ClusterInfo struct {
	Name         string            `json:"name"`
	Health       ClusterHealth     `json:"health"`
	BaseURL      string            `json:"base_url"`
	Protocol     ClusterProtocol   `json:"protocol"`
	Labels       map[string]string `json:"labels,omitempty"`
	Environments []string          `json:"environments,omitempty"`
	Weight       uint32            `json:"weight"`
	Cordoned     bool              `json:"cordoned,omitempty"`
	Protected    bool              `json:"protected,omitempty"`
	Draining     bool              `json:"draining,omitempty"`
	ManagedBy    ClusterManager    `json:"managed_by,omitempty"`
	// Window is that of the Cluster. NextWindow is its present or next period, by the clock of the node that answers.
	Window     string      `json:"window,omitempty"`
	NextWindow *WindowSpan `json:"next_window,omitempty"`
	// PreviousWindow is that of the Cluster.
	PreviousWindow string `json:"previous_window,omitempty"`
	// Units is the number of units recorded in the cluster, and Capacity the maximum; nil means no
	// limit.
	Units    int     `json:"units"`
	Capacity *uint32 `json:"capacity,omitempty"`
	// ResourceVersion of the cluster's document.
	ResourceVersion uint64 `json:"resource_version,omitempty"`
}

// CRMResponse is a CRM's response to a deploy call.
type CRMResponse struct {
	ID      string  `json:"id"`
	Status  string  `json:"status"`
	Message *string `json:"message"`
}

// CRMStatus is a CRM's response to a status call. Status is Running, Down, Pending or another
// record condition.
type CRMStatus struct {
	ID          string  `json:"id"`
	Status      string  `json:"status"`
	Phase       string  `json:"phase"`
	Message     *string `json:"message"`
	LastUpdated string  `json:"last_updated"`
}

// DeploymentRecord is a unit as described by the CRM that runs it (specification, section 6).
type DeploymentRecord struct {
	ID                string                 `json:"id"`
	DeploymentUnitID  string                 `json:"deployment_unit_id"`
	PackageName       string                 `json:"package_name"`
	ClassKey          string                 `json:"class_key"`
	TargetEnvironment string                 `json:"target_environment"`
	ClusterName       *string                `json:"cluster_name"`
	Status            DeploymentRecordStatus `json:"status"`
	NFRCompliance     *NFRCompliance         `json:"nfr_compliance"`
	ResourceRefs      []ResourceReference    `json:"resource_refs"`
	CreatedAt         string                 `json:"created_at"`
	UpdatedAt         string                 `json:"updated_at"`
	// PartitionCount of the data grid; at least 1 when shown to clients.
	PartitionCount uint32 `json:"partition_count,omitempty"`
	// Metrics are the unit's metrics, if the CRM reports them.
	Metrics *RuntimeMetrics `json:"metrics,omitempty"`
}

// DeploymentRecordStatus is the state part of a DeploymentRecord.
type DeploymentRecordStatus struct {
	// Condition is Pending, Provisioning, Deploying, Running, Scaling, Down,
	// Failed, Terminated, Deleted or Unknown.
	Condition   string  `json:"condition"`
	Phase       string  `json:"phase"`
	Message     *string `json:"message"`
	LastUpdated string  `json:"last_updated"`
	// Functions are the states of the unit's functions, if the CRM reports them.
	Functions []FunctionStatus `json:"functions,omitempty"`
}

// FunctionStatus is one function of a unit as its CRM describes it.
type FunctionStatus struct {
	FunctionKey        string  `json:"function_key"`
	Service            string  `json:"service"`
	Port               uint16  `json:"port"`
	PredictedURL       string  `json:"predicted_url"`
	ObservedURL        *string `json:"observed_url"`
	Template           string  `json:"template"`
	Ready              *bool   `json:"ready"`
	Reason             *string `json:"reason"`
	Message            *string `json:"message"`
	LastTransitionTime *string `json:"last_transition_time"`
}

// NFRCompliance reports whether a unit meets its non-functional requirements.
type NFRCompliance struct {
	OverallStatus      string  `json:"overall_status"`
	ThroughputStatus   *string `json:"throughput_status"`
	LatencyStatus      *string `json:"latency_status"`
	AvailabilityStatus *string `json:"availability_status"`
	LastChecked        string  `json:"last_checked"`
}

// ResourceReference refers to an object in a cluster.
type ResourceReference struct {
	Kind      string  `json:"kind"`
	Name      string  `json:"name"`
	Namespace *string `json:"namespace"`
	UID       *string `json:"uid"`
}
