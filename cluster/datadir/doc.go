// Package datadir is what a node keeps on disk: the layout of its data directory, the
// stores of log, vote and snapshots that Raft writes through, and what people do with a
// node that is stopped: check, recover, rejoin, rebuild, compact. It owns the formats of
// the files that found a cluster (promise.json) and raise its index (raise.json).
//
// It must never change what it refuses, never take what a disk refused for damage, and
// never let an entry or a vote through whose checksum differs. It knows nothing of
// networks, members or leaders: package cluster does, and passes what it needs to know.
//
// The only goroutines are those that remove and prepare segments of the log. Stores.Close waits
// for them. The stores may be used from many goroutines, as the library does. The sequences
// are in DESIGN.md.
package datadir
