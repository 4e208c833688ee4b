package model

import (
	"cmp"
	"slices"
)

// Cluster describes a Kubernetes cluster to the control plane: the address of its CRM, how to
// connect to it, and what the planner may use. Clusters come from the nodes' configuration or are
// added at run time.
//
// A Cluster holds no secrets. Each node looks up the credentials by the cluster's name; see package
// crm.
type Cluster struct {
	Meta
	Name string `json:"name"`
	// Protected admits only protected deployments. A write that omits it keeps the stored value. It must follow Name; see
	// storage.Guards.
	Protected *bool `json:"protected,omitempty" bind:"notnull"`
	// BaseURL is the CRM's address, http:// or https://. Input may also call it url.
	BaseURL  string          `json:"base_url" alias:"url"`
	Protocol ClusterProtocol `json:"protocol"`
	// Labels describe the cluster to selectors and spread constraints.
	Labels map[string]string `json:"labels,omitempty"`
	// Environments are additional names by which deployments may target the cluster.
	Environments []string `json:"environments,omitempty"`
	// Weight shifts the balance of load: a cluster of weight 200 gets twice as many units as one of
	// 100. With 0, it only gets deployments that target it by name. The default is 100, and 0 for a
	// cluster with an agent.
	Weight *uint32 `json:"weight,omitempty"`
	// Capacity is the maximum number of units in the cluster. If unset, the limit that the CRM
	// reports applies, if any.
	Capacity *uint32 `json:"capacity,omitempty"`
	// Cordoned means that nothing new is placed here. Draining also moves existing units away, if
	// there is room elsewhere.
	Cordoned bool `json:"cordoned,omitempty"`
	Draining bool `json:"draining,omitempty"`
	// Window is when the serving units of the cluster may change; see ParseWindow. A write that omits it keeps the
	// stored one.
	Window string `json:"window,omitempty"`
	// PreviousWindow is the window that a freeze has replaced. It is ignored in input.
	PreviousWindow string `json:"previous_window,omitempty" bind:"ignored"`

	// Timeout applies to one call, RetryAttempts to a read, and MaxConcurrency to the calls in
	// flight. If unset, the node's defaults apply.
	Timeout        *Duration    `json:"timeout,omitempty"`
	RetryAttempts  *uint32      `json:"retry_attempts,omitempty"`
	MaxConcurrency *uint32      `json:"max_concurrency,omitempty"`
	Auth           *ClusterAuth `json:"auth,omitempty" alias:"authentication"`
	TLS            *ClusterTLS  `json:"tls,omitempty"`
	// Kubernetes is where the CRM creates its units. If unset, this control plane has no access to
	// it.
	Kubernetes *ClusterKubernetes `json:"kubernetes,omitempty"`
	// Detected lists the fields (protocol, kubernetes) that the user left out. The control plane
	// detects them and fills them in.
	Detected []string `json:"detected,omitempty"`
	// ManagedBy is the source of the cluster's document. It is ignored in input.
	ManagedBy ClusterManager `json:"managed_by,omitempty" bind:"ignored"`
	// Health and Units are set only in API responses. They are never stored here and are ignored in
	// input.
	Health *ClusterHealth `json:"health,omitempty" bind:"ignored"`
	Units  *int           `json:"units,omitempty" bind:"ignored"`
}

// DefaultWeight is the weight of a directly connected cluster that sets none.
const DefaultWeight = 100

// The members that Cluster.Detected may name.
const (
	DetectedProtocol   = "protocol"
	DetectedKubernetes = "kubernetes"
)

// Detects reports whether the user left out a member, so that the control plane detects it.
func (c *Cluster) Detects(member string) bool { return slices.Contains(c.Detected, member) }

// DetectKubernetes records the detected access to Kubernetes; nil means no access.
func (c *Cluster) DetectKubernetes(found *ClusterKubernetes) {
	c.Kubernetes = found
	c.Detected = slices.DeleteFunc(slices.Clone(c.Detected), func(member string) bool { return member == DetectedKubernetes })
	if found != nil {
		c.Detected = append(c.Detected, DetectedKubernetes)
	}
}

// KeepDetected copies the detected values of the stored cluster into its replacement c, where c
// leaves them out. If the address changed, it may lead to a different Kubernetes.
func (c *Cluster) KeepDetected(stored Cluster) {
	if c.Detects(DetectedProtocol) {
		c.Protocol = stored.Protocol
	}
	if c.Kubernetes != nil && !c.Detects(DetectedKubernetes) {
		return
	}
	if stored.Detects(DetectedKubernetes) && stored.BaseURL == c.BaseURL && c.Protocol == ProtocolGRPC {
		c.DetectKubernetes(stored.Kubernetes)
	} else {
		c.DetectKubernetes(nil)
	}
}

// KeepWindow copies the window of the stored cluster into its replacement c, if c has none. If c is frozen, it
// keeps the window from before the freeze. stored is the zero value for a new cluster.
func (c *Cluster) KeepWindow(stored Cluster) {
	c.Window = cmp.Or(c.Window, stored.Window)
	switch {
	case stored.Name == "", !WindowOf(c.Window).IsFrozen():
		c.PreviousWindow = ""
	case WindowOf(stored.Window).IsFrozen():
		c.PreviousWindow = stored.PreviousWindow
	default:
		c.PreviousWindow = cmp.Or(stored.Window, WindowAlways)
	}
}

// ClusterProtocol is the protocol used to call a CRM. If unset, it is ProtocolHTTP until the CRM is
// found to speak gRPC.
type ClusterProtocol string

const (
	ProtocolHTTP ClusterProtocol = "http"
	ProtocolGRPC ClusterProtocol = "grpc"
)

// ClusterKubernetes describes where a CRM creates its units. It holds no credentials: each node
// gets them from its own configuration or secrets, or from the pod that it runs in.
type ClusterKubernetes struct {
	// Namespace is the CRM's namespace. If empty, the namespace of the credentials is used.
	Namespace string `json:"namespace,omitempty"`
	// Context is the kubeconfig context. If empty, the current context is used.
	Context string `json:"context,omitempty"`
}

// ClusterManager is the source of a cluster's document.
type ClusterManager string

const (
	// ManagedByConfig: the leader registers it from its configuration.
	ManagedByConfig ClusterManager = "config"
	// ManagedByAPI: it was added at run time.
	ManagedByAPI ClusterManager = "api"
)

// ClusterAuth configures how the control plane authenticates to a CRM.
type ClusterAuth struct {
	Type ClusterAuthType `json:"type" alias:"auth_type"`
	// Username for basic authentication.
	Username string `json:"username,omitempty"`
}

// ClusterAuthType names a way of authenticating. The default is none.
type ClusterAuthType string

const (
	ClusterAuthNone        ClusterAuthType = "none"
	ClusterAuthBearer      ClusterAuthType = "bearer"
	ClusterAuthBasic       ClusterAuthType = "basic"
	ClusterAuthCertificate ClusterAuthType = "certificate"
)

// ClusterTLS configures which server certificates of a CRM are trusted.
type ClusterTLS struct {
	// CAPEM are the trusted certificates; empty means the system's.
	CAPEM string `json:"ca_pem,omitempty"`
	// ServerName is expected in the certificate; empty means the URL's host.
	ServerName string `json:"server_name,omitempty"`
	// Insecure turns verification off.
	Insecure bool `json:"insecure,omitempty"`
}
