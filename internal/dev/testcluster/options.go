package testcluster

import (
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/config"
)

type options struct {
	configure []func(i int, c *cluster.Config)
	provide   []func(i int, d *cluster.Deps)
	expect    int
	nodes     int // initial number
	idle      bool
}

// Option changes how New builds the cluster.
type Option func(*options)

// WithLogStore makes the nodes keep their Raft logs in the named store instead of the default one.
func WithLogStore(name string) Option {
	return WithConfig(func(_ int, cfg *cluster.Config) { cfg.LogStore = name })
}

// WithConfig changes the settings of each node before it is first started.
func WithConfig(fn func(i int, c *cluster.Config)) Option {
	return func(o *options) { o.configure = append(o.configure, fn) }
}

// WithDeps changes each node's dependencies at every start.
func WithDeps(fn func(i int, d *cluster.Deps)) Option {
	return func(o *options) { o.provide = append(o.provide, fn) }
}

// WithBootstrapExpect sets the bootstrap-expect setting of all nodes. The default is the number of nodes.
func WithBootstrapExpect(n int) Option { return func(o *options) { o.expect = n } }

// NotStarted leaves all nodes down; the test starts them.
func NotStarted() Option { return func(o *options) { o.idle = true } }

// FastConfig returns the settings for a node on loopback, on free ports, with short timers.
func FastConfig() cluster.Config {
	cfg := cluster.DefaultConfig()
	cfg.ClusterAddr = anyAddr
	cfg.GossipAddr = anyAddr
	cfg.Security = config.SecurityOff // tests also advertise names, and listen on all interfaces
	cfg.HTTPAddr = "127.0.0.1:1"
	cfg.Version = "test"
	cfg.HeartbeatTimeout = slowness * 200 * time.Millisecond
	cfg.ElectionTimeout = slowness * 200 * time.Millisecond
	cfg.LeaderLeaseTimeout = slowness * 150 * time.Millisecond
	cfg.MembershipInterval = slowness * 50 * time.Millisecond
	cfg.DigestInterval = slowness * 100 * time.Millisecond
	cfg.IOTimeout = 2 * time.Second
	cfg.DefaultTimeout = waitTimeout // tests give many requests no deadline of their own
	cfg.HistoryEntries = 4096
	cfg.HistoryBytes = 4 << 20
	cfg.FastGossip = true
	cfg.Disk.ReserveBytes = 0
	cfg.LockPatience = 0
	cfg.LogSegmentBytes = 4 << 20
	cfg.Autopilot.Interval = slowness * 100 * time.Millisecond
	cfg.Autopilot.ServerStabilizationTime = slowness * 200 * time.Millisecond
	return cfg
}
