package node

import (
	"context"
	"net"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/control"
	"github.com/oprc/oprc-pm/crm/drift"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/config/ownaddr"
	"github.com/oprc/oprc-pm/model"
)

// The functions below give each component its part of the configuration. Component options that
// have no setting keep their defaults.

// clusterConfig returns the Raft cluster settings of a node whose API is reachable at httpAddr.
func clusterConfig(c config.Config, httpAddr, version string) cluster.Config {
	cc := cluster.DefaultConfig()
	cc.Node, cc.RaftLog, cc.Disk = c.Cluster.Node, c.Raft.RaftLog, c.Disk
	cc.CatchUp.CatchUp = c.Raft.CatchUp
	cc.Autopilot.Autopilot = c.Cluster.Autopilot
	cc.HTTPAddr = httpAddr
	cc.Version = version
	cc.Auth, cc.OpenHTTP = string(c.Auth.Mode), c.Server.ListensBeyondLoopback()
	cc.LockPatience = c.Server.ShutdownTimeout + lockMargin
	return cc
}

func httpConfig(c config.Config) httpapi.Config {
	hc := httpapi.DefaultConfig()
	hc.API = c.Server.API
	hc.Auth, hc.Agents = c.Auth.Mode, c.Agents
	hc.Legacy = c.Compatible == config.CompatibleWithLegacy
	hc.StaticDir, hc.Gateway, hc.Scripts = c.Server.StaticDir, c.Gateway, c.Scripts
	hc.MaxRestoreBytes = c.Backup.MaxRestoreBytes
	hc.DeleteCascade, hc.ApplyDeployments = c.Packages.DeleteCascade, c.Packages.ApplyDeployments
	hc.MaxWaiters = min(hc.MaxWaiters, hc.MaxInFlight/2)
	return hc
}

// CRMConfig returns the settings for reaching CRMs. It fails if the settings describe an invalid
// cluster.
func CRMConfig(c config.Config) (crm.Config, error) {
	cc := crm.DefaultConfig()
	cc.DefaultCluster = c.CRM.DefaultCluster
	cc.SecretsDir = c.CRM.SecretsDir
	if c.Compatible == config.CompatibleWithLegacy {
		cc.Defaults.MinScale = 1
	}
	for name, token := range c.CRM.Tokens {
		if cc.Tokens == nil {
			cc.Tokens = map[string]crm.Secret{}
		}
		cc.Tokens[name] = crm.Secret(token.Reveal())
	}
	for name, cluster := range c.CRM.Clusters {
		one := crmCluster(name, cluster)
		if c.CRM.ProtocolOf(cluster) == config.ProtocolGRPC {
			one.Protocol = model.ProtocolGRPC
		}
		cc.Clusters[name] = one
	}
	if err := cc.Validate(); err != nil {
		return crm.Config{}, config.Unusablef("crm: %v", err)
	}
	// The leader stores the configured clusters in the control plane, so they must also pass the validation for stored
	// clusters.
	for _, cluster := range cc.LocalClusters() {
		if problems := cluster.Validate(); len(problems) > 0 {
			return crm.Config{}, config.Unusablef("crm.clusters.%s: %s: %s", cluster.Name, problems[0].Path, problems[0].Message)
		}
	}
	return cc, nil
}

func crmCluster(name string, c config.CRMCluster) crm.ClusterConfig {
	one := crm.DefaultClusterConfig(name, c.BaseURL)
	one.Timeout = c.Timeout
	one.RetryAttempts = c.RetryAttempts
	one.MaxConcurrency = c.MaxConcurrency
	one.Labels, one.Environments = c.Labels, c.Environments
	one.Protected = c.Protected
	if c.Weight != config.DefaultCRMCluster().Weight {
		weight := uint32(c.Weight) //nolint:gosec // validated
		one.Weight = &weight
	}
	if c.Capacity > 0 {
		capacity := uint32(c.Capacity) //nolint:gosec // validated
		one.Capacity = &capacity
	}
	one.Auth = crm.AuthConfig{
		Type: crm.AuthType(c.Authentication.AuthType), Token: crm.Secret(c.Authentication.Token.Reveal()),
		Username: c.Authentication.Username, Password: crm.Secret(c.Authentication.Password.Reveal()),
	}
	if c.PlaintextDespiteTLS() && one.Auth.Type != crm.AuthCertificate {
		one.Auth = crm.AuthConfig{Type: crm.AuthNone}
	}
	one.TLS = crm.TLSConfig{
		CAFile: c.TLS.CACertPath, CertFile: c.TLS.ClientCertPath, KeyFile: c.TLS.ClientKeyPath,
		ServerName: c.TLS.ServerName, Insecure: c.TLS.Insecure,
	}
	if one.TLS.CertFile == "" {
		one.TLS.CertFile = c.Authentication.CertificatePath
	}
	if k := c.Kubernetes; k.Enabled || k.Kubeconfig != "" {
		one.Kubernetes = &crm.KubernetesConfig{Kubeconfig: k.Kubeconfig, Context: k.Context, Namespace: k.Namespace}
	}
	return one
}

// ControlConfig returns the orchestration settings that this node uses as leader. local lists the clusters in the
// node's configuration, which the leader stores in the control plane.
func ControlConfig(c config.Config, local []model.Cluster) control.Config {
	cc := control.DefaultConfig()
	cc.LocalClusters = local
	for name, cluster := range c.CRM.Clusters {
		if c.CRM.ProtocolOf(cluster) == config.ProtocolAuto {
			cc.ClustersWithoutProtocol = append(cc.ClustersWithoutProtocol, name)
		}
	}
	cc.Policy.Availability = c.CRM.Planning.Availability
	cc.Policy.ClusterAvailability = c.CRM.Planning.ClusterAvailability
	cc.Policy.MaxClusters = c.CRM.Planning.MaxClusters
	cc.Policy.ReplicaThroughput = c.CRM.Planning.ReplicaThroughput
	cc.Policy.DefaultCluster = c.CRM.DefaultCluster
	cc.Health.Interval = c.CRM.HealthCheckInterval
	// A short probe interval means that the user wants failures detected quickly, so limit the probe timeout to two
	// intervals, but no less than a second.
	cc.Health.Timeout = max(time.Second, min(cc.Health.Timeout, 2*cc.Health.Interval))
	cc.Health.FailureThreshold = c.CRM.CircuitBreaker.FailureThreshold
	cc.Health.OpenTimeout = c.CRM.CircuitBreaker.Timeout
	cc.Health.RetryTimeout = c.CRM.CircuitBreaker.RetryTimeout
	cc.Dispatch.RollbackOnPartial = c.CRM.Deploy.RollbackOnPartial
	cc.Failover.Toleration = c.CRM.Failover.Toleration
	cc.Failover.MaxEvictionsPerMinute = c.CRM.Failover.MaxEvictionsPerMinute
	cc.Failover.RecoveryPeriod = c.CRM.Failover.Recovery
	cc.Drift.Interval = c.CRM.Drift.Interval
	cc.Drift.OrphanPolicy = drift.OrphanPolicy(c.CRM.Drift.OrphanPolicy)
	cc.Drift.OrphanGrace = c.CRM.Drift.OrphanGrace
	return cc
}

// advertisedHTTP returns the address at which others reach an API that listens on bound. It is
// never the wildcard address.
func advertisedHTTP(c config.Config, bound net.Addr) string {
	host, port, err := net.SplitHostPort(bound.String())
	if err != nil {
		return bound.String()
	}
	if ip := net.ParseIP(host); ip != nil && ip.IsUnspecified() {
		host = advertisedHost(c)
	}
	return net.JoinHostPort(host, port)
}

// advertisedHost is the configured name, or else the host that peers use for
// Raft, or else the address of this machine that leads to the seeds.
func advertisedHost(c config.Config) string {
	if c.Cluster.AdvertiseHost != "" {
		return c.Cluster.AdvertiseHost
	}
	host, _, _ := net.SplitHostPort(c.Cluster.ClusterAddr)
	if ip := net.ParseIP(host); host != "" && (ip == nil || !ip.IsUnspecified()) {
		return host
	}
	return ownaddr.Toward(context.Background(), c.Cluster.Join)
}

// artifactBase returns the base URL from which units fetch WebAssembly modules. It is scripts.artifact_base_url if that
// is set. Otherwise it is this node's API at the address advertised, with the host replaced by that in the environment
// variable SERVER_HOST if there is one, as the platform does.
func artifactBase(c config.Config, advertised string) string {
	if c.Scripts.ArtifactBaseURL != "" {
		return c.Scripts.ArtifactBaseURL
	}
	host, port, err := net.SplitHostPort(advertised)
	if ip := net.ParseIP(c.Server.EnvHost); err == nil && c.Server.EnvHost != "" && (ip == nil || !ip.IsUnspecified()) {
		host = c.Server.EnvHost
	}
	return "http://" + net.JoinHostPort(host, port) + "/api/v1/artifacts"
}
