package crm

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Config is this node's cluster configuration: the configured clusters, and the settings for
// clusters that are added at run time.
type Config struct {
	// Clusters are the clusters in this node's configuration, by the name that deployments use. Their authentication
	// and TLS settings also apply to a stored cluster document (model.Cluster) of the same name, provided that it
	// points to the same server.
	Clusters map[string]ClusterConfig
	// Defaults apply where a cluster's document leaves a setting out. Only Timeout, RetryAttempts,
	// MaxConcurrency, MaxResponseBytes, MinScale, Dialer and Sites are used.
	Defaults ClusterConfig
	// DefaultCluster is used if a request names no cluster. If it is empty or does not exist, the
	// cluster named default is used, or else the first by name.
	DefaultCluster string
	// SecretsDir holds one folder for each cluster, named after the cluster, with any of the files token, password,
	// tls.crt, tls.key, ca.crt and kubeconfig. The files are read when they are needed, and again when they change. If
	// SecretsDir is empty, no such files are used.
	SecretsDir string
	// Tokens are bearer tokens from environment variables, keyed by the TokenKey of the cluster's name. A token is used
	// only if the cluster has no other credentials.
	Tokens map[string]Secret
}

// ClusterConfig describes how to reach one cluster's CRM.
type ClusterConfig struct {
	// Name is the name that deployments use; empty means the key in
	// Config.Clusters.
	Name string
	// BaseURL is http:// or https:// with a host. Over HTTP a path is kept as a
	// prefix; over gRPC there must be none.
	BaseURL string
	// Protocol is the CRM's protocol; empty means HTTP.
	Protocol model.ClusterProtocol
	// Timeout limits one call, from the wait for the concurrency limit to the last byte of the response.
	Timeout time.Duration
	// RetryAttempts is the total number of attempts for a read. The calls of the dispatcher, the leader's reconcile
	// loop, are sent once, because the dispatcher retries them itself.
	RetryAttempts int
	// MaxConcurrency limits the dispatcher's calls in flight and, separately, all other calls.
	MaxConcurrency int
	// MaxResponseBytes limits the size of a response body.
	MaxResponseBytes int64
	// MinScale is sent over gRPC for functions that set no min_scale. If it is 0, nothing is sent.
	MinScale uint32
	Auth     AuthConfig
	TLS      TLSConfig
	// SecretsDir is the cluster's own folder; see Config.SecretsDir. Auth and TLS take precedence
	// over its files.
	SecretsDir string
	// Kubernetes is the access to the namespace where the CRM creates its units; nil means no
	// access. If it names no kubeconfig, the one in SecretsDir is used, or else the credentials of
	// this node's pod.
	Kubernetes *KubernetesConfig
	// FallbackToken is the bearer token to use if neither Auth nor SecretsDir provides one. It is ignored unless
	// Auth.Type is AuthBearer or AuthUnset.
	FallbackToken Secret
	// Dialer opens the connections to the CRM and to its Kubernetes. If it is nil, they use the machine's
	// network.
	Dialer Dialer
	// Sites is used instead of Dialer if BaseURL is the URL of a site, which is reached through its agent's tunnel. If
	// Sites is nil, calls to a site fail as if its agent were not connected.
	Sites *SiteAccess `json:"-"`

	// The remaining fields are used for placing deployments; see model.Cluster.
	Labels       map[string]string
	Environments []string
	// Protected protects the cluster. False leaves the stored protection as it is.
	Protected        bool
	Weight, Capacity *uint32
}

// KubernetesConfig describes where a CRM creates its units, like kube.Config.
type KubernetesConfig struct{ Kubeconfig, Context, Namespace string }

// AuthType is a method of authenticating to a CRM.
type AuthType string

const (
	// AuthUnset sends a bearer token if one is found, and otherwise no credentials.
	AuthUnset  AuthType = ""
	AuthNone   AuthType = "none"
	AuthBearer AuthType = "bearer"
	AuthBasic  AuthType = "basic"
	// AuthCertificate: only a client certificate is used, and it is required.
	AuthCertificate AuthType = "certificate"
)

// AuthConfig holds the credentials sent with every call. If the token or password is empty, it is
// read from the cluster's SecretsDir.
type AuthConfig struct {
	Type     AuthType
	Token    Secret
	Username string
	Password Secret
}

// TLSConfig configures how an https:// CRM is verified and which client certificate it gets. Files
// are PEM; they are read on demand and reloaded when they change.
type TLSConfig struct {
	// CAFile and CAPEM are the trusted authorities; CAFile takes precedence. If both are empty,
	// ca.crt in SecretsDir is used, or else the system's authorities.
	CAFile, CAPEM string
	// CertFile and KeyFile are this node's certificate. If KeyFile is empty, CertFile holds both.
	// If both are empty, tls.crt and tls.key in SecretsDir are used, if they exist.
	CertFile, KeyFile string
	// ServerName is expected in the CRM's certificate; empty: the URL's host.
	ServerName string
	// Insecure turns verification off.
	Insecure bool
}

// Secret is a string that is masked in logs and encodings.
type Secret string

const masked = "***"

// String implements fmt.Stringer.
func (Secret) String() string { return masked }

// GoString implements fmt.GoStringer.
func (Secret) GoString() string { return masked }

// LogValue implements slog.LogValuer.
func (Secret) LogValue() slog.Value { return slog.StringValue(masked) }

// MarshalText implements encoding.TextMarshaler.
func (Secret) MarshalText() ([]byte, error) { return []byte(masked), nil }

// DefaultConfig returns the settings without any cluster.
func DefaultConfig() Config {
	return Config{Clusters: map[string]ClusterConfig{}, Defaults: DefaultClusterConfig("", "")}
}

// DefaultClusterConfig returns the default settings for a cluster with the given name and URL.
func DefaultClusterConfig(name, baseURL string) ClusterConfig {
	return ClusterConfig{
		Name:             name,
		BaseURL:          baseURL,
		Protocol:         model.ProtocolHTTP,
		Timeout:          10 * time.Second,
		RetryAttempts:    3,
		MaxConcurrency:   8,
		MaxResponseBytes: 8 << 20,
	}
}

// TokenKey returns a cluster's name as it appears in the name of an environment variable: in upper
// case, with an underscore for every character that is not a letter or digit.
func TokenKey(name string) string {
	return strings.Map(func(r rune) rune {
		switch {
		case r >= 'a' && r <= 'z':
			return r - 'a' + 'A'
		case r >= 'A' && r <= 'Z' || r >= '0' && r <= '9':
			return r
		}
		return '_'
	}, name)
}

// Validate returns all problems, joined.
func (c Config) Validate() error {
	var errs Problems
	for _, key := range slices.Sorted(maps.Keys(c.Clusters)) {
		cluster := c.Clusters[key]
		errs.AddIf(cluster.Name != "" && cluster.Name != key, "cluster %q: name %q differs from its key", key, cluster.Name)
		cluster.Name = key
		if err := cluster.Validate(); err != nil {
			errs = append(errs, fmt.Errorf("cluster %q: %w", key, err))
		}
	}
	if _, known := c.Clusters[c.DefaultCluster]; c.DefaultCluster != "" && len(c.Clusters) > 0 && !known {
		errs = append(errs, fmt.Errorf("default cluster %q is not configured", c.DefaultCluster))
	}
	if err := errors.Join(c.Defaults.validateLimits()...); err != nil {
		errs = append(errs, fmt.Errorf("defaults: %w", err))
	}
	return errors.Join(errs...)
}

// Validate returns all problems, joined. It does not check files.
func (c ClusterConfig) Validate() error {
	var errs Problems
	errs.AddIf(!validClusterName(c.Name), "name must consist of at most %d letters, digits, - and _", model.MaxEnvironmentLength)
	base, err := parseBaseURL(c.BaseURL)
	switch {
	case err != nil:
		errs = append(errs, err)
	case c.Protocol == model.ProtocolGRPC && strings.Trim(base.Path, "/") != "":
		errs = append(errs, errors.New("base URL has a path, which gRPC does not allow"))
	case c.Auth.Type == AuthCertificate && base.Scheme != "https":
		errs = append(errs, errors.New("certificate authentication needs a base URL with https://"))
	}
	errs.AddIf(c.Protocol != "" && c.Protocol != model.ProtocolHTTP && c.Protocol != model.ProtocolGRPC, "protocol %q is neither http nor grpc", string(c.Protocol))
	errs = append(errs, c.validateLimits()...)
	errs = append(errs, c.Auth.validate()...)
	errs.AddIf(c.Kubernetes != nil && c.Protocol != model.ProtocolGRPC, "access to Kubernetes is for CRMs that speak gRPC")
	errs.AddIf(c.TLS.CertFile == "" && c.TLS.KeyFile != "", "client key is given without a client certificate")
	return errors.Join(errs...)
}

func (c ClusterConfig) validateLimits() []error {
	var errs Problems
	errs.AddIf(c.Timeout <= 0, "timeout must be positive")
	errs.AddIf(c.RetryAttempts < 0, "retry attempts must not be negative")
	errs.AddIf(c.MaxConcurrency <= 0, "max concurrency must be positive")
	errs.AddIf(c.MaxResponseBytes <= 0, "max response bytes must be positive")
	return errs
}

func (a AuthConfig) validate() []error {
	switch a.Type {
	case AuthUnset, AuthNone, AuthBearer, AuthCertificate:
	case AuthBasic:
		if a.Username == "" {
			return []error{errors.New("basic authentication needs a user name")}
		}
	default:
		return []error{fmt.Errorf("authentication type %q is not none, bearer, basic or certificate", string(a.Type))}
	}
	return nil
}

// LocalClusters returns the configured clusters as documents, sorted by name. The leader registers
// them so that all nodes see them. They hold no secrets and no file names.
func (c Config) LocalClusters() []model.Cluster {
	clusters := make([]model.Cluster, 0, len(c.Clusters))
	for _, name := range slices.Sorted(maps.Keys(c.Clusters)) {
		clusters = append(clusters, c.Clusters[name].document(name))
	}
	return clusters
}

func (c ClusterConfig) document(name string) model.Cluster {
	timeout := model.Duration(c.Timeout.String())
	attempts, concurrency := uint32(c.RetryAttempts), uint32(c.MaxConcurrency)
	cluster := model.Cluster{
		Name: name, BaseURL: c.BaseURL, Protocol: c.Protocol,
		Labels: maps.Clone(c.Labels), Environments: slices.Clone(c.Environments), Weight: c.Weight, Capacity: c.Capacity,
		Timeout: &timeout, RetryAttempts: &attempts, MaxConcurrency: &concurrency,
		ManagedBy: model.ManagedByConfig,
	}
	cluster.Protocol = cmp.Or(cluster.Protocol, model.ProtocolHTTP)
	if c.Protected {
		cluster.Protected = new(true)
	}
	if c.Auth.Type != AuthUnset {
		cluster.Auth = &model.ClusterAuth{Type: model.ClusterAuthType(c.Auth.Type)}
	}
	if c.Auth.Type == AuthBasic {
		cluster.Auth.Username = c.Auth.Username
	}
	if c.TLS.CAPEM != "" || c.TLS.ServerName != "" || c.TLS.Insecure {
		cluster.TLS = &model.ClusterTLS{CAPEM: c.TLS.CAPEM, ServerName: c.TLS.ServerName, Insecure: c.TLS.Insecure}
	}
	if c.Kubernetes != nil {
		cluster.Kubernetes = &model.ClusterKubernetes{Namespace: c.Kubernetes.Namespace, Context: c.Kubernetes.Context}
	}
	return cluster
}

// same reports whether two configurations produce the same client.
func (c ClusterConfig) same(other ClusterConfig) bool { return reflect.DeepEqual(c, other) }

func validClusterName(name string) bool {
	for _, c := range name {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && c != '-' && c != '_' {
			return false
		}
	}
	return name != "" && len(name) <= model.MaxEnvironmentLength
}

// parseBaseURL accepts http and https URLs with a host. It rejects a query, a fragment and
// credentials, which would be lost or leaked when paths are appended.
func parseBaseURL(text string) (*url.URL, error) {
	base, err := url.Parse(text)
	switch {
	case err != nil:
		return nil, errors.New("base URL is malformed") // the cause may quote a password
	case base.Scheme != "http" && base.Scheme != "https":
		return nil, fmt.Errorf("base URL %q does not begin with http:// or https://", base.Redacted())
	case base.Hostname() == "":
		return nil, fmt.Errorf("base URL %q has no host", base.Redacted())
	case base.User != nil:
		return nil, errors.New("base URL holds credentials; use the authentication settings")
	case base.RawQuery != "" || base.Fragment != "":
		return nil, fmt.Errorf("base URL of host %q has a query or a fragment", base.Host) // either may hold a token
	}
	return base, nil
}

// serverOf returns the part of a base URL that identifies the server.
func serverOf(baseURL string) string {
	base, err := url.Parse(baseURL)
	if err != nil {
		return ""
	}
	return strings.ToLower(base.Scheme + "://" + hostPort(base))
}

// hostPort returns a URL's host and port. The port defaults to that of the scheme.
func hostPort(base *url.URL) string {
	if base.Port() != "" {
		return base.Host
	}
	if base.Scheme == "https" {
		return base.Host + ":443"
	}
	return base.Host + ":80"
}
