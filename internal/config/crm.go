package config

import (
	"reflect"
	"strings"
	"time"
)

// CRM configures the clusters that deployments run in, and how they are managed.
type CRM struct {
	// This cluster is used for new deployments and for requests that name no cluster. If `clusters`
	// is not empty, it must be one of them. An environment variable that names none of them has no
	// effect.
	DefaultCluster string `yaml:"default_cluster" default:"" env:"CRM_DEFAULT_CLUSTER" protects:"true"`
	// This protocol is used for clusters that do not set their own: http, grpc or auto. With auto,
	// a CRM is called over HTTP until it turns out to speak gRPC, and always over gRPC after that.
	DefaultProtocol Protocol `yaml:"default_protocol" default:"auto" must:"http|grpc|auto|" env:"CRM_DEFAULT_PROTOCOL"`
	// Each CRM is probed at this interval, and a site five times less often. A failed probe is retried after a second.
	// A silent site is Unhealthy after 15 times this value, and at most 45s, so its failover begins that much later.
	// Below 3s, the loss of a node can make its sites Unhealthy.
	HealthCheckInterval time.Duration `yaml:"health_check_interval" default:"3s" must:">0" env:"CRM_HEALTH_CHECK_INTERVAL"`
	// This setting is accepted but has no effect: health responses come from the probes.
	HealthCacheTTL time.Duration `yaml:"health_cache_ttl" default:"0s" must:">=0" env:"CRM_HEALTH_CACHE_TTL" ignored:"true"`
	CircuitBreaker Breaker       `yaml:"circuit_breaker"`
	// This directory has one subdirectory per cluster, named after it, with any of the files token,
	// password, tls.crt, tls.key, ca.crt and kubeconfig. They are read when needed and reread when
	// they change. Settings in `clusters` take precedence over these files, and the files over
	// CRM_<NAME>_TOKEN.
	SecretsDir string `yaml:"secrets_dir" default:"" env:"CRM_SECRETS_DIR" protects:"true"`
	// Planning uses these values where deployments and CRMs give none.
	Planning Planning `yaml:"planning"`
	// Failover moves deployments that opted in away from a lost cluster.
	Failover Failover `yaml:"failover"`
	// Drift detection compares the units in each CRM with the recorded ones.
	Drift Drift `yaml:"drift"`
	// This section controls how units are deployed to clusters.
	Deploy Deploy `yaml:"deploy"`
	// Clusters are listed under the names that deployments use in target_envs. These environment
	// variables also configure them:
	//   CRM_CLUSTERS_JSON='{"oaas-1":{"url":"http://crm-1:8088"}}' (or an array
	//     with a "name" in each item) replaces this map, and uses the same keys.
	//   CRM_CLUSTERS=oaas-1,oaas-2 also replaces it, unless CRM_CLUSTERS_JSON is set.
	//   CRM_CLUSTER_OAAS_1_URL changes oaas-1. For the other keys, use _PROTOCOL,
	//     _TIMEOUT, _LABELS (zone=a,tier=edge), _TLS_CA_CERT_PATH and so on.
	//   CRM_OAAS_1_URL and CRM_OAAS_1_TOKEN also change it. In these two, you can
	//     shorten words to three or more letters if only one cluster matches:
	//     CRM_PROD_EAST_URL applies to production-east. A token that matches no
	//     cluster is kept for a cluster with exactly that name that is added later.
	//   CRM_DEFAULT_URL (with CRM_DEFAULT_TIMEOUT and so on) creates a cluster named
	//     "default" if there are no clusters. If it is not set and nothing else names
	//     clusters, each of the _URL variables above creates one, such as oaas-1.
	Clusters map[string]CRMCluster `yaml:"clusters"`
	// Tokens holds, by NAME, the CRM_<NAME>_TOKEN variables that match no configured cluster. They
	// are for clusters that are added at run time.
	Tokens map[string]Secret `yaml:"-"`
}

// Breaker stops calling a CRM that keeps failing.
type Breaker struct {
	// After this many consecutive failures, the breaker opens and the CRM is no longer called.
	FailureThreshold int `yaml:"failure_threshold" default:"5" must:">=1" env:"CRM_CIRCUIT_BREAKER_FAILURE_THRESHOLD"`
	// The breaker stays open for this long before it allows one trial call, but never for more than
	// 10s, so that a recovery is noticed. A higher value acts like 10s.
	Timeout time.Duration `yaml:"timeout" default:"60s" must:">0" env:"CRM_CIRCUIT_BREAKER_TIMEOUT"`
	// The wait doubles after each failed trial call, up to this value or 10s, whichever is less.
	RetryTimeout time.Duration `yaml:"retry_timeout" default:"300s" env:"CRM_CIRCUIT_BREAKER_RETRY_TIMEOUT"`
}

// Planning holds the values that are assumed where a deployment or a CRM gives none.
type Planning struct {
	// By default, a deployment is planned to be available for this fraction of the time.
	Availability float64 `yaml:"availability" default:"0.99" must:">0 <1"`
	// By default, a cluster is assumed to be available for this fraction of the time.
	ClusterAvailability float64 `yaml:"cluster_availability" default:"0.99" must:">0 <1"`
	// A deployment that names no cluster runs in at most this many clusters.
	MaxClusters int `yaml:"max_clusters" default:"50" must:">=1"`
	// One replica of a function is assumed to serve this many requests per second.
	ReplicaThroughput uint32 `yaml:"replica_throughput" default:"100" must:">=1 <=2147483647"`
}

// Failover configures how deployments that opted in move away from lost clusters.
type Failover struct {
	// Deployments leave a cluster after it has been unhealthy for this long.
	Toleration time.Duration `yaml:"toleration" default:"5m" must:">=0" protects:"true"`
	// At most this many deployments are moved per minute.
	MaxEvictionsPerMinute int `yaml:"max_evictions_per_minute" default:"100" must:">=1" protects:"true"`
	// A cluster must be healthy for this long before deployments may return to it.
	Recovery time.Duration `yaml:"recovery" default:"30s" must:">=0"`
}

// Drift configures how the units in each CRM are compared with the recorded ones.
type Drift struct {
	// Each cluster is checked for drift at this interval, and a site ten times less often.
	Interval time.Duration `yaml:"interval" default:"30s" must:">0"`
	// Sets what happens to orphans, which are units that the control plane has no record of:
	// report, adopt (adopts those that a deployment needs and reports the rest) or remove (removes
	// those that are certainly ours).
	OrphanPolicy string `yaml:"orphan_policy" default:"report" must:"report|adopt|remove"`
	// An orphan is removed only after it has been seen for this long.
	OrphanGrace time.Duration `yaml:"orphan_grace" default:"1m" must:">=0" protects:"true"`
}

// Deploy configures how units are deployed to clusters.
type Deploy struct {
	// If true, a deployment that cannot start in some of its clusters is rolled back in all of
	// them. A deployment can override this.
	RollbackOnPartial bool `yaml:"rollback_on_partial" default:"false" env:"DEPLOY_ROLLBACK_ON_PARTIAL"`
	// This setting is accepted but has no effect: calls are retried until they succeed.
	MaxRetries int `yaml:"max_retries" default:"0" must:">=0" env:"DEPLOY_MAX_RETRIES" ignored:"true"`
}

// CRMCluster is one cluster's CRM.
type CRMCluster struct {
	// This is the name that the CRM uses for itself. If empty, it is the cluster's key in this map.
	ClusterName string `yaml:"cluster_name" default:""`
	// You can write `url` instead of `base_url`. A URL that starts with https:// turns TLS on.
	BaseURL string `yaml:"base_url" also:"url" default:"" must:"url" example:"https://crm-1:8088"`
	// The protocol is http, grpc or auto. If omitted, it is grpc when kubernetes is configured, and
	// otherwise default_protocol.
	Protocol Protocol `yaml:"protocol" default:"" must:"http|grpc|auto|" example:"http"`
	// This timeout applies to each call; 0 means the default.
	Timeout time.Duration `yaml:"timeout" default:"10s" must:">0"`
	// A read is attempted this many times before it fails.
	RetryAttempts int `yaml:"retry_attempts" default:"3" must:">=0 <=100"`
	// This limits the leader's concurrent calls. All other callers share a second limit of the same
	// size.
	MaxConcurrency int `yaml:"max_concurrency" default:"8" must:">=1 <=1024"`
	// Deployments use these labels in selectors and spread constraints.
	Labels map[string]string `yaml:"labels" example:"{zone: a}" protects:"true"`
	// Deployments can also target the cluster under these names.
	Environments []string `yaml:"environments" default:"" must:"name" example:"[edge]" protects:"true"`
	// Only protected deployments are placed in a protected cluster. Removing this setting does not end
	// the protection; `oprc-pm clusters protect --off` does.
	Protected bool `yaml:"protected" default:"false" protects:"true"`
	// A cluster with weight 200 gets twice as many units as one with weight 100. A cluster with
	// weight 0 gets only the units of deployments that name it.
	Weight int `yaml:"weight" default:"100" must:">=0 <=10000"`
	// At most this many units are placed in the cluster. 0 means the capacity that the CRM reports,
	// or no limit if it reports none.
	Capacity       int            `yaml:"capacity" default:"0" must:">=0 <=1000000" protects:"true"`
	Authentication Authentication `yaml:"authentication" also:"auth"`
	// You can give a token here as `api_key` instead of using authentication.
	APIKey Secret `yaml:"api_key,omitempty" also:"token" default:""`
	// If base_url starts with http://, these settings have no effect, except that `enabled` stops
	// credentials from being sent there. The files are reread when they change.
	TLS TLS `yaml:"tls"`
	// This gives access to the Kubernetes cluster in which a gRPC CRM creates its units. With that
	// access, running units are changed in place, so that no objects are lost; `oprc-pm clusters
	// access` prints the required permissions. If no kubeconfig is set, the node uses the one in
	// `secrets_dir`, or else the service account of its own pod. If `enabled` is false, the access
	// is used when it is available. If it is true, the cluster is not called without it.
	Kubernetes Kubernetes `yaml:"kubernetes"`
}

// PlaintextDespiteTLS reports whether a CRM is called in plaintext although TLS was requested. Such a CRM gets
// no credentials, because they could be intercepted.
func (c CRMCluster) PlaintextDespiteTLS() bool {
	return c.TLS.Enabled && strings.HasPrefix(strings.ToLower(c.BaseURL), "http://")
}

// Kubernetes identifies the cluster in which a CRM creates its units, and the credentials for it.
type Kubernetes struct {
	Enabled    bool   `yaml:"enabled" default:"false" protects:"true"`
	Kubeconfig string `yaml:"kubeconfig" default:"" protects:"true"`
	// If empty, the kubeconfig's current context is used.
	Context string `yaml:"context" default:"" protects:"true"`
	// This is the CRM's namespace. If empty, the context's namespace is used, or the pod's own.
	Namespace string `yaml:"namespace" default:"" protects:"true"`
}

// Protocol is the protocol used to call a CRM.
type Protocol string

const (
	ProtocolHTTP Protocol = "http"
	ProtocolGRPC Protocol = "grpc"
	// ProtocolAuto is HTTP until the CRM turns out to speak gRPC.
	ProtocolAuto Protocol = "auto"
)

// ProtocolOf returns the protocol for a cluster's CRM. Access to Kubernetes requires gRPC.
func (c *CRM) ProtocolOf(cluster CRMCluster) Protocol {
	switch {
	case cluster.Protocol != "":
		return cluster.Protocol
	case cluster.Kubernetes.Enabled || cluster.Kubernetes.Kubeconfig != "":
		return ProtocolGRPC
	case c.DefaultProtocol != "":
		return c.DefaultProtocol
	}
	return ProtocolAuto
}

// Authentication configures how this node authenticates to a CRM.
type Authentication struct {
	// The type is none, bearer (token), basic (username, password) or certificate. If omitted, the
	// node sends the token from `secrets_dir` or CRM_<NAME>_TOKEN, if there is one.
	AuthType AuthType `yaml:"auth_type" default:"" must:"none|bearer|basic|certificate|" example:"bearer"`
	Token    Secret   `yaml:"token" default:"" example:"${CRM_TOKEN:-}"`
	Username string   `yaml:"username" default:""`
	Password Secret   `yaml:"password" default:""`
	// This file holds both the certificate and its key. You can use tls.client_cert_path instead.
	CertificatePath string `yaml:"certificate_path" default:""`
}

// AuthType names a way of authenticating.
type AuthType string

const (
	// AuthUnset sends a bearer token if crm.secrets_dir or the environment has one for the cluster,
	// and otherwise nothing.
	AuthUnset       AuthType = ""
	AuthNone        AuthType = "none"
	AuthBearer      AuthType = "bearer"
	AuthBasic       AuthType = "basic"
	AuthCertificate AuthType = "certificate"
)

// DefaultCRMCluster returns the default settings of a cluster, which lack only its URL.
func DefaultCRMCluster() CRMCluster {
	var c CRMCluster
	setDefaults(reflect.ValueOf(&c).Elem())
	return c
}

// normalize normalizes the settings after they have been read.
func (c *CRMCluster) normalize() {
	if c.APIKey != "" {
		c.Authentication = Authentication{AuthType: AuthBearer, Token: c.APIKey}
		c.APIKey = ""
	}
	// In configuration files and environment variables that were written for the platform's legacy package manager, 0
	// means no timeout. oprc-pm gives every call a timeout, so it uses the default instead.
	if c.Timeout == 0 {
		c.Timeout = DefaultCRMCluster().Timeout
	}
}
