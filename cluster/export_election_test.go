package cluster

import (
	"time"
)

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
