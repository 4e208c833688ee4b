// Package backup backs up the objects of deployments to the same destinations that hold the control plane's own
// backups. The [Archive] creates, lists and reads backups, on any node. The [Scheduler] runs on the leader. It creates
// backups on schedule, and uses package changefeed to collect the changes between backups (feed.go).
// [SharedDestinationCheck] finds out whether all nodes see the same destination; the default backups do not begin until
// they do.
//
// The destinations are the only record of which backups exist (files.go), so backups outlive their deployment and the
// control plane. The replicated state holds only a summary, which the dispatcher writes with the deployment's status.
//
// Guarantees: a backup is listed only after it was read back. An old backup is removed only after a newer backup of the
// same deployment and cluster is listed at the same destination. A pinned backup is never removed, nor is the backup
// from before the first rollout of a recently rejected release (retention.go).
//
// Only the probe of a destination, and a long merge, outlive the call that started them (probe.go, merge_long.go).
package backup
