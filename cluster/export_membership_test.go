package cluster

import "github.com/hashicorp/raft"

// What the tests of membership in package cluster_test may look at.

// DeadVoters is what the metric of that name shows.
func (n *Node) DeadVoters() int64 { return n.deadVoters.Load() }

// HeardOf is the last index that this node knows a server to have acknowledged.
func (n *Node) HeardOf(id string) uint64 { return n.progress.heardOf(id).Index }

// HasNamesake reports whether this node knows that a server shares its name with another live
// server.
func (n *Node) HasNamesake(id string) bool { return n.progress.isBeside(raft.ServerID(id)) }

// NoteNamesakes records on this node that two servers answered under one name at the same time.
func (n *Node) NoteNamesakes(a, b string) {
	n.progress.besides(raft.ServerID(a), raft.ServerID(b))
}

// AddUnknown adds a non-voter that no node has heard of, like a leader that knew it only briefly.
func (n *Node) AddUnknown(id string) error {
	return n.change(configChange{what: "add non-voter", id: id, addr: "127.0.0.1:1"}).Error()
}

// CalledFrom does what a connection of server id does that names addr as its address.
func (n *Node) CalledFrom(id, addr string) { n.book.learn(id, addr) }
