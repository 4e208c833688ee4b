// Package statebackup creates scheduled backups of the control plane's state: it writes them to each destination, reads
// each one back, and removes old ones. It also restores the newest backup when a control plane starts for the first
// time. The WebAssembly modules that a backup refers to are stored as separate files next to the backup.
//
// The leader creates the scheduled backups. The next backup is due one interval after the newest existing backup, so a
// change of leader does not shift the schedule. Only files that are named like a backup of this control plane are
// removed, and only after a newer backup has been read back.
//
// Two kinds of backups need no setting other than a destination: the hourly backups of the default schedule
// (defaultschedule.go), and the backup after a token or role is revoked (revocations.go).
//
// No goroutine outlives the call that started it.
package statebackup
