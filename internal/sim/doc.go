// Package sim is a simulated CRM. It implements the HTTP and gRPC APIs of a real one over one set of units, but runs
// nothing. It backs `oprc-pm crm-sim`, `oprc-pm dev`, the load harness and the tests of everything that talks to CRMs.
//
// It keeps the guarantees that a control plane relies on: deploys are create-only and idempotent, deposed leaders are
// rejected, and state survives a restart if so configured. It misbehaves on request: see Faults, FaultStep, Vitals, and
// the changes behind the control plane's back (InjectUnit, LoseUnit, SetTerm). All of these can also be controlled over
// HTTP, below /sim/. It must not depend on any part of the control plane except package model.
//
// With a Platform it behaves like the real platform instead, and its units hold objects. Package platform models that
// behavior, and this package serves it.
//
// States are computed from the clock, without timers. So a simulator has no goroutines except those of its server, and
// a Farm serves thousands of simulators with one server.
//
// Locks: commitMu serializes changes and is held while one is written to disk. mu guards the state in memory and is
// never held during such a write. The faults (faultBox) and the call journal each have their own mutex, held only
// briefly.
package sim
