// Package inspection runs on the leader. It watches the Kubernetes API of each cluster, and
// inspects the units that run there.
//
// A watch only notifies the Inspector's owner that a unit's pods or Deployments have changed. It
// caches nothing.
//
// A unit can run although the gateway does not reach it, or although it would not start without
// its site's uplink. An inspection checks for both problems, soon after each change that may
// matter. Its findings are stored in the unit's record for users to see, and affect no decision.
//
// Each watched cluster has two goroutines. The Inspector never holds its mutex while it reports to
// its owner, so the owner may call it while holding a lock of its own.
package inspection
