package cluster

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

// Log stores that Config.LogStore may name.
const (
	// LogStoreAuto selects the store that the data directory already uses, or LogStoreWAL for a new
	// directory.
	LogStoreAuto = datadir.LogStoreAuto
	LogStoreBolt = datadir.LogStoreBolt
	LogStoreWAL  = datadir.LogStoreWAL
)

// defaultGossipPort completes seeds that are given without a port.
const defaultGossipPort = "7946"

// Config describes one node. It is read once, by New.
type Config struct {
	// Node and RaftLog hold the user's settings, see internal/config. NodeName is only for people:
	// a node's identity is its server id, which is random and kept in DataDir. DataDir belongs to
	// this node alone and is locked while the node is open. With BootstrapExpect 1 and Join set,
	// the node waits to be added to a running cluster, unless every address in Join is the node
	// itself.
	config.Node
	config.RaftLog
	// Disk sets when the disk counts as short of space, and when as stalled.
	Disk config.Disk
	// HTTPAddr is the advertised address of this node's API, HOST:PORT.
	HTTPAddr string
	// Version is the program version that is reported to the other members.
	Version string
	// Auth is the node's auth.mode. OpenHTTP is true if other machines can reach its API. The
	// leader warns about settings that do not fit together.
	Auth     string
	OpenHTTP bool
	// Level, if not 0, is reported instead of this program's feature level. Tests use it to simulate
	// a node of another release.
	Level storage.Level

	// CatchUp limits the help for servers that need a snapshot.
	CatchUp CatchUpConfig
	// SnapshotRetain is how many snapshots are kept.
	SnapshotRetain int

	// MaxEntryBytes caps one log entry, and so one command.
	MaxEntryBytes int
	// MaxEntryCommands caps the commands packed into one log entry.
	MaxEntryCommands int
	// WriteQueue and WriteQueueBytes bound the commands that wait or are in
	// flight on the leader. Beyond them writers wait.
	WriteQueue      int
	WriteQueueBytes int64
	// DefaultTimeout applies to Apply and View when ctx has no deadline.
	DefaultTimeout time.Duration
	// IOTimeout bounds dials and single exchanges with a peer.
	IOTimeout time.Duration
	// MaxConnections bounds the connections accepted on the cluster port.
	MaxConnections int

	// HistoryEntries and HistoryBytes bound the change history for watchers.
	HistoryEntries int
	HistoryBytes   int

	// FastGossip shortens all gossip timers: for tests on loopback.
	FastGossip bool
	// MembershipInterval is how often the leader compares the Raft
	// configuration with what gossip knows, and how often a fresh node tries to
	// bootstrap.
	MembershipInterval time.Duration
	// DigestInterval is how often the leader compares its members' digests.
	DigestInterval time.Duration
	// Autopilot controls when servers become voters and when dead servers are removed.
	Autopilot AutopilotConfig
	// LogSegmentBytes is the size of new log segments (LogStoreWAL); 0 picks a size that suits the
	// disk.
	LogSegmentBytes int
	// LockPatience is how long Open waits for a previous process that has not exited yet and still
	// locks the data directory.
	LockPatience time.Duration
}

// DefaultConfig returns the production settings. NodeName and DataDir must
// still be set.
func DefaultConfig() Config {
	settings := config.DefaultConfig()
	return Config{
		Node:               settings.Cluster.Node,
		RaftLog:            settings.Raft.RaftLog,
		Disk:               settings.Disk,
		SnapshotRetain:     datadir.DefaultSnapshotRetain,
		CatchUp:            DefaultCatchUpConfig(),
		MaxEntryBytes:      1 << 20,
		MaxEntryCommands:   128,
		WriteQueue:         4096,
		WriteQueueBytes:    64 << 20,
		DefaultTimeout:     10 * time.Second,
		IOTimeout:          10 * time.Second,
		MaxConnections:     512,
		HistoryEntries:     65536,
		HistoryBytes:       64 << 20,
		MembershipInterval: time.Second,
		DigestInterval:     10 * time.Second,
		Autopilot:          DefaultAutopilotConfig(),
		LockPatience:       20 * time.Second,
	}
}

// Validate returns all problems, joined into one error.
func (c Config) Validate() error {
	errs := []error{config.Check("cluster", &c.Node), config.Check("raft", &c.RaftLog), config.Check("disk", &c.Disk),
		config.Check("cluster.autopilot", &c.Autopilot.Autopilot)}
	check := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}
	check(c.NodeName != "" && len(c.NodeName) <= 63, "node name must have 1 to 63 bytes")
	check(c.DataDir != "", "data directory must be set")
	for _, key := range c.MissingSecuritySettings() {
		check(false, "%s must be given when cluster.security is %s", key, c.Security)
	}
	check(!strings.ContainsAny(c.AdvertiseHost, "@"), "advertise host %q must be a host name or an address", c.AdvertiseHost)
	check(c.MaxEntryBytes >= 1<<10 && c.MaxEntryBytes <= 16<<20, "max entry bytes must be between 1 KiB and 16 MiB")
	check(c.MaxEntryCommands >= 1, "max entry commands must be positive")
	check(c.WriteQueue >= 1 && c.WriteQueueBytes >= int64(c.MaxEntryBytes), "write queue must hold at least one entry")
	check(c.DefaultTimeout > 0 && c.IOTimeout > 0, "timeouts must be positive")
	check(c.MaxConnections >= 8, "max connections must be at least 8")
	check(c.SnapshotRetain >= 1, "snapshot retain must be at least 1")
	check(c.MembershipInterval > 0 && c.DigestInterval > 0 && c.Autopilot.Interval > 0, "intervals must be positive")
	check(c.Autopilot.DeadServerThreshold > c.Autopilot.ServerStabilizationTime, "dead server threshold must be longer than the stabilization time")
	check(c.LogSegmentBytes >= 0 && c.LogSegmentBytes <= 1<<30, "log segment bytes must be between 0 and 1 GiB")
	check(c.LockPatience >= 0, "lock patience must not be negative")
	check(c.CatchUp.LogBytes == 0 || c.CatchUp.Patience > 0, "catch-up patience must be positive")
	if err := raft.ValidateConfig(c.raftConfig("validate")); err != nil {
		errs = append(errs, fmt.Errorf("raft timers: %w", err))
	}
	return errors.Join(errs...)
}

// raftConfig is the part of c that the Raft library gets.
func (c Config) raftConfig(id raft.ServerID) *raft.Config {
	rc := raft.DefaultConfig()
	rc.LocalID = id
	rc.HeartbeatTimeout = c.HeartbeatTimeout
	rc.ElectionTimeout = c.ElectionTimeout
	rc.LeaderLeaseTimeout = c.LeaderLeaseTimeout
	rc.CommitTimeout = c.CommitTimeout
	rc.SnapshotInterval = c.SnapshotInterval
	rc.SnapshotThreshold = c.SnapshotThreshold
	rc.TrailingLogs = c.TrailingLogs
	rc.BatchApplyCh = true
	rc.NoSnapshotRestoreOnStart = true
	rc.ShutdownOnRemove = false
	rc.NoLegacyTelemetry = true
	return rc
}
