package model

// A deployment on a volume is backed up unless its document says otherwise. The leader decides when that begins, and
// records it in BackupStatus.ByDefault.

// DefaultBackupLine is the default, as a user would write it.
const DefaultBackupLine = "backup: {interval: 24h, changes: true}"

// EffectiveBackup returns the policy by which the objects are backed up: the written one, or the default. It returns
// nil if there are no scheduled backups.
func (d *Deployment) EffectiveBackup() *BackupPolicy {
	switch {
	case d.IsBackedUpByDefault():
		return &BackupPolicy{Interval: "24h", Changes: true}
	case d.Backup.OptsOut():
		return nil
	}
	return d.Backup
}

// IsBackedUpByDefault reports whether EffectiveBackup is the default.
func (d *Deployment) IsBackedUpByDefault() bool { return d.Backup == nil && d.BackupStatus.ByDefault }

// The values of UnitStatus.NotBackedUp, beside ReasonNoBackupDestination. They are also the reasons of its verdict.
const (
	// ReasonBackupNotSet: the deployment is older than the default, and says nothing about backups.
	ReasonBackupNotSet = "BackupNotSet"
	// ReasonDestinationNotShared: the default has not begun, because some node was not seen at the destination.
	ReasonDestinationNotShared = "DestinationNotShared"
	// ReasonBackupNeedsGuard: the default leaves the unit out, because reading through its data grid can stall the
	// class. It is also a reason of ConditionBackedUp.
	ReasonBackupNeedsGuard = "BackupNeedsGuard"
)

// GuardServesObjects reports whether a backup would read the unit's objects through a guard. A silent guard counts,
// because a backup then fails, and does not turn to the data grid.
func (u UnitStatus) GuardServesObjects() bool {
	return u.Disk.ServesObjects || u.Disk.Reason == ReasonGuardSilent
}

// notBackedUp returns the find of the cause with a value of UnitStatus.NotBackedUp.
func notBackedUp(reason, why string) func(*UnitStatus) string {
	message := "its objects are not backed up, because " + why + ", or opt out with backup: {enabled: false}"
	return func(u *UnitStatus) string {
		return textIf(u.NotBackedUp == reason && u.Phase == UnitRunning && u.Reason != ReasonAwaitingCopies, message)
	}
}
