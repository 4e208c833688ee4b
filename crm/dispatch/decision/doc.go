// Package decision decides what a reconcile must do for one deployment, or for a group of deployments that are released
// together. Decide turns their inputs into the unit records, statuses and events to store. NextCall says which call a
// record needs, and ApplyResult updates a record with the result of that call.
//
// The package is pure. It reads no clock, takes no lock and makes no call. The functions in an Input only look up
// facts. They are functions and not maps, because a deployment needs only a few of possibly a thousand clusters.
package decision
