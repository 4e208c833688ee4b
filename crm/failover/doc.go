// Package failover decides when deployments leave a cluster, and when they may come back. A
// deployment leaves a draining cluster. It also leaves a lost cluster if it opted in and its
// toleration has expired.
//
// The package owns the brake. If most clusters look lost at once, the cause is more likely our own
// connection to them, and moving everything into the few remaining clusters would make the outage
// complete. So no deployment leaves a lost cluster, and an alarm calls for an operator.
//
// It must never call a CRM, choose where a deployment goes, or write to a deployment. It asks the
// dispatcher, which moves a deployment only if the planner finds a place for it. Decide is pure.
// Everything that must outlive a leader (since when a cluster is lost, what was moved when) is
// replicated, so a leader change restarts no timer.
//
// Run uses two goroutines, its own and the one that follows deployments, and waits for the latter
// before it returns. One mutex guards the table of deployments; it is never held during I/O.
package failover
