// Package raftfix works around faults of hashicorp/raft v1.7.3, at its transport and its stable store.
//
// Each fault has one file, and a test that also runs the bare library. That test fails once the
// library is mended, and the file can go: hashicorp/raft#695 (heartbeats), #697 (snapshots), and
// persistVote in raft.go (votes).
//
// What must not come in: anything for speed, and anything about nodes or their state.
//
// Goroutines: the owner of a Transport runs Run, which joins its own.
package raftfix
