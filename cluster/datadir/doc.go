// Package datadir manages a node's files: the layout of its data directory, Raft's stores for log,
// vote and snapshots, and the operations on a stopped node (check, recover, rejoin, rebuild,
// compact). It owns the formats of the files for bootstrapping a cluster (promise.json) and for
// raising its index (raise.json).
//
// It must never change files that it refuses, never mistake a refused write for damage, and never
// return an entry or a vote whose checksum differs. It knows nothing of networks, members or
// leaders: package cluster does, and passes in what is needed.
//
// The only goroutines are those that remove and prepare segments of the log. Stores.Close waits for
// them. The stores may be used from many goroutines, as the library does. The sequences are in
// DESIGN.md.
package datadir
