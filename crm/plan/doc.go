// Package plan decides where a deployment runs and what each cluster is asked to run. It is pure:
// no I/O, no clock, no randomness, no goroutines, and it never modifies its input. Buffers are
// reused between plans, but their contents are not (scratch.go). The same input gives the same plan
// on every node, so a dry run shows what the dispatcher will do.
//
// Make does the work, in this order: requirements (demand.go, availability.go), the state of every
// cluster (candidates.go, affinity.go, score.go, spread.go), the candidates (targets.go,
// absent.go), the selection (select.go, named.go, groups.go), node ids, units and their ids
// (nodeids.go, shards.go, functions.go, units.go, identity.go), and the reasons (explain.go,
// shortfall.go). Compare lists the differences between a plan and the recorded units. The rules are
// in DESIGN.md.
package plan
