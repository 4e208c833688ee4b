// Package schedule decides when the next call for a unit is due. Timing.Next takes the State of a unit and one Event,
// and returns the next State. No other code can change a State.
//
// wait.go says why a unit has not been called yet. answer.go says how long a unit waits after a call. events.go has all
// other events that move the time of the next call.
//
// The package is pure. It reads no clock, draws no random number and takes no lock: the caller passes the time and a
// random number in a TimeAndJitter.
package schedule
