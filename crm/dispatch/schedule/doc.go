// Package schedule decides when a unit is next called. Timing.Next takes the State of a unit and one Event, and
// returns the next State. No other code can change a State.
//
//   - wait.go says why a unit has not been called yet.
//   - answer.go says how long a unit waits after a call.
//   - events.go has everything else that moves that time.
//
// The package is pure. It reads no clock, draws no random number and takes no lock: a Moment brings the time and the
// chance.
package schedule
