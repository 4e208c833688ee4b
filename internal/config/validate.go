package config

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"time"
)

// Validate reports all errors, each with its key and the source of the value. The rules for a
// single setting are in its tags; the rules that involve several settings are here.
func (c *Config) Validate() error {
	v := validator{sources: c.Sources}
	for _, s := range c.settings() {
		// The etcd settings are checked only if etcd is used.
		if c.Storage.Type == StorageEtcd || !strings.HasPrefix(s.key, "storage.etcd.") {
			v.wrap(s.key, s.check())
		}
	}
	v.check(c.Server.HTTPSAddr == "" || c.Server.TLS.CertFile != "", "server.tls.cert_file", "must be given when server.https_addr is")
	v.check(!c.Server.Insecure || c.Server.TLSDir == "", "server.insecure", "--insecure opens the node and --tls-dir (server.tls_dir) secures it, so give only one of them")
	v.cluster(c)
	v.auth(c, string(c.Cluster.Security))
	v.issuers(c.Auth.Issuers)
	v.autopilot(c.Cluster.Autopilot)
	v.raft(c.Raft)
	v.disk(c.Disk)
	if c.Storage.Type == StorageEtcd {
		v.etcd(c.Storage.Etcd)
	}
	v.crm(c)
	v.backup(c.Backup)
	v.audit(c)
	v.webhooks(c.Webhooks)
	return errors.Join(v.errs...)
}

// Check validates the individual settings of a section. section is a pointer to a struct, and path
// is its key.
func Check(path string, section any) error {
	var v validator
	for _, s := range settingsOf(reflect.ValueOf(section).Elem(), path) {
		v.wrap(s.key, s.check())
	}
	return errors.Join(v.errs...)
}

type validator struct {
	errs    []error
	sources map[string]string
}

func (v *validator) check(ok bool, key, format string, args ...any) {
	if !ok {
		v.wrap(key, fmt.Errorf(format, args...))
	}
}

func (v *validator) wrap(key string, err error) {
	if err == nil {
		return
	}
	if source := v.sources[key]; source != "" {
		err = fmt.Errorf("%w (from %s)", err, source)
	}
	v.errs = append(v.errs, fmt.Errorf("%s: %w", key, err))
}

func (v *validator) cluster(c *Config) {
	v.check(c.Storage.Type != StorageRaft || c.Cluster.DataDir != "", "cluster.data_dir", "must be given")
	expect := c.Cluster.BootstrapExpect
	if c.Storage.Type == StorageMemory {
		v.check(len(c.Cluster.Join) == 0, "cluster.join", "a node with storage.type memory is alone and cannot join others")
		v.check(expect <= 1, "cluster.bootstrap_expect", "a node with storage.type memory is alone, is %d", expect)
	}
	if c.Storage.Type == StorageRaft {
		for _, key := range c.Cluster.MissingSecuritySettings() {
			v.check(false, key, "must be given when cluster.security is %s", c.Cluster.Security)
		}
	}
	v.check(expect <= 1 || len(c.Cluster.Join) > 0, "cluster.join", "must name a node when bootstrap_expect is %d", expect)
}

// auth refuses to enforce access control on the API while the node-to-node ports are unprotected.
// security is the value of cluster.security.
func (v *validator) auth(c *Config, security string) {
	v.check(c.Auth.Mode != AuthEnforce || c.Storage.Type != StorageRaft || NodePortsProtected(security, c.Cluster.ClusterAddr, c.Cluster.GossipAddr), "auth.mode",
		"enforce protects nothing while outsiders can reach the ports of the nodes and write there under any identity: "+
			"keep cluster.cluster_addr (%s) and cluster.gossip_addr (%s) on loopback, or encrypt them", c.Cluster.ClusterAddr, c.Cluster.GossipAddr)
}

func (v *validator) autopilot(a Autopilot) {
	v.check(a.DeadServerThreshold > a.ServerStabilizationTime, "cluster.autopilot.dead_server_threshold",
		"must be longer than server_stabilization_time (%v), is %v", a.ServerStabilizationTime, a.DeadServerThreshold)
}

func (v *validator) raft(r Raft) {
	v.check(r.ElectionTimeout >= r.HeartbeatTimeout, "raft.election_timeout", "must be at least heartbeat_timeout (%v), is %v", r.HeartbeatTimeout, r.ElectionTimeout)
	v.check(r.LeaderLeaseTimeout <= r.HeartbeatTimeout, "raft.leader_lease_timeout", "must be at most heartbeat_timeout (%v), is %v", r.HeartbeatTimeout, r.LeaderLeaseTimeout)
}

func (v *validator) disk(d Disk) {
	v.check(d.RefusePercent <= d.AlarmPercent, "disk.refuse_percent", "must be at most alarm_percent (%v), is %v", d.AlarmPercent, d.RefusePercent)
	v.check(d.RefuseBytes <= d.AlarmBytes, "disk.refuse_bytes", "must be at most alarm_bytes (%d), is %d", d.AlarmBytes, d.RefuseBytes)
}

func (v *validator) etcd(e Etcd) {
	const key = "storage.etcd."
	v.check(len(e.Endpoints) > 0, key+"endpoints", "must name at least one")
	v.check(strings.Trim(e.KeyPrefix, "/") != "" && strings.HasPrefix(e.KeyPrefix, "/"), key+"key_prefix", "must be a path such as /oaas/pm, is %q", e.KeyPrefix)
	v.check((e.Username == "") == (e.Password == ""), key+"password", "username and password belong together, one of them is missing")
	v.check((e.TLS.ClientCertPath == "") == (e.TLS.ClientKeyPath == ""), key+"tls.client_key_path", "certificate and key belong together, one of them is missing")
	v.check(e.SessionTTL%time.Second == 0, key+"session_ttl", "must be whole seconds, is %v", e.SessionTTL)
}

func (v *validator) crm(c *Config) {
	breaker := c.CRM.CircuitBreaker
	v.check(breaker.RetryTimeout >= breaker.Timeout, "crm.circuit_breaker.retry_timeout", "must be at least timeout (%v), is %v", breaker.Timeout, breaker.RetryTimeout)
	// If no clusters are configured, crm.default_cluster is not checked, because it may name a cluster that is added at
	// run time.
	if name := c.CRM.DefaultCluster; name != "" && len(c.CRM.Clusters) > 0 {
		_, ok := c.CRM.Clusters[name]
		v.check(ok, "crm.default_cluster", "%q is not among crm.clusters", name)
	}
	for _, name := range slices.Sorted(maps.Keys(c.CRM.Clusters)) {
		cluster := c.CRM.Clusters[name]
		cluster.Protocol = c.CRM.ProtocolOf(cluster)
		v.crmCluster("crm.clusters."+name, name, cluster, c.CRM.SecretsDir != "")
	}
}

// crmCluster validates one cluster. secrets is true if crm.secrets_dir is set. Missing credentials are then no error,
// because they may be in that directory.
func (v *validator) crmCluster(key, name string, cluster CRMCluster, secrets bool) {
	v.wrap(key, checkClusterName(name))
	for _, s := range settingsOf(reflect.ValueOf(&cluster).Elem(), key) {
		v.wrap(s.key, s.check())
	}
	_, labelled := cluster.Labels[""]
	v.check(!labelled, key+".labels", "a label's name must not be empty")
	_, host, _ := strings.Cut(cluster.BaseURL, "://")
	v.check(cluster.Protocol != ProtocolGRPC || !strings.Contains(strings.Trim(host, "/"), "/"), key+".base_url", "must not have a path when protocol is grpc")
	v.crmAuthentication(key, cluster, secrets)
}

func (v *validator) crmAuthentication(key string, cluster CRMCluster, secrets bool) {
	auth := cluster.Authentication
	switch auth.AuthType {
	case AuthBearer:
		v.check(secrets || auth.Token != "", key+".authentication.token", "must be given for auth_type bearer, or crm.secrets_dir")
	case AuthBasic:
		v.check(auth.Username != "" && (secrets || auth.Password != ""), key+".authentication", "username and password must be given for auth_type basic")
	case AuthCertificate:
		v.check(secrets || auth.CertificatePath != "" || cluster.TLS.ClientCertPath != "", key+".authentication.certificate_path", "must be given for auth_type certificate, or tls.client_cert_path")
		v.check(strings.HasPrefix(cluster.BaseURL, "https://"), key+".base_url", "must begin with https:// for auth_type certificate")
	case AuthUnset, AuthNone:
	}
	certificate := cluster.TLS.ClientCertPath != "" || auth.CertificatePath != ""
	v.check(cluster.TLS.ClientCertPath == "" || cluster.TLS.ClientKeyPath != "", key+".tls", "client_cert_path and client_key_path belong together, one of them is missing")
	v.check(cluster.TLS.ClientKeyPath == "" || certificate, key+".tls", "client_cert_path and client_key_path belong together, one of them is missing")
}

// audit refuses an audit directory inside the data directory, because operators move, copy and empty the data
// directory.
func (v *validator) audit(c *Config) {
	if c.Audit.Dir == "" || c.Storage.Type != StorageRaft {
		return
	}
	data, err := filepath.Abs(c.Cluster.DataDir)
	dir, failed := filepath.Abs(c.Audit.Dir)
	if err != nil || failed != nil {
		return // the node cannot start without a working directory anyway
	}
	below, err := filepath.Rel(data, dir)
	v.check(err != nil || !filepath.IsLocal(below), "audit.dir", "must not be in cluster.data_dir (%s), is %s", c.Cluster.DataDir, c.Audit.Dir)
}

// minBackupInterval is the shortest time between two backups.
const minBackupInterval = time.Minute

func (v *validator) backup(b Backup) {
	interval := b.Interval.Duration()
	v.check(interval == 0 || interval >= minBackupInterval, "backup.interval", "must be 0 or at least %v, is %v", minBackupInterval, interval)
	somewhere := b.Directory != "" || b.S3.Endpoint != ""
	v.check(somewhere || interval == 0, "backup.directory", "must be given, or backup.s3, when backup.interval is")
	v.check(somewhere || !b.RestoreIfEmpty, "backup.directory", "must be given, or backup.s3, when backup.restore_if_empty is")
	if b.S3.Endpoint != "" {
		v.s3(b.S3)
	}
}

func (v *validator) s3(s S3) {
	_, host, _ := strings.Cut(s.Endpoint, "://")
	v.wrap("backup.s3.endpoint", checkURL(s.Endpoint))
	v.check(!strings.Contains(strings.TrimSuffix(host, "/"), "/"), "backup.s3.endpoint", "must not have a path; use bucket and prefix")
	v.check(s.Bucket != "", "backup.s3.bucket", "must be given")
	key := s.AccessKey != "" || s.AccessKeyFile != ""
	v.check(s.AccessKey == "" || s.AccessKeyFile == "", "backup.s3.access_key_file", "must not be given together with access_key")
	v.check(s.SecretKey == "" || s.SecretKeyFile == "", "backup.s3.secret_key_file", "must not be given together with secret_key")
	v.check(s.SessionToken == "" || s.SessionTokenFile == "", "backup.s3.session_token_file", "must not be given together with session_token")
	v.check(key == (s.SecretKey != "" || s.SecretKeyFile != ""), "backup.s3.access_key", "access key and secret key belong together, one of them is missing")
	v.check(!key || !s.InstanceRole, "backup.s3.instance_role", "must not be given together with access_key")
	v.check(s.EncryptionKeyID == "" || s.Encryption == "aws:kms", "backup.s3.encryption_key_id", "needs encryption: aws:kms")
	v.check((s.EncryptionKeyFile != "") == (s.Encryption == "customer"), "backup.s3.encryption_key_file", "belongs together with encryption: customer, one of them is missing")
	v.check(s.Encryption != "customer" || strings.HasPrefix(s.Endpoint, "https://"), "backup.s3.encryption", "customer sends the key to the store, and needs an endpoint with https://")
}
