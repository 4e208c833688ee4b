// Package raftfix works around bugs of hashicorp/raft v1.7.3, in its transport and its stable
// store.
//
// Each bug has one file, and a test that also runs the bare library. That test fails once the
// library is fixed, and the file can then be deleted: hashicorp/raft#695 (heartbeats), #697
// (snapshots), and persistVote in raft.go (votes).
//
// Optimizations, and anything about nodes or their state, do not belong here.
//
// Goroutines: the owner of a Transport calls Run, which joins the goroutines that it starts.
package raftfix
