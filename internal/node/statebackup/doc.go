// Package statebackup creates scheduled backups of the control plane's state: it writes them to each
// destination, reads each one back, and removes old ones. It also restores the newest backup when a
// control plane starts for the first time. The modules that a backup names lie beside it.
//
// The leader creates the scheduled backups. The next one is due an interval after the newest
// existing one, so a new leader is neither late nor early. Only files that are named like a backup
// of this control plane are removed, and only after a newer backup has been read back.
//
// Two kinds of backups need no setting beyond a destination: those of the default schedule
// (defaultschedule.go), and those after a revocation (revocations.go).
//
// No goroutine outlives the call that started it.
package statebackup
