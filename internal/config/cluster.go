package config

import "time"

// Cluster configures how nodes discover and identify each other.
type Cluster struct {
	Node `yaml:",inline"`
	// Autopilot controls how the leader manages the servers. Regardless of these settings, a node
	// that was replaced by one with the same name and an empty disk is removed once its replacement
	// is a voter.
	Autopilot Autopilot `yaml:"autopilot"`
}

// Node configures this node's identity and how it finds its peers.
type Node struct {
	// The node appears under this name in lists and logs. If empty, the host name is used.
	NodeName string `yaml:"node_name" default:"" must:"word" env:"OPRC_NODE_NAME" flag:"node-name" usage:"name of this node; default: the host name"`
	// This directory holds all of the node's persistent state.
	DataDir string `yaml:"data_dir" default:"./data" env:"OPRC_DATA_DIR" flag:"data-dir" usage:"DIR that holds all state" protects:"true"`
	// The node listens here for Raft and node-to-node calls.
	ClusterAddr string `yaml:"cluster_addr" default:"0.0.0.0:7000" must:"address" env:"OPRC_CLUSTER_ADDR" flag:"cluster-addr" usage:"HOST:PORT of Raft and node-to-node calls" protects:"true"`
	// The node listens here for discovery (gossip), over TCP and UDP.
	GossipAddr string `yaml:"gossip_addr" default:"0.0.0.0:7946" must:"address" env:"OPRC_GOSSIP_ADDR" flag:"gossip-addr" usage:"HOST:PORT of discovery" protects:"true"`
	// Other nodes reach this node at this name or address. A DNS name is kept as a name and
	// resolved on every dial. If empty, it is derived from cluster_addr and gossip_addr.
	AdvertiseHost string `yaml:"advertise_host" default:"" must:"word" env:"OPRC_ADVERTISE_HOST" flag:"advertise-host" usage:"name or address that peers can reach"`
	// Gossip needs the IP address of advertise_host. If empty, it is looked up in DNS. Where
	// addresses change on every start, DNS may not know the address yet, or may still return the
	// previous one.
	AdvertiseIP string `yaml:"advertise_ip" default:"" must:"ip"`
	// This names the control plane in the certificates of its nodes. Each node presents a
	// certificate for server.NAME and requires the same from its peers. Use the same name on all
	// nodes.
	Name string `yaml:"name" default:"oprc" must:"certified" protects:"true"`
	// Sets the encryption between nodes, on cluster_addr and gossip_addr: off, accept (sends
	// plaintext, accepts both), send (sends encrypted, accepts both) or require. Each step is
	// compatible with the one before and the one after it. In a running control plane, move all
	// nodes by one step before you start the next (docs/security.md). With auto, a node that has
	// the TLS files and the gossip keys uses require. A node without them opens both ports on
	// loopback only, and refuses to start if it has an address or a peer elsewhere.
	Security Security `yaml:"security" default:"auto" must:"auto|off|accept|send|require" protects:"true"`
	// SecurityImplied is true if Security has the value require only because the node has certificates, and not because
	// the user set that value. In that case, the node must not cut itself off from members that do not encrypt.
	SecurityImplied bool `yaml:"-"`
	// The TLS files are required if security is accept, send or require.
	TLS NodeTLS `yaml:"tls"`
	// This file holds gossip keys, one per line, as created by `oprc-pm tls gossip-key`. The first
	// key encrypts; all keys decrypt. The file is required together with the TLS files, and is
	// reread when it changes.
	GossipKeysFile string `yaml:"gossip_keys_file" default:""`
	// The node contacts these seeds to discover its peers. Each is the HOST or HOST:PORT of a
	// gossip_addr; a DNS name may resolve to many nodes. In an environment variable, separate them
	// with commas.
	Join []string `yaml:"join" default:"" must:"seed" env:"OPRC_JOIN" flag:"join" usage:"HOST[:PORT],... of gossip seeds; a name may resolve to many" protects:"true"`
	// This many nodes must discover each other before they form a new control plane. Use the same
	// value on all nodes. Once the control plane exists, the value only affects
	// autopilot.min_quorum. With 1, a node bootstraps alone; but if join is set and leads to
	// anything other than the node itself, the node waits to be added.
	BootstrapExpect int `yaml:"bootstrap_expect" default:"1" must:">=1 <=9" env:"OPRC_BOOTSTRAP_EXPECT" flag:"bootstrap-expect" usage:"nodes that form a new cluster" protects:"true"`
	// Follower is set on a node that is one of several, and not the first. Such a node does not form a new control
	// plane by itself even if it finds no peers, because they may just be down. The field has nothing to do with the
	// Raft role of the same name.
	Follower bool `yaml:"-"`
}

// Security selects which connections between nodes are encrypted.
type Security string

const (
	// SecurityAuto keeps the ports on loopback, without encryption. Load replaces it with
	// SecurityRequire if the node has certificates.
	SecurityAuto Security = "auto"
	// SecurityOff neither sends nor accepts encrypted traffic.
	SecurityOff Security = "off"
	// SecurityAccept accepts both kinds of traffic, and sends plaintext.
	SecurityAccept Security = "accept"
	// SecuritySend accepts both kinds of traffic, and sends encrypted.
	SecuritySend Security = "send"
	// SecurityRequire neither sends nor accepts plaintext.
	SecurityRequire Security = "require"
)

// UsesCertificates reports whether the node accepts encrypted traffic.
func (s Security) UsesCertificates() bool { return s != SecurityOff && s != SecurityAuto }

// NodeTLS holds the certificate that a node presents to its peers, and the authorities that it
// trusts. The files are reread when they change.
type NodeTLS struct {
	// This PEM file holds the certificate and any intermediate certificates.
	CertFile string `yaml:"cert_file" default:""`
	// This file holds the certificate's key. If empty, the key is read from cert_file.
	KeyFile string `yaml:"key_file" default:""`
	// This file holds the trusted certificate authorities. They should sign node certificates only.
	CAFile string `yaml:"ca_file" default:""`
}

// MissingSecuritySettings returns the keys of the settings that Security requires but that are not set.
func (n *Node) MissingSecuritySettings() []string {
	if !n.Security.UsesCertificates() {
		return nil
	}
	return n.missingFiles()
}

// missingFiles returns the keys of the settings that encryption needs but that are not set.
func (n *Node) missingFiles() []string {
	var keys []string
	for _, file := range []struct{ key, value string }{
		{"cluster.tls.cert_file", n.TLS.CertFile}, {"cluster.tls.ca_file", n.TLS.CAFile}, {"cluster.gossip_keys_file", n.GossipKeysFile},
	} {
		if file.value == "" {
			keys = append(keys, file.key)
		}
	}
	return keys
}

// Autopilot configures how the leader manages the servers.
type Autopilot struct {
	// If true, servers that have been silent for longer than dead_server_threshold are removed, one
	// at a time and only while all other servers are healthy. A server that comes back later is
	// added again. A server whose vote went to a new server is removed regardless.
	CleanupDeadServers  bool          `yaml:"cleanup_dead_servers" default:"true" protects:"true"`
	DeadServerThreshold time.Duration `yaml:"dead_server_threshold" default:"5m" protects:"true"`
	// A server is healthy only if it has heard from the leader within this time.
	LastContactThreshold time.Duration `yaml:"last_contact_threshold" default:"1s" must:">0"`
	// A server is healthy only if it is at most this many log entries behind.
	MaxTrailingLogs uint64 `yaml:"max_trailing_logs" default:"250" must:">=1"`
	// A new server becomes a voter after it has been healthy for this long. A voter that has been
	// unhealthy for this long may have to give up its vote first.
	ServerStabilizationTime time.Duration `yaml:"server_stabilization_time" default:"10s" must:">=0"`
	// Autopilot never removes a server if fewer than this many voters would remain. 0 means a
	// majority of bootstrap_expect or of the current voters, whichever is larger. It does not keep
	// a lost voter from giving up its vote to a new server.
	MinQuorum int `yaml:"min_quorum" default:"0" must:">=0 <=9" protects:"true"`
}

// Raft configures the replicated log.
type Raft struct {
	RaftLog `yaml:",inline"`
	CatchUp `yaml:",inline"`
}

// RaftLog configures how the log is replicated, stored and truncated.
type RaftLog struct {
	// Selects the log store: wal (segment files), boltdb (one file) or auto. With auto, an existing
	// data directory keeps its store, and a new one uses wal.
	LogStore string `yaml:"log_store" default:"auto" must:"auto|boltdb|wal"`
	// A follower that has not heard from the leader for this long suspects that the leader has
	// failed.
	HeartbeatTimeout time.Duration `yaml:"heartbeat_timeout" default:"500ms" must:">=5ms"`
	// A candidate waits this long for votes.
	ElectionTimeout time.Duration `yaml:"election_timeout" default:"500ms"`
	// A leader steps down if it has not heard from a majority for this long.
	LeaderLeaseTimeout time.Duration `yaml:"leader_lease_timeout" default:"400ms" must:">=5ms"`
	// An idle leader resends the commit index to its followers at this interval. A follower that
	// missed an update lags behind by at most this long.
	CommitTimeout time.Duration `yaml:"commit_timeout" default:"500ms" must:">=1ms"`
	// The node checks at this interval whether to take a snapshot.
	SnapshotInterval time.Duration `yaml:"snapshot_interval" default:"30s" must:">=5ms"`
	// The node takes a snapshot once this many entries have been applied since the last one.
	SnapshotThreshold uint64 `yaml:"snapshot_threshold" default:"8192" must:">=1"`
	// After a snapshot, this many log entries are kept for followers that are slightly behind.
	TrailingLogs uint64 `yaml:"trailing_logs" default:"10240"`
}

// CatchUp configures support for servers that are too far behind to catch up from the log.
type CatchUp struct {
	// A server that is too far behind for the log receives a snapshot. Until it has caught up, up
	// to this much extra log is kept for it, if the disk has room. With 0, no extra log is kept,
	// and a server on a slow link may need one snapshot after another.
	LogBytes uint64 `yaml:"catch_up_log_bytes" default:"1073741824" unit:"bytes" reread:"true"`
	// This setting is accepted but has no effect: writes are never throttled for a server that is
	// catching up.
	LimitWrites bool `yaml:"catch_up_limit_writes" default:"true" ignored:"true"`
}

// Disk sets when a node's disk counts as low on space or as stalled.
type Disk struct {
	// Free space is checked at this interval.
	Interval time.Duration `yaml:"interval" default:"5s" must:">0"`
	// With less free space than this, a node warns in its log, in a metric and with an event.
	AlarmPercent float64 `yaml:"alarm_percent" default:"15" must:">=0 <100" unit:"percent" reread:"true"`
	AlarmBytes   uint64  `yaml:"alarm_bytes" default:"2147483648" unit:"bytes" reread:"true"`
	// With less free space than this, a node counts as unable to write. If the leader or a majority
	// of the nodes is unable to write, the leader refuses writes (disk_full, 507); reads still
	// work.
	RefusePercent float64 `yaml:"refuse_percent" default:"5" must:">=0" unit:"percent" reread:"true"`
	RefuseBytes   uint64  `yaml:"refuse_bytes" default:"536870912" unit:"bytes" reread:"true"`
	// This much space is reserved in a file, and released when the node becomes unable to write, so
	// that operations in progress can finish. 0 reserves nothing.
	ReserveBytes uint64 `yaml:"reserve_bytes" default:"33554432" unit:"bytes"`
	// A leader steps down if a write to its log takes longer than this.
	StallTimeout time.Duration `yaml:"stall_timeout" default:"3s" must:">0"`
	// If true, the log file is rewritten at every start, to reclaim the space of deleted entries.
	CompactAtStart bool `yaml:"compact_at_start" default:"false" flag:"compact" usage:"rewrite the log file at startup to reclaim the space of deleted entries"`
}
