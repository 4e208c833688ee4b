// Package testcluster runs several real nodes in one process, over real TCP on
// loopback, with short timers. It is for tests only.
//
// Whatever a test does, its cleanup always checks that the nodes still running
// agree: the same applied index, and at the same index the same digest. Then it
// closes them. A package that uses it looks for leaked goroutines in TestMain, with testleak.Run.
package testcluster

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
)

// anyAddr is a free port on loopback.
const anyAddr = "127.0.0.1:0"

// waitTimeout limits every wait and request. It is long enough for a busy machine.
const waitTimeout = time.Minute

// Cluster is a set of nodes. Only the test's own goroutine may call its methods.
type Cluster struct {
	t      testing.TB
	fabric *fabric
	slots  []*slot
	opts   options
	logs   *testLog
	dir    string
}

// slot holds a node's directory and settings, which outlive the node.
type slot struct {
	index int
	cfg   cluster.Config
	node  *cluster.Node // nil while it is down
}

// New starts n nodes that bootstrap a cluster, and waits until all are ready.
func New(t testing.TB, n int, opts ...Option) *Cluster {
	t.Helper()
	// t.TempDir is called before t.Cleanup below. Cleanups run last in, first out, so the directory is removed after
	// the nodes have closed.
	c := &Cluster{t: t, fabric: newFabric(), logs: &testLog{t: t}, dir: t.TempDir()}
	c.opts.expect, c.opts.nodes = n, n
	for _, o := range opts {
		o(&c.opts)
	}
	t.Cleanup(c.cleanup)
	for range n {
		c.Add(c.opts.expect)
	}
	if c.opts.idle {
		return c
	}
	for i := range n {
		c.Start(i)
	}
	c.WaitReady()
	return c
}

// Add adds a slot for one more node, not started yet, and returns its number.
func (c *Cluster) Add(expect int) int {
	i := len(c.slots)
	cfg := FastConfig()
	if c.opts.nodes >= 5 {
		// On a busy machine, five or more nodes respond too slowly for the short timeouts of FastConfig: leaders lose
		// their lease and step down as soon as they are elected, and the cluster never settles.
		cfg.HeartbeatTimeout, cfg.ElectionTimeout, cfg.LeaderLeaseTimeout = time.Second, time.Second, time.Second
	}
	cfg.NodeName = fmt.Sprintf("node-%d", i)
	cfg.DataDir = filepath.Join(c.dir, cfg.NodeName)
	cfg.BootstrapExpect = expect
	for _, fn := range c.opts.configure {
		fn(i, &cfg)
	}
	c.slots = append(c.slots, &slot{index: i, cfg: cfg})
	return i
}

// Config returns the settings of node i, to be changed while it is down.
func (c *Cluster) Config(i int) *cluster.Config { return &c.slots[i].cfg }

// Size returns the number of nodes, including those that are down.
func (c *Cluster) Size() int { return len(c.slots) }
