// Package fsm holds the rules of the commands: pure, deterministic functions over a storage
// transaction (Machine), their encoding (codec.go), and the replicated state machine that
// hashicorp/raft drives (FSM): apply in batches, digest, snapshot, restore.
//
// Applying must be deterministic: it must not read a clock, a random source, the environment or the
// order of a map. If a command needs any of those, its proposer puts them into the command. A
// command that breaks a rule is rejected; the rejection is a value, and the same on every replica.
// Anything that must never happen (an undecodable entry, a disk error, a broken document) is a
// fault and stops the node.
//
// Only one goroutine, Raft's, applies. Readers may run concurrently at any time. The package starts
// no goroutines of its own.
package fsm
