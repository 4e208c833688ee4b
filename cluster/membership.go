package cluster

import (
	"context"
	"time"

	"github.com/hashicorp/raft"
)

// runMembership maintains the Raft configuration on the leader, alongside the autopilot. It adds
// the nodes that gossip finds as non-voters, and corrects the leader's own address. It never
// promotes a server. It removes a server only if that was added while another server of the same
// name was briefly away.
func (n *Node) runMembership(ctx context.Context, _ uint64) {
	tick := time.NewTicker(n.cfg.MembershipInterval)
	defer tick.Stop()
	for {
		changed := n.gossipChanged.wait()
		for ctx.Err() == nil && n.adjustOne() {
		}
		select {
		case <-tick.C:
		case <-changed:
		case <-ctx.Done():
			return
		}
	}
}

// configChange is one step toward the desired configuration.
type configChange struct {
	what string
	id   string
	addr string
	// voter selects whether the server is added as a voter; with demote or remove, it is not added.
	voter, demote, remove bool
}

// adjustOne makes at most one change, because each must be committed before the
// next may begin. It reports whether it made one.
func (n *Node) adjustOne() bool {
	n.configMu.Lock()
	defer n.configMu.Unlock()
	future := n.raft.GetConfiguration()
	change, ok := n.nextChange(future.Configuration().Servers)
	if !ok {
		return false
	}
	if change.remove {
		n.departing.add(change.id) // still in gossip, but must not be added again
	}
	err := n.changeAt(change, future.Index()).Error()
	if err != nil && change.remove {
		n.departing.drop(change.id)
	}
	return err == nil
}

// change makes one change to the current configuration.
func (n *Node) change(c configChange) raft.IndexFuture {
	n.configMu.Lock()
	defer n.configMu.Unlock()
	return n.changeAt(c, n.raft.GetConfiguration().Index())
}

// madeChange is a change that has already completed.
type madeChange struct {
	index uint64
	err   error
}

func (c madeChange) Error() error  { return c.err }
func (c madeChange) Index() uint64 { return c.index }

// changeAt makes a change, provided that the current configuration is still the one at index prev.
// Changes come from several places, so configMu keeps one from deciding on a configuration that
// another is about to replace.
func (n *Node) changeAt(c configChange, prev uint64) raft.IndexFuture {
	if c.voter {
		// A second voter is about to be added, so reads must confirm leadership from now on.
		n.reads.single.Store(false)
	}
	defer n.refreshVoters()
	id, addr := raft.ServerID(c.id), raft.ServerAddress(c.addr)
	var result raft.IndexFuture
	switch {
	case c.remove:
		// gofail: var memberBeforeRemove struct{}
		result = n.raft.RemoveServer(id, prev, n.cfg.IOTimeout)
	case c.demote:
		// gofail: var memberBeforeDemote struct{}
		result = n.raft.DemoteVoter(id, prev, n.cfg.IOTimeout)
	case c.voter:
		// gofail: var memberBeforeVoter struct{}
		result = n.raft.AddVoter(id, addr, prev, n.cfg.IOTimeout)
	default:
		// gofail: var memberBeforeAdd struct{}
		result = n.raft.AddNonvoter(id, addr, prev, n.cfg.IOTimeout)
	}
	if err := await(result, n.done); err != nil {
		n.logger.Warn("raft configuration was not changed", "change", c.what, "server", c.id, "err", err)
		return madeChange{err: err}
	}
	n.metrics.configChanges.Inc()
	n.logger.Info("raft configuration changed", "change", c.what, "server", c.id,
		"name", n.serverName(c.id), "addr", c.addr, "index", result.Index())
	return madeChange{index: result.Index()}
}

// nextChange compares the configuration with the known members, and returns the next change.
func (n *Node) nextChange(servers []raft.Server) (configChange, bool) {
	alive := n.gossip.alive()
	n.departing.observe(alive)
	alive = n.withoutRivals(alive)
	known := make(map[string]raft.Server, len(servers))
	users := make(map[string]raft.Server, len(servers)) // by address
	for _, s := range servers {
		known[string(s.ID)] = s
		users[string(s.Address)] = s
	}
	// Each leader corrects only its own address. It could correct the others too, but the library
	// changes a peer's address while replication is reading it. That is no loss, because these
	// addresses are only the last resort.
	if s, ok := known[n.id.serverID]; ok && string(s.Address) != n.id.advertise {
		return moveTo(users, s, n.id.advertise), true
	}
	for id, m := range alive {
		if _, member := known[id]; member || !n.wanted(id, m) {
			continue
		}
		if user, taken := users[m.ClusterAddr]; taken {
			return moveTo(users, user, ""), true
		}
		return configChange{what: "add non-voter", id: id, addr: m.ClusterAddr}, true
	}
	for id, m := range alive {
		if s, member := known[id]; member && s.Suffrage == raft.Nonvoter && !n.isLeaving(id) && n.intrudes(id, m) {
			return configChange{what: "remove server with a duplicate name", id: id, remove: true}, true
		}
	}
	return configChange{}, false
}

// intrudes reports whether a non-voter has the name of a member that has returned; the non-voter
// was added while that member did not respond. Only members that gossip knows are called, because
// this check repeats constantly for a node that replaces a lost one.
func (n *Node) intrudes(id string, m memberMeta) bool {
	known := m.Name == n.cfg.NodeName
	for other, o := range n.gossip.alive() {
		known = known || other != id && o.Name == m.Name
	}
	if !known {
		return false
	}
	first := n.livesAs(id, m.Name)
	if first != "" {
		n.logger.Warn("node cannot stay a member", "server", id, "err", namesake(m.Name, first, m.ClusterAddr))
	}
	return first != ""
}

// wanted reports whether a node that gossip knows should become a server.
func (n *Node) wanted(id string, m memberMeta) bool {
	if m.ClusterAddr == "" || (m.ClusterID != "" && m.ClusterID != n.id.clusterID()) || n.isLeaving(id) {
		return false
	}
	if err := n.refuseOutdated(id); err != nil {
		if n.mux.quiet.allow("level" + id) {
			n.logger.Warn("node is not added", "server", id, "err", err)
		}
		return false
	}
	// Raft state without a cluster id comes from a bootstrap that never completed, so its log
	// conflicts with ours.
	if m.HasState && m.ClusterID == "" {
		if n.mux.quiet.allow("state" + id) {
			n.logger.Warn("node has raft state but no cluster id, and is not added; clear its data directory", "server", id, "name", m.Name)
		}
		return false
	}
	if first := n.livesAs(id, m.Name); first != "" {
		if n.mux.quiet.allow("name" + id) {
			n.logger.Warn("node is not added", "server", id, "err", namesake(m.Name, first, m.ClusterAddr))
		}
		return false
	}
	return true
}

// withoutRivals leaves out members that advertise the same cluster address. At most one of them
// really has it, and following each in turn would change the configuration forever.
func (n *Node) withoutRivals(alive map[string]memberMeta) map[string]memberMeta {
	claims := map[string]int{n.id.advertise: 1}
	for _, m := range alive {
		claims[m.ClusterAddr]++
	}
	for id, m := range alive {
		if claims[m.ClusterAddr] < 2 {
			continue
		}
		delete(alive, id)
		if n.mux.quiet.allow("rival" + id) {
			n.logger.Warn("several nodes advertise one cluster address", "server", id, "name", m.Name, "addr", m.ClusterAddr)
		}
	}
	return alive
}

// moveTo gives server s the address addr. The library refuses to give two servers the same address.
// So if another server still has it in the configuration, that server is first moved to a host name
// that cannot exist. Gossip knows its real address, or soon will.
func moveTo(users map[string]raft.Server, s raft.Server, addr string) configChange {
	if user, taken := users[addr]; addr != "" && taken && user.ID != s.ID {
		s, addr = user, ""
	}
	if addr == "" {
		addr = string(s.ID) + ".moved.invalid:1"
	}
	return configChange{what: "update address", id: string(s.ID), addr: addr, voter: s.Suffrage == raft.Voter}
}

// refreshVoters checks whether this node is the only voter.
func (n *Node) refreshVoters() {
	voters, self := 0, false
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			voters++
			self = self || string(s.ID) == n.id.serverID
		}
	}
	n.reads.single.Store(voters == 1 && self)
}

// voters returns the ids of the voters.
func (n *Node) voters() []string {
	var ids []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if s.Suffrage == raft.Voter {
			ids = append(ids, string(s.ID))
		}
	}
	return ids
}
