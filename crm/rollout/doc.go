// Package rollout decides which revision each cluster of a deployment should have: the update, which is the newest
// revision, or the good revision, which is the newest one that has passed. It also says how far the rollout has come,
// and why it waits.
//
// It is pure: it has no clock, no locks and no I/O. Read turns plans and unit records into a Situation, Decide makes
// one decision about it, and Preview repeats Decide as if all went well. The dispatcher carries decisions out; the API
// only shows them.
//
// To add a reason to wait, add a function to gates.go. DESIGN.md explains the model and its rules.
package rollout
