// Package status says how a deployment is doing: its conditions, its summary, and the events for what has
// changed.
//
// It is pure: it has no clock, no locks and no I/O. The dispatcher decides on the records and the rollout,
// passes them to Observe and Events as an Input, and records the results.
//
// The section "Status" of crm/dispatch/DESIGN.md explains the rules.
package status
