package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"syscall"
	"time"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/internal/wait"
)

// The library checks its heartbeat timer only every one to two timeouts, so a follower may need
// three timeouts to notice that its leader is gone. When a process dies, its connections close and
// its port refuses new ones. A follower that sees both makes the library check as soon as one
// timeout has passed. The library still decides: a follower that has heard from its leader
// meanwhile does nothing.

// hurryTurns is how many turns fit into a heartbeat timeout. One is enough for an election.
const hurryTurns = 12

// runHurry watches for closed connections until ctx is done.
func (n *Node) runHurry(ctx context.Context) {
	for {
		select {
		case peer := <-n.stream.heard.ended:
			if n.raft.State() == raft.Follower && n.leaderID() == peer && n.votes() {
				n.hurry(ctx, peer)
			}
		case <-ctx.Done():
			return
		}
	}
}

func (n *Node) hurry(ctx context.Context, leader string) {
	timeout := n.cfg.HeartbeatTimeout
	due, turn := time.Now().Add(timeout), timeout/hurryTurns
	// After a moment the port is closed, and the last entries are written.
	if !wait.For(ctx, 2*turn) || n.leaderID() != leader {
		return
	}
	if _, err := n.mux.ask(protocolWho, leader, n.peerAddr(leader), timeout/2, timeout/2); !errors.Is(err, syscall.ECONNREFUSED) {
		return
	}
	n.metrics.suspicions.Inc()
	n.logger.Warn("leader is gone: its connections ended and its port refuses new ones", "leader", n.memberName(leader), "leader_id", leader)
	asking, cancel := context.WithDeadline(ctx, due)
	defer cancel()
	if heard := n.raft.LastContact().Add(timeout); heard.After(due) {
		due = heard
	}
	if !wait.For(ctx, time.Until(due.Add(turn*time.Duration(n.votersBefore(asking, leader))))) || n.leaderID() != leader {
		return
	}
	n.metrics.elections.Inc()
	if err := checkTimer(n.raft); err != nil {
		n.logger.Warn("the election was not hurried", "err", err)
	}
}

// votersBefore counts the voters whose turn comes before this node's: those with shorter logs, and
// those with equal logs and lower ids. A voter grants its pre-vote only after its own timer has
// expired, and only to a log that is at least as long as its own. With this order, the first
// attempt elects a leader.
func (n *Node) votersBefore(ctx context.Context, leader string) (count int) {
	index, term := n.lastLog()
	for _, id := range n.voters() {
		if id == leader || id == n.id.serverID {
			continue
		}
		other, err := n.askStatus(ctx, id)
		if err == nil && cmp.Or(cmp.Compare(other.LastLogTerm, term), cmp.Compare(other.LastLogIndex, index), cmp.Compare(id, n.id.serverID)) < 0 {
			count++
		}
	}
	return count
}

// checkTimer makes a follower check its heartbeat timer now. The library does that whenever the
// timeout is shortened.
func checkTimer(r *raft.Raft) error {
	wanted := r.ReloadableConfig()
	longer := wanted
	longer.HeartbeatTimeout += time.Millisecond
	longer.ElectionTimeout += time.Millisecond
	for _, c := range []raft.ReloadableConfig{longer, wanted} {
		if err := r.ReloadConfig(c); err != nil {
			return fmt.Errorf("reload timers: %w", err)
		}
	}
	return nil
}
