package crm

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/model"
)

// Fleet holds a client for every cluster. Sync updates the clients from the stored cluster documents (model.Cluster).
// All other methods only read and never block, even while Sync runs. If a cluster's kubeconfig appears or changes, the
// next call of Client for that cluster recreates the client.
type Fleet struct {
	cfg    Config
	set    *metrics.Set
	logger *slog.Logger

	// members holds the clients by cluster name. The map is never modified, only replaced as a whole.
	members atomic.Pointer[map[string]*member]

	// calls counts the calls of all clients, including clients that have been replaced or removed.
	calls atomic.Uint64

	mu     sync.Mutex // serializes Sync and Close
	closed bool       // guarded by mu
}

// member is one cluster's client and the settings that it was created from.
type member struct {
	// version is the resource version of the cluster's document, or 0 if it has none. While that version is unchanged,
	// Sync does not compare the settings again.
	version uint64
	cfg     ClusterConfig
	client  closingClient
	// err is why the cluster cannot be called, or nil.
	err error
	// kubeconfig is the file that the client was created with, or nil. seen is its content at that
	// time.
	kubeconfig *secretfile.File
	seen       *secretfile.Content
}

// outdated reports whether the client's kubeconfig has appeared or changed since the client was
// created. If the file is missing, for example while it is being replaced, the client stays in use.
func (m *member) outdated() bool {
	content, err := m.kubeconfig.ReadOptional()
	return err == nil && content != nil && content != m.seen
}

type closingClient interface {
	Client
	Close()
	// countInto makes the client add each of its calls to the counter total. It must be called before the client is
	// used.
	countInto(total *atomic.Uint64)
}

// NewFleet returns an empty fleet; Sync creates the clients. It does no I/O. logger may be nil.
func NewFleet(cfg Config, set *metrics.Set, logger *slog.Logger) (*Fleet, error) {
	if err := cfg.Validate(); err != nil {
		return nil, err
	}
	logger = cmp.Or(logger, slog.New(slog.DiscardHandler))
	f := &Fleet{cfg: cfg, set: set, logger: logger}
	f.members.Store(&map[string]*member{})
	return f, nil
}

// Calls returns the number of calls to all CRMs so far.
func (f *Fleet) Calls() uint64 { return f.calls.Load() }

// Sync updates the fleet to match clusters: it creates clients for new clusters, replaces those
// whose settings changed, and closes those of removed clusters. Calls in flight continue. A cluster
// with unusable settings gets a client whose calls fail with that reason; the returned error lists
// all such clusters.
func (f *Fleet) Sync(clusters []model.Cluster) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.closed {
		return nil
	}
	before := *f.members.Load()
	after := make(map[string]*member, len(clusters))
	var retired []closingClient
	var errs []error
	for _, cluster := range clusters {
		had := before[cluster.Name]
		now := f.member(cluster, had)
		after[cluster.Name] = now
		if had != nil && had.client != now.client {
			retired = append(retired, had.client)
		}
		if now.err != nil {
			errs = append(errs, now.err)
		}
	}
	f.members.Store(&after)
	for name, had := range before {
		if after[name] == nil {
			retired = append(retired, had.client)
			forgetMetrics(f.set, name)
		}
	}
	for _, client := range retired {
		client.Close()
	}
	return errors.Join(errs...)
}

// member returns the client for a cluster, reusing the current one if its settings still match.
func (f *Fleet) member(cluster model.Cluster, had *member) *member {
	if had != nil && had.version != 0 && had.version == cluster.ResourceVersion {
		return had
	}
	cfg, err := f.cfg.resolve(cluster)
	if had != nil && (err == nil) == (had.err == nil) && had.cfg.same(cfg) && !had.outdated() {
		same := *had
		same.version = cluster.ResourceVersion
		return &same
	}
	if cfg.TLS.Insecure {
		f.logger.Warn("certificate of cluster is not verified", "cluster", cluster.Name)
	}
	return f.make(cluster.ResourceVersion, cfg, err)
}

// make creates the client of a cluster. err is the problem with the settings, if any.
func (f *Fleet) make(version uint64, cfg ClusterConfig, err error) *member {
	m := &member{version: version, cfg: cfg}
	if err == nil && cfg.Kubernetes != nil {
		m.kubeconfig = secretfile.New(cfg.kubeconfig())
		m.seen, _ = m.kubeconfig.ReadOptional() // creating the client reports the error
	}
	if err == nil {
		m.client, err = newClient(cfg, f.set, f.logger)
	}
	if err != nil {
		m.err = fmt.Errorf("cluster %q: %w", cfg.Name, err)
		m.client = &brokenClient{cluster: cfg.Name, err: err}
		f.logger.Warn("cluster cannot be called", "cluster", cfg.Name, "err", err)
	}
	m.client.countInto(&f.calls)
	return m
}

// renew recreates the client of a cluster from the current kubeconfig and returns the client to
// use. It does not wait for concurrent renewals or for Sync. If the kubeconfig is unusable, a
// working client stays in use.
func (f *Fleet) renew(name string, had *member) *member {
	if !f.mu.TryLock() {
		return had
	}
	defer f.mu.Unlock()
	members := maps.Clone(*f.members.Load())
	if now := members[name]; now != nil && now != had {
		return now // another goroutine was faster
	}
	now := f.make(had.version, had.cfg, nil)
	if now.err != nil && had.err == nil {
		now.client, now.err = had.client, nil
	} else {
		defer had.client.Close()
	}
	members[name] = now
	f.members.Store(&members)
	return now
}

func newClient(cfg ClusterConfig, set *metrics.Set, logger *slog.Logger) (closingClient, error) {
	if cfg.Protocol == model.ProtocolGRPC {
		client, err := NewGRPCClient(cfg, set, logger)
		if err != nil {
			return nil, err
		}
		if cfg.Kubernetes == nil {
			return &detectingClient{GRPCClient: client}, nil
		}
		platform, err := newPlatformClient(client, cfg, set, logger)
		if err != nil {
			client.Close()
			return nil, err
		}
		return platform, nil
	}
	client, err := NewHTTPClient(cfg, set, logger)
	if err != nil {
		return nil, err
	}
	return client, nil
}

// errOtherServer means that a cluster's document points to a different server than the one that
// this node has credentials for. The credentials are not sent there, so that a user who may write
// documents cannot steal them.
var errOtherServer = errors.New("its address differs from the one in the node's configuration, and the configured credentials are not sent elsewhere")

// resolve merges a cluster's document with this node's configuration.
func (c Config) resolve(cluster model.Cluster) (ClusterConfig, error) {
	local, configured := c.Clusters[cluster.Name]
	cfg := c.Defaults
	if configured {
		cfg.Timeout, cfg.RetryAttempts, cfg.MaxConcurrency = local.Timeout, local.RetryAttempts, local.MaxConcurrency
		cfg.MaxResponseBytes = local.MaxResponseBytes
	}
	cfg.Name, cfg.BaseURL, cfg.Protocol = cluster.Name, cluster.BaseURL, cluster.Protocol
	cfg.Timeout = cluster.Timeout.Or(cfg.Timeout)
	if cluster.RetryAttempts != nil {
		cfg.RetryAttempts = int(*cluster.RetryAttempts)
	}
	if cluster.MaxConcurrency != nil {
		cfg.MaxConcurrency = int(*cluster.MaxConcurrency)
	}
	cfg.Auth, cfg.TLS = documentAuth(cluster.Auth), documentTLS(cluster.TLS)
	if k := cluster.Kubernetes; k != nil {
		cfg.Kubernetes = &KubernetesConfig{Context: k.Context, Namespace: k.Namespace}
	}
	if cfg.site() != nil { // the agent has its own credentials, and gets none of ours
		cfg.Auth, cfg.TLS = AuthConfig{}, TLSConfig{}
		return cfg, cfg.Validate()
	}
	elsewhere := configured && serverOf(local.BaseURL) != serverOf(cluster.BaseURL)
	if elsewhere && local.identifies() {
		return cfg, errOtherServer
	}
	if configured {
		cfg.useLocal(local)
	}
	if elsewhere {
		// The document points to another server than this node's configuration does. So the secrets from files and
		// environment variables, which belong to the configured server, are not used.
		return cfg, cfg.Validate()
	}
	if c.SecretsDir != "" {
		cfg.SecretsDir = filepath.Join(c.SecretsDir, cluster.Name)
	}
	cfg.FallbackToken = c.Tokens[TokenKey(cluster.Name)]
	if !validClusterName(cluster.Name) {
		cfg.SecretsDir = "" // the name must not escape the folder
	}
	return cfg, cfg.Validate()
}

// identifies reports whether the settings contain credentials.
func (c ClusterConfig) identifies() bool {
	return c.Auth.Token != "" || c.Auth.Password != "" || c.TLS.CertFile != "" ||
		c.Kubernetes != nil && c.Kubernetes.Kubeconfig != ""
}

// useLocal copies the authentication and TLS settings that the node's own configuration sets.
func (c *ClusterConfig) useLocal(local ClusterConfig) {
	if local.Auth.Type != AuthUnset {
		c.Auth = local.Auth
	}
	if local.TLS != (TLSConfig{}) {
		c.TLS = local.TLS
	}
	if local.Kubernetes != nil && c.Kubernetes != nil {
		c.Kubernetes.Kubeconfig = local.Kubernetes.Kubeconfig
	}
}

func documentAuth(auth *model.ClusterAuth) AuthConfig {
	if auth == nil {
		return AuthConfig{}
	}
	return AuthConfig{Type: AuthType(auth.Type), Username: auth.Username}
}

func documentTLS(tls *model.ClusterTLS) TLSConfig {
	if tls == nil {
		return TLSConfig{}
	}
	return TLSConfig{CAPEM: tls.CAPEM, ServerName: tls.ServerName, Insecure: tls.Insecure}
}

// Names returns the clusters, sorted.
func (f *Fleet) Names() []string { return slices.Sorted(maps.Keys(*f.members.Load())) }

// Client returns the client of a cluster; name "" means the default cluster. The client is only
// valid for a call that starts soon, so keep the name, not the client.
func (f *Fleet) Client(name string) (Client, bool) {
	members := *f.members.Load()
	if name == "" {
		name = f.defaultName(members)
	}
	m, known := members[name]
	if !known {
		return nil, false
	}
	if m.outdated() {
		m = f.renew(name, m)
	}
	return m.client, true
}

// defaultName returns the configured default cluster, or else the cluster named default, or else
// the first.
func (f *Fleet) defaultName(members map[string]*member) string {
	for _, name := range []string{f.cfg.DefaultCluster, "default"} {
		if members[name] != nil {
			return name
		}
	}
	first := ""
	for name := range members {
		if first == "" || name < first {
			first = name
		}
	}
	return first
}

// Concurrency returns the limit on concurrent dispatcher calls to a cluster, or 0 if the cluster
// does not exist.
func (f *Fleet) Concurrency(name string) int {
	if m := (*f.members.Load())[name]; m != nil {
		return m.cfg.MaxConcurrency
	}
	return 0
}

// Close closes all clients and leaves the fleet empty for good. It may be called more than once.
func (f *Fleet) Close() {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = true
	for _, m := range *f.members.Swap(&map[string]*member{}) {
		m.client.Close()
	}
}
