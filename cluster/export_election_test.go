package cluster

import (
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// HangRaft makes the main loop of this node's Raft hang until release.
func (n *Node) HangRaft() (release func()) {
	hung, over := make(chan struct{}), make(chan struct{})
	var met atomic.Bool
	n.raft.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if _, ok := o.Data.(raft.RequestVoteRequest); ok && met.CompareAndSwap(false, true) {
			close(hung)
			<-over
		}
		return false
	}))
	header := raft.RPCHeader{ProtocolVersion: raft.ProtocolVersionMax}
	n.lateWG.Go(func() { _, _ = n.transport.inject(n.late, &raft.RequestVoteRequest{RPCHeader: header}) })
	<-hung
	return func() { close(over) }
}

// Suspicions counts the leaders that this node found gone, Elections how often it
// stood for election because of that.
func (n *Node) Suspicions() uint64 { return n.metrics.suspicions.Get() }
func (n *Node) Elections() uint64  { return n.metrics.elections.Get() }

// CommitNews counts the messages that told followers of a commit.
func (n *Node) CommitNews() uint64 { return n.metrics.commitNews.Get() }

// SlowTimers makes this node wait for d before it takes a silent leader for gone.
func (n *Node) SlowTimers(d time.Duration) error {
	c := n.raft.ReloadableConfig()
	c.HeartbeatTimeout, c.ElectionTimeout = d, d
	return n.raft.ReloadConfig(c)
}
