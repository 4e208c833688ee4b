package cluster

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/storage"
)

// What the tests of package cluster_test may look at.

// ConfiguredAddrs are the addresses in the Raft configuration as this node has
// it.
func (n *Node) ConfiguredAddrs() []string {
	var out []string
	for _, s := range n.raft.GetConfiguration().Configuration().Servers {
		out = append(out, string(s.Address))
	}
	return out
}

// WaitApplied waits until this node has applied index, as a write through it does.
func (n *Node) WaitApplied(ctx context.Context, index uint64) error {
	return n.fsm.WaitApplied(ctx, index)
}

// FirstLogIndex is the oldest entry that the log still holds.
func (n *Node) FirstLogIndex() uint64 {
	first, err := n.stores.Log.FirstIndex()
	if err != nil {
		return 0
	}
	return first
}

// ReadRounds counts the rounds and the readers that waited for one.
func (n *Node) ReadRounds() (rounds, waiters uint64) {
	return n.metrics.readRounds.Get(), n.metrics.readWaiters.Get()
}

// Vouched counts the read index requests that needed no round.
func (n *Node) Vouched() uint64 { return n.metrics.readConfirmedByFollower.Get() }

// VouchedIndex returns the answer to a follower that claims to be in term.
func (n *Node) VouchedIndex(peer string, term uint64) (uint64, bool) {
	return n.reads.confirmedByFollower(peer, term)
}

// Forwarded counts the commands that this node sent to another.
func (n *Node) Forwarded() uint64 { return n.metrics.forwarded.Get() }

// DigestMismatches counts the alarms of runDigests.
func (n *Node) DigestMismatches() uint64 { return n.metrics.digestMismatches.Get() }

// GossipMembers counts the other nodes that gossip knows as alive.
func (n *Node) GossipMembers() int { return len(n.gossip.alive()) }

// CallStatus asks another server for its status.
func (n *Node) CallStatus(ctx context.Context, id string) error {
	_, err := n.askStatus(ctx, id)
	return err
}

// FastReadIndex is the read index of the only voter.
func (n *Node) FastReadIndex() (uint64, bool) { return n.reads.fast() }

// ForwardTo sends a command to a server as if it were the leader, and returns the leader that its
// refusal names.
func (n *Node) ForwardTo(ctx context.Context, id string, c storage.Command) (hint string, err error) {
	data, err := n.encode(storage.Request{Command: c})
	if err != nil {
		return "", err
	}
	_, err = n.tryForward(ctx, id, framePropose, data)
	var attempt *attemptError
	if errors.As(err, &attempt) {
		hint = attempt.hint
	}
	return hint, err
}

// SnapshotsSent counts the snapshots that this node began to send.
func (n *Node) SnapshotsSent() uint64 { return n.metrics.snapshotsSent.Get() }

// CatchingUp counts the servers that the log is kept for.
func (n *Node) CatchingUp() int { return n.catchUps.count() }

// TakeSnapshot makes a snapshot and returns when it is written.
func (n *Node) TakeSnapshot() error { return n.raft.Snapshot().Error() }

// NewestSnapshot is the index of the newest snapshot that Raft has taken.
func (n *Node) NewestSnapshot() uint64 {
	index, err := n.stores.NewestSnapshot()
	if err != nil {
		return 0
	}
	return index
}

// Fault makes the node believe that its state machine failed.
func (n *Node) Fault(err error) { n.onFault(err) }
