// Package backup backs up the objects of deployments to the destinations of the control plane's own
// backups. The [Archive] makes, lists and reads backups, on any node. The [Scheduler] makes them on time, on the
// leader, and has package changefeed collect the changes between them (feed.go). [Sharing] finds out whether all nodes
// see one destination, which the default backups wait for.
//
// The destinations are the only record of which backups exist (files.go), so backups outlive their deployment
// and the control plane. The state holds only a summary, which the dispatcher writes with the deployment's status.
//
// What it promises: a backup is listed only after it was read back. An old backup is removed only after a newer
// one of the same deployment and cluster is listed at the same destination, and never if it is pinned, or is the
// first before one of the last rejected contents (retention.go).
//
// Only the probe of a destination, and a long merge, outlive the call that started them (silence.go, merge_long.go).
package backup
