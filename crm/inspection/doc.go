// Package inspection watches the Kubernetes of each cluster for the leader, and inspects the units that run there.
//
// A watch turns each change of a unit's pods or Deployments into a hint. Nothing is cached.
//
// A unit can run although the gateway does not reach it, or although it would not start without its site's uplink.
// An inspection finds that out, soon after each change that may matter. Its findings go into the unit's record, and
// decide nothing.
//
// Each watched cluster has two goroutines. The Inspector never holds its mutex while it reports to its owner, so the
// owner may call it while holding a lock of its own.
package inspection
