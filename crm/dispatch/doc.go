// Package dispatch makes the clusters run what the deployments ask for: it is the leader's reconcile loop.
//
// Guarantees: The intent is stored before a CRM is called and the result afterward, so a crash never loses or orphans a
// unit. A desired unit is never deleted, and a replaced unit is deleted only when its replacement runs. A steady state
// causes no writes. A slow or dead cluster does not delay other clusters. Every call carries the leader's term, and
// ends when that leadership ends.
//
// Out of scope: how to talk to a CRM (crm), where to place a deployment (crm/plan), which revision a cluster should get
// (crm/rollout), what the status and the events say (crm/status), whether a cluster is lost (crm/health, crm/failover).
//
// A reconcile (reconcile.go) reads one view of the store, asks package decision what to record, writes one command, and
// then starts the calls that package schedule says are due. Both packages are pure. Package queue orders the work.
//
// Goroutines: Dispatcher.Run owns all of them, calls included, and waits for them before it returns. Mutexes are named
// mu, are declared above the fields they guard, and are never held during I/O or a channel send.
//
// DESIGN.md explains the loop and the decisions behind it.
package dispatch
