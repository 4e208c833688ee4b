package cluster

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
)

const (
	// claimDial is the timeout for a peer that may be gone.
	claimDial = 400 * time.Millisecond
)

// claim announces this start of the node to the other servers before the node takes part in
// anything. It returns how much of the log they saw it acknowledge. If another node already has
// this identity, the error names it.
func (n *Node) claim(ctx context.Context) (heard heardAtStart, err error) {
	n.mux.answer()
	heard, taken := n.presentTo(n.lastPeers())
	if rival := n.rival.Swap(nil); taken == nil && rival != nil && n.isTaken(rival) {
		taken = rival
	}
	if taken != nil {
		return heard, &datadir.DamageError{File: n.cfg.DataDir, Err: taken, Remedy: "start this node with an empty directory, or stop the other one"}
	}
	return heard, ctx.Err()
}

// lastPeers returns the last known addresses of the other servers.
func (n *Node) lastPeers() []string {
	addrs := slices.Sorted(maps.Values(n.book.all()))
	return slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == n.id.advertise })
}

// presentTo announces this node to the peers at addrs. If one of them rejects its identity, taken
// gives the reason. A peer that is unreachable, or whose release does not track starts, rejects
// nothing.
func (n *Node) presentTo(addrs []string) (heard heardAtStart, taken *takenError) {
	var mu sync.Mutex // guards the results
	var wg sync.WaitGroup
	for _, addr := range addrs {
		wg.Go(func() {
			a, refused, answers := n.presentAt(addr)
			mu.Lock()
			defer mu.Unlock()
			if !answers {
				heard.silent = true
				return
			}
			if refused != nil {
				taken = refused
			}
			if a.heard.compare(heard.mark) > 0 {
				heard.mark = a.heard
			}
			if a.leads {
				heard.leader = a.serverID
				n.book.learn(a.serverID, addr)
			}
		})
	}
	wg.Wait()
	return heard, taken
}

// isTaken checks whether another node really runs at the address that a refusal names.
func (n *Node) isTaken(why *takenError) bool {
	a, err := n.mux.ask(protocolWho, "", why.at, takenPatience, takenPatience)
	return err != nil || a.start != n.id.start
}

// onTaken is called when this node's identity is rejected: during startup by the node that already
// has that identity, later by any peer.
func (n *Node) onTaken(why *takenError) {
	if !n.mux.serving() {
		n.rival.Store(why)
		return
	}
	if n.doubting.CompareAndSwap(false, true) {
		n.lateWG.Go(func() {
			defer n.doubting.Store(false)
			if n.isTaken(why) {
				n.onFault(why)
			}
		})
	}
}

// runGreetings announces this node to the peers that gossip finds, because a node that was never a
// member knows no peers at startup.
func (n *Node) runGreetings(ctx context.Context) {
	tick := time.NewTicker(n.cfg.MembershipInterval)
	defer tick.Stop()
	greeted := make(map[string]string)
	anew := time.Now()
	for {
		changed := n.gossipChanged.wait()
		alive := n.gossip.alive()
		for id := range greeted {
			if _, here := alive[id]; !here {
				delete(greeted, id)
			}
		}
		// A non-voter that knows no leader may have been removed, and learns why by greeting again.
		// Voters skip this: they have an election to win.
		if !n.votes() && n.leaderID() == "" && time.Since(anew) > 5*n.cfg.MembershipInterval {
			anew = time.Now()
			clear(greeted)
		}
		for id, m := range alive {
			// A peer that does not respond is greeted again.
			if greeted[id] != m.ClusterAddr && ctx.Err() == nil && n.greet(m.ClusterAddr) {
				greeted[id] = m.ClusterAddr
			}
			if n.book.lookup(id) != m.ClusterAddr {
				n.mux.findAt(id, m.ClusterAddr)
			}
		}
		select {
		case addr := <-n.gossip.doubles:
			n.greet(addr)
		case <-changed:
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// votes reports whether this node is a voter, as far as it knows.
func (n *Node) votes() bool {
	s, member := n.configured(n.id.serverID)
	return member && s.Suffrage == raft.Voter
}

// greet announces this node to the peer at addr, and reports whether it responded.
func (n *Node) greet(addr string) bool {
	_, taken, answers := n.presentAt(addr)
	if taken != nil {
		n.onTaken(taken)
	}
	return answers
}

func (n *Node) presentAt(addr string) (a answer, taken *takenError, answers bool) {
	a, err := n.mux.ask(protocolPresent, "", addr, claimDial, presentPatience)
	if err == nil && a.status == statusTaken {
		taken = &takenError{message: a.message, at: a.takenAt}
	}
	return a, taken, err == nil
}

// nameTaken rejects a node that wants to join under another node's name. An existing member keeps
// its name even if another node has it too. Only the leader knows whether a node that once was a
// member still is one.
func (n *Node) nameTaken(p preamble) error {
	if !n.mux.serving() || p.clusterID != "" && n.raft.State() != raft.Leader {
		return nil
	}
	if _, member := n.configured(p.serverID); member {
		return nil
	}
	if p.name == n.cfg.NodeName && (n.hasState() || n.id.start < p.start) {
		return namesake(p.name, n.id.advertise, p.addr)
	}
	if addr := n.livesAs(p.serverID, p.name); addr != "" {
		return namesake(p.name, addr, p.addr)
	}
	return nil
}

func namesake(name, first, second string) *takenError {
	return &takenError{at: first, message: fmt.Sprintf("the node at %s is named %s already; the one at %s needs a name of its own (--node-name)", first, name, second)}
}

// livesAs returns the address of a responding member that has this name but a different id, or "".
// A node that came back with an empty disk has a new id, but its old identity no longer responds.
func (n *Node) livesAs(id, name string) string {
	if name == "" {
		return ""
	}
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		if string(s.ID) == id || n.serverName(string(s.ID)) != name {
			continue
		}
		if string(s.ID) == n.id.serverID {
			return n.id.advertise
		}
		addr := n.peerAddr(string(s.ID))
		if a, err := n.mux.ask(protocolWho, string(s.ID), addr, takenPatience, takenPatience); err == nil && a.serverID == string(s.ID) {
			return addr
		}
	}
	return ""
}
