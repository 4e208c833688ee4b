package cluster

import "slices"

// Starting returns the reason why this node cannot take part in the cluster's work yet, until it is
// ready for the first time. After that it always returns "": a leader that is lost later is soon
// replaced, and requests that wait for that should not be sent elsewhere.
func (n *Node) Starting() string {
	if n.started.Load() {
		return ""
	}
	if !n.opened.Load() {
		return "not running"
	}
	leader := n.leaderID()
	ready, reason := n.readiness(leader, n.fsm.AppliedIndex())
	if ready {
		n.started.Store(true)
		return ""
	}
	if m, ok := n.gossip.member(leader); ok && m.HTTPAddr != "" {
		reason += "; the leader answers at " + m.HTTPAddr
	}
	return reason
}

// electAtOnce makes the only voter stand for election without waiting for another leader.
func (n *Node) electAtOnce() error {
	if !slices.Equal(n.voters(), []string{n.id.serverID}) {
		return nil
	}
	return checkTimer(n.raft)
}
