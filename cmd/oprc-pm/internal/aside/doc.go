// Package aside runs a second instance of this program next to a node, for work that must not harm
// the node. The process has a lower priority, a memory limit, a time limit and none of
// the node's variables, and it stops with the node, however the node exits.
//
// Its input arrives through pipes. Run owns all goroutines, and waits for them before it returns.
package aside
