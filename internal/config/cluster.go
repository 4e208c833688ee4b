package config

import "time"

// Cluster is how nodes find and name each other.
type Cluster struct {
	Node `yaml:",inline"`
	// How the leader looks after the servers. A node that was replaced by one of
	// the same name with an empty disk is removed once that one votes, whatever is
	// set here.
	Autopilot Autopilot `yaml:"autopilot"`
}

// Node is who this node is and whom it meets.
type Node struct {
	// The name in lists and logs; empty means the host's name.
	NodeName string `yaml:"node_name" default:"" must:"word" env:"OPRC_NODE_NAME" flag:"node-name" usage:"name of this node; default: the host's"`
	// Holds everything that this node must not forget.
	DataDir string `yaml:"data_dir" default:"./data" env:"OPRC_DATA_DIR" flag:"data-dir" usage:"DIR that holds all state"`
	// Raft and node-to-node calls.
	ClusterAddr string `yaml:"cluster_addr" default:"0.0.0.0:7000" must:"address" env:"OPRC_CLUSTER_ADDR" flag:"cluster-addr" usage:"HOST:PORT of Raft and node-to-node calls"`
	// Discovery, TCP and UDP.
	GossipAddr string `yaml:"gossip_addr" default:"0.0.0.0:7946" must:"address" env:"OPRC_GOSSIP_ADDR" flag:"gossip-addr" usage:"HOST:PORT of discovery"`
	// The name or address by which the others reach this node; a DNS name stays a
	// name and is resolved at each dial. Empty: found out from the addresses above.
	AdvertiseHost string `yaml:"advertise_host" default:"" must:"word" env:"OPRC_ADVERTISE_HOST" flag:"advertise-host" usage:"name or address that peers can reach"`
	// The address behind advertise_host, which gossip needs. Empty: asked of DNS, which may
	// not know it yet, or still the one before, where addresses change with each start.
	AdvertiseIP string `yaml:"advertise_ip" default:"" must:"ip"`
	// The cluster's name in the certificates of its nodes: each shows one for server.NAME,
	// and wants one of the others. The same on all of them.
	Name string `yaml:"name" default:"oprc" must:"certified"`
	// How nodes talk to each other, on cluster_addr and gossip_addr: off, accept (plain,
	// and takes encrypted too), send (encrypted, and takes plain too) or require. Each step
	// understands the one before and after it: a running cluster takes one step on all
	// nodes, then the next (docs/security.md).
	Security Security `yaml:"security" default:"off" must:"off|accept|send|require"`
	// Needed from accept on.
	TLS NodeTLS `yaml:"tls"`
	// Gossip keys, one a line, as `oprc-pm tls gossip-key` makes them: the first encrypts,
	// all decrypt. Needed from accept on, and read again when it changes.
	GossipKeysFile string `yaml:"gossip_keys_file" default:""`
	// Nodes to ask for the others: HOST or HOST:PORT of their gossip_addr; a DNS
	// name may resolve to many. A variable separates them with commas.
	Join []string `yaml:"join" default:"" must:"seed" env:"OPRC_JOIN" flag:"join" usage:"HOST[:PORT],... of gossip seeds; a name may resolve to many"`
	// So many nodes must have met before they form a new cluster. The same on all
	// of them. Once a cluster exists, it only counts for autopilot.min_quorum.
	// A node that expects 1 founds a cluster alone, but with join only if that leads
	// nowhere but to itself; else it waits to be added.
	BootstrapExpect int `yaml:"bootstrap_expect" default:"1" must:">=1 <=9" env:"OPRC_BOOTSTRAP_EXPECT" flag:"bootstrap-expect" usage:"nodes that form a new cluster"`
	// Follower: a node that is one of several, and not the first, founds no cluster alone,
	// even if it finds nobody: the others may only be down.
	Follower bool `yaml:"-"`
}

// Security says which connections between nodes are encrypted.
type Security string

const (
	// SecurityOff neither sends nor takes encrypted traffic.
	SecurityOff Security = "off"
	// SecurityAccept takes both, and sends plain.
	SecurityAccept Security = "accept"
	// SecuritySend takes both, and sends encrypted.
	SecuritySend Security = "send"
	// SecurityRequire neither sends nor takes plain traffic.
	SecurityRequire Security = "require"
)

// NodeTLS is what a node shows to the others, and whom it believes. The files are read again
// when they change.
type NodeTLS struct {
	// The certificate, in PEM, with those that link it to its authority, if any.
	CertFile string `yaml:"cert_file" default:""`
	// Its key; empty: in cert_file, too.
	KeyFile string `yaml:"key_file" default:""`
	// The authorities whose certificates are believed. They should vouch for nodes only.
	CAFile string `yaml:"ca_file" default:""`
}

// Missing are the keys of the settings that Security needs and that are not given.
func (n *Node) Missing() []string {
	if n.Security == SecurityOff {
		return nil
	}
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

// Autopilot is how the leader looks after the servers.
type Autopilot struct {
	// Remove servers that were silent for longer than dead_server_threshold, one
	// at a time and only while all others are healthy. A server that comes back
	// later is added again.
	CleanupDeadServers  bool          `yaml:"cleanup_dead_servers" default:"true"`
	DeadServerThreshold time.Duration `yaml:"dead_server_threshold" default:"5m"`
	// A server is healthy when it heard from the leader so recently …
	LastContactThreshold time.Duration `yaml:"last_contact_threshold" default:"1s" must:">0"`
	// … and is at most so many log entries behind.
	MaxTrailingLogs uint64 `yaml:"max_trailing_logs" default:"250" must:">=1"`
	// A new server votes after it was healthy for so long.
	ServerStabilizationTime time.Duration `yaml:"server_stabilization_time" default:"10s" must:">=0"`
	// Never remove a server by itself when fewer voters would stay. 0: a majority
	// of bootstrap_expect or of the present voters, whichever is more.
	MinQuorum int `yaml:"min_quorum" default:"0" must:">=0 <=9"`
}

// Raft is the replicated log.
type Raft struct {
	RaftLog `yaml:",inline"`
	CatchUp `yaml:",inline"`
}

// RaftLog is how the log is replicated, kept and cut.
type RaftLog struct {
	// wal (segments), boltdb (one file), or auto: what the data directory has, and wal
	// in a new one.
	LogStore string `yaml:"log_store" default:"auto" must:"auto|boltdb|wal"`
	// So long without a word from the leader makes a follower suspect it …
	HeartbeatTimeout time.Duration `yaml:"heartbeat_timeout" default:"500ms" must:">=5ms"`
	// … and so long a candidate waits for votes.
	ElectionTimeout time.Duration `yaml:"election_timeout" default:"500ms"`
	// So long a leader stays one without hearing from a majority.
	LeaderLeaseTimeout time.Duration `yaml:"leader_lease_timeout" default:"400ms" must:">=5ms"`
	// How often an idle leader repeats to its followers how far the log is committed:
	// the longest that one lags behind when it missed that.
	CommitTimeout time.Duration `yaml:"commit_timeout" default:"500ms" must:">=1ms"`
	// How often it is considered to take a snapshot …
	SnapshotInterval time.Duration `yaml:"snapshot_interval" default:"30s" must:">=5ms"`
	// … which happens when so many entries were applied since the last …
	SnapshotThreshold uint64 `yaml:"snapshot_threshold" default:"8192" must:">=1"`
	// … and keeps so many for followers that are a little behind.
	TrailingLogs uint64 `yaml:"trailing_logs" default:"10240"`
}

// CatchUp is what is done for servers that are too far behind for the log.
type CatchUp struct {
	// A server that is further behind is sent a snapshot. So much more of the log is
	// kept for it until it has caught up, as far as the disk has room. 0: nothing is,
	// and a server on a slow link may need one snapshot after the other.
	LogBytes uint64 `yaml:"catch_up_log_bytes" default:"1073741824" unit:"bytes" reread:"true"`
	// Accepted, without effect: writes are never slowed down for such a server.
	LimitWrites bool `yaml:"catch_up_limit_writes" default:"true" ignored:"true"`
}

// Disk is when a node's disk counts as short of space, and as stalled.
type Disk struct {
	// How often free space is looked at.
	Interval time.Duration `yaml:"interval" default:"5s" must:">0"`
	// With less than this a node warns: log, metric, event …
	AlarmPercent float64 `yaml:"alarm_percent" default:"15" must:">=0 <100" unit:"percent" reread:"true"`
	AlarmBytes   uint64  `yaml:"alarm_bytes" default:"2147483648" unit:"bytes" reread:"true"`
	// … and with less than this it counts as unable to write. The leader refuses
	// writes (disk_full, 507) when it, or a majority, is unable to; reads go on.
	RefusePercent float64 `yaml:"refuse_percent" default:"5" must:">=0" unit:"percent" reread:"true"`
	RefuseBytes   uint64  `yaml:"refuse_bytes" default:"536870912" unit:"bytes" reread:"true"`
	// Held in a file, and given up then, so that what is under way can end. 0: none.
	ReserveBytes uint64 `yaml:"reserve_bytes" default:"33554432" unit:"bytes"`
	// A leader whose write to the log takes longer steps down.
	StallTimeout time.Duration `yaml:"stall_timeout" default:"3s" must:">0"`
	// Rewrite the log's file at every start, without the room that deleted entries
	// left in it.
	CompactAtStart bool `yaml:"compact_at_start" default:"false" flag:"compact" usage:"rewrite the log's file first, without the room that deleted entries left in it"`
}
