// Package rollout decides which revision each cluster of a deployment is due: the update, which is the
// newest revision, or the good one. It also says how far the rollout has come, and why it waits.
//
// It is pure: it has no clock, no locks and no I/O. Read turns plans and records into a Situation, Decide
// makes one decision about it, and Preview repeats that as if all went well. The dispatcher carries
// decisions out; the API only shows them.
//
// A new reason to wait is a function in gates.go. DESIGN.md explains the model and its rules.
package rollout
