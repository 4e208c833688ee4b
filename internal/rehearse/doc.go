// Package rehearse tries out a change on a simulated fleet. It runs the leader's normal control loops (crm/control) in
// synthetic time, on a copy of the state and on in-memory fake clusters. So every rule, delay and safety limit is the
// same as in production, hours pass in seconds, and the report does not depend on the machine.
//
// A rehearsal must never reach anything outside: it opens no connection and has no means to. It uses its own cluster
// clients (fleet) and never reads an address or credential from a cluster's document.
//
// Run owns all goroutines and has joined them when it returns. Each cluster has a lock for its state.
package rehearse
