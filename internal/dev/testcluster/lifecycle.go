package testcluster

import (
	"context"
	"errors"
	"net"
	"syscall"

	"github.com/oprc/oprc-pm/cluster"
)

// Start starts node i, which is down. It joins through the nodes that are up.
func (c *Cluster) Start(i int) *cluster.Node {
	c.t.Helper()
	cfg := c.slots[i].cfg
	for _, other := range c.slots {
		if other.node != nil {
			cfg.Join = append(cfg.Join, other.node.GossipAddr())
		}
	}
	return c.start(i, cfg)
}

// StartAlone starts node i, which is down, without giving it the addresses of the running nodes to join.
func (c *Cluster) StartAlone(i int) *cluster.Node {
	c.t.Helper()
	return c.start(i, c.slots[i].cfg)
}

// Forget closes node i, so that the check at the end of the test, that all nodes agree, skips it. It is for a node
// whose state is not a replica of the other nodes' state.
func (c *Cluster) Forget(i int) { c.t.Helper(); c.Crash(i) }

func (c *Cluster) start(i int, cfg cluster.Config) *cluster.Node {
	c.t.Helper()
	s := c.slots[i]
	if s.node != nil {
		c.t.Fatalf("node %d is up already", i)
	}
	node, err := c.open(i, cfg)
	if err != nil {
		c.t.Fatalf("open node %d: %v", i, err)
	}
	s.node = node
	c.fabric.gossipsAt(node.GossipAddr(), i)
	s.cfg.ClusterAddr, s.cfg.GossipAddr = node.ClusterAddr(), node.GossipAddr()
	return node
}

// open opens node i. If a port was taken while the node was down, the node moves to new ports.
func (c *Cluster) open(i int, cfg cluster.Config) (*cluster.Node, error) {
	node := cluster.New(cfg, c.deps(i))
	c.fabric.setVacant(cfg.GossipAddr, false)
	err := node.Open(context.Background())
	if errors.Is(err, syscall.EADDRINUSE) {
		c.fabric.setVacant(cfg.GossipAddr, true)
		cfg.ClusterAddr, cfg.GossipAddr = anyAddr, anyAddr
		node = cluster.New(cfg, c.deps(i))
		err = node.Open(context.Background())
	}
	return node, err
}

func (c *Cluster) deps(i int) cluster.Deps {
	deps := cluster.Deps{Logger: c.logs.logger(i), Network: c.fabric.of(i)}
	for _, fn := range c.opts.provide {
		fn(i, &deps)
	}
	return deps
}

// TryStart tries to start node i, which is down and is expected to fail, and returns the error. If the node does start,
// TryStart closes it and returns an error that says so.
func (c *Cluster) TryStart(i int) error {
	node, err := c.open(i, c.slots[i].cfg)
	if err == nil {
		err = errors.Join(errors.New("it started"), node.Close())
	}
	return err
}

// Node returns node i, which must be up.
func (c *Cluster) Node(i int) *cluster.Node {
	c.t.Helper()
	if c.slots[i].node == nil {
		c.t.Fatalf("node %d is down", i)
	}
	return c.slots[i].node
}

// Up returns the numbers of the nodes that are up.
func (c *Cluster) Up() []int {
	var up []int
	for i, s := range c.slots {
		if s.node != nil {
			up = append(up, i)
		}
	}
	return up
}

// Stop shuts node i down gracefully.
func (c *Cluster) Stop(i int) {
	c.t.Helper()
	if err := c.TryStop(i); err != nil {
		c.t.Errorf("shut down node %d: %v", i, err)
	}
}

// TryStop shuts node i down gracefully and returns the error.
func (c *Cluster) TryStop(i int) error {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitTimeout)
	defer cancel()
	node := c.Node(i)
	c.slots[i].node = nil
	defer c.fabric.setVacant(node.GossipAddr(), true)
	return node.Shutdown(ctx)
}

// Crash stops node i abruptly: its connections break first, then it is closed.
func (c *Cluster) Crash(i int) {
	c.t.Helper()
	c.PrepareCrash(i)()
}

// PrepareCrash marks node i as down and returns a function that crashes it. It is for tests whose clients
// concurrently pick among the running nodes.
func (c *Cluster) PrepareCrash(i int) (crash func()) {
	c.t.Helper()
	node := c.Node(i)
	c.slots[i].node = nil
	return func() {
		c.t.Helper()
		c.fabric.isolate(i)
		c.fabric.setVacant(node.GossipAddr(), true)
		if err := node.Close(); err != nil {
			c.t.Errorf("close node %d: %v", i, err)
		}
		c.fabric.rejoin(i)
	}
}

// Exit closes node i without notifying the others, like a process exit: its connections close, and
// its port refuses new ones.
func (c *Cluster) Exit(i int) {
	c.t.Helper()
	node := c.Node(i)
	c.slots[i].node = nil
	c.fabric.setVacant(node.GossipAddr(), true)
	if err := node.Close(); err != nil {
		c.t.Errorf("close node %d: %v", i, err)
	}
}

// CrashFaulted is like Crash, for a node that has stopped itself because of a fault. It ignores errors from closing the
// node's files.
func (c *Cluster) CrashFaulted(i int) {
	c.t.Helper()
	node := c.Node(i)
	if node.Err() == nil {
		c.t.Errorf("node %d has no fault", i)
	}
	c.slots[i].node = nil
	c.fabric.setVacant(node.GossipAddr(), true)
	_ = node.Close() // the fault is known
}

// Restart starts a node that is down, on its previous addresses if possible.
func (c *Cluster) Restart(i int) *cluster.Node {
	c.t.Helper()
	return c.Start(i)
}

// RestartWithNewAddrs stops every node and starts all of them on other ports.
// Nothing but their data directories survives.
func (c *Cluster) RestartWithNewAddrs() {
	c.t.Helper()
	for _, i := range c.Up() {
		c.Crash(i)
	}
	// The old ports are held while new ones are picked, so that they differ.
	for _, s := range c.slots {
		old, err := net.Listen("tcp", s.cfg.ClusterAddr)
		switch {
		case err == nil:
			defer old.Close()
		case !errors.Is(err, syscall.EADDRINUSE): // else another process holds it already
			c.t.Fatalf("hold old address: %v", err)
		}
		s.cfg.ClusterAddr, s.cfg.GossipAddr = anyAddr, anyAddr
	}
	for i := range c.slots {
		c.Start(i)
	}
}
