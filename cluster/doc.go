// Package cluster is the Raft node: the replicated driver of storage.Store.
//
// It owns the Raft library, the single cluster port (Raft and node-to-node calls), gossip,
// bootstrap and membership, the forwarding of writes to the leader, and the read index. Package
// datadir handles the files on disk, and package fsm interprets commands. This package only moves
// encoded proposals and never reads the state.
//
// It must never identify a node by its address (only by server id), never bootstrap over existing
// state, never add or remove a voter because of gossip alone, and never report a write as failed if
// it may have been committed. See DESIGN.md for the rules and the paths.
//
// Goroutines: every loop is started in Open and joined in Close. Locks are small and leaf-like;
// none is held over I/O, a channel send or a call into Raft.
package cluster
