package cluster

// openGossip announces this node to the other nodes, and starts searching for them.
func (n *Node) openGossip() error {
	g := &gossip{
		self: n.id.serverID, timings: timingsOf(n.cfg.FastGossip), book: n.book, names: n.names, noteLevel: n.noteLevel,
		logger: n.base.With("component", "gossip"), changed: n.gossipChanged.broadcast,
	}
	var err error
	if g.keys, err = openGossipKeys(n.cfg, g.logger); err != nil {
		return err
	}
	for _, seed := range n.cfg.Join {
		g.seeds = append(g.seeds, withPort(seed))
	}
	n.gossip = g
	n.id.onAdopt = func(string) { n.tellGossip() }
	return g.open(n.cfg, n.network, n.ownMeta())
}

// ownMeta returns what this node publishes through gossip.
func (n *Node) ownMeta() memberMeta {
	return memberMeta{
		Name: n.cfg.NodeName, ClusterID: n.id.clusterID(), ClusterAddr: n.id.advertise, HTTPAddr: n.cfg.HTTPAddr,
		Expect: n.cfg.BootstrapExpect, Version: n.cfg.Version, Level: n.level(), HasState: n.hasState(),
		Leaving: n.goodbye.Load() || n.away.Load(), RefusesWrites: n.disk.blocksWrites(),
	}
}

// tellGossip publishes changes of this node's meta.
func (n *Node) tellGossip() {
	if err := n.gossip.setMeta(n.ownMeta()); err != nil {
		n.logger.Warn("gossip metadata was not changed", "err", err)
	}
}

// wantedMembers returns the expected number of nodes.
func (n *Node) wantedMembers() int {
	return max(n.cfg.BootstrapExpect, len(n.raft.GetConfiguration().Configuration().Servers), min(len(n.cfg.Join), 1)+1)
}
