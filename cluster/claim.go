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
	// claimDial bounds the wait for a peer that may be gone. Nobody's Raft is heard for as
	// long at the default settings, see raftStream.notBefore.
	claimDial = 400 * time.Millisecond
)

// claim presents this start of the node to the other servers, before it takes part in
// anything, and returns how far they have heard of it. The error says who is this server
// already.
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

// lastPeers are the addresses at which other servers were heard of last.
func (n *Node) lastPeers() []string {
	addrs := slices.Sorted(maps.Values(n.book.all()))
	return slices.DeleteFunc(slices.Compact(addrs), func(addr string) bool { return addr == n.id.advertise })
}

// presentTo presents this node to whoever is at addrs. taken is why one of them refuses it
// as such, or nil. Who cannot be reached, or is of a release that knows no starts, refuses
// nobody.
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

// isTaken looks whether somebody else is where a refusal says.
func (n *Node) isTaken(why *takenError) bool {
	a, err := n.mux.ask(protocolWho, "", why.at, takenPatience, takenPatience)
	return err != nil || a.start != n.id.start
}

// onTaken is told that this node is refused as such: while it starts by the one that is
// who it says it is, later by anybody.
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

// runGreetings presents this node to those whom gossip finds: who was never a member
// knows nobody when it starts.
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
		// Who has no vote and hears of no leader may have been removed, and is told why when it
		// asks. Voters have an election to win, and better things to do.
		if !n.votes() && n.leaderID() == "" && time.Since(anew) > 5*n.cfg.MembershipInterval {
			anew = time.Now()
			clear(greeted)
		}
		for id, m := range alive {
			// Who does not answer is greeted again.
			if greeted[id] != m.ClusterAddr && ctx.Err() == nil && n.greet(m.ClusterAddr) {
				greeted[id] = m.ClusterAddr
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

// votes tells whether this node has a vote, as far as it knows.
func (n *Node) votes() bool {
	s, member := n.configured(n.id.serverID)
	return member && s.Suffrage == raft.Voter
}

// greet presents this node to whoever is at addr, and reports whether somebody answers.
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

// nameTaken refuses a node that would become a member under the name of another one. Who
// is a member already keeps its name, whoever else has it. Of a node that has been one the
// leader alone knows whether it still is.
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

// livesAs is where another server than id, a member, answers whose name is name; "": none
// does. One that came back with an empty disk has a new id, and its former self is gone.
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
