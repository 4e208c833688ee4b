// Package suite measures the project's own performance goals, as `make bench` does. It runs a fixed
// list of steps (steps.go), and compares their figures with the table of goals (goal_table.go).
//
// A step is a load beside etcd (load.go), an experiment of package bench, or one of the experiments
// here, which have no command of their own. Most of those run on a testbed: nodes with a fleet of
// simulated clusters. Like bench, it sees only what a client or an agent sees, and never imports code
// that runs inside a node.
//
// Goroutines: besides those of bench, there is one for each agent that runs in this process, and a
// few for each connection through a link. None outlives its step.
package suite
