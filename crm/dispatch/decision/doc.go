// Package decision works out what is to be done about one deployment: Decide turns an Input into the records, the
// status and the events to store. NextCall says which call a record needs, and ApplyResult what its result changes.
//
// The package is pure. It reads no clock, takes no lock and makes no call. The functions in an Input only look facts
// up, because a deployment needs few of a thousand clusters.
package decision
