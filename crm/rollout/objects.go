package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file has the gates that protect a cluster's objects. They make a change wait for a running restore, and for the
// backup before the change.

// RestoreStage says which changes of a cluster must wait for a restore of its objects. It is 0 if no restore runs.
type RestoreStage uint8

const (
	// RestoreBlocksReleases means that changes to a newer revision (releases and catch-ups) wait. A rollback does not
	// wait, but cancels the restore.
	RestoreBlocksReleases RestoreStage = iota + 1
	// RestoreBlocksRollbacks means that a rollback waits too. At this stage the restore switches the data grid to
	// another PersistentVolumeClaim, and a new unit could start on one claim while the old unit serves from the other.
	RestoreBlocksRollbacks
)

// Backup is the state of a cluster's backup before a change.
type Backup struct {
	// Begun means that an attempt is running, or that it has ended and its result is still needed.
	Begun bool
	// BeforeRevision is set if a backup has just been made. It is the number of the revision that the cluster is about
	// to get, and otherwise 0.
	BeforeRevision uint64
	// Slow means that an attempt took so long that its backup is already out of date. That backup serves only as the
	// base for another attempt.
	Slow bool
	// Failures counts the attempts that have failed in a row, and Failure is why the last one did.
	Failures int
	Failure  string
}

// maxBackupFailures is the number of failed backups after which a cluster that does not serve changes without a backup.
// That many attempts take longer than the restart of a data grid, so a mere restart does not cause the backup to be
// skipped.
const maxBackupFailures = 5

var backupHold = Hold{model.CauseBackup, "its objects are being backed up first", UntilFactsChange}

// restoring blocks the changes of a cluster whose objects are being restored.
func restoring(_ *round, c *Cluster, change Change) Hold {
	if c.Restoring == 0 || change == Repair || change == ReturnToGood && c.Restoring != RestoreBlocksRollbacks {
		return Hold{}
	}
	return Hold{model.CauseRestore, "its objects are being restored", UntilFactsChange}
}

// coming returns the revision that a change gives to a cluster.
func (p *Policy) coming(change Change) uint64 {
	if change == Release {
		return p.Revision
	}
	return p.Good
}

// needsBackup reports whether a change waits for a backup.
func (p *Policy) needsBackup(c *Cluster, change Change) bool {
	return p.anyBackup(c, change, func(Backup) bool { return true })
}

// lacksBackup reports whether a backup that a change waits for has yet to succeed.
func (p *Policy) lacksBackup(c *Cluster, change Change) bool {
	return p.anyBackup(c, change, func(b Backup) bool { return b.BeforeRevision != p.coming(change) })
}

// anyBackup reports whether a predicate is true for some backup that a change waits for. In a group of deployments that
// share one rollout, each deployment (member) at the site has its own backup.
func (p *Policy) anyBackup(c *Cluster, change Change, is func(Backup) bool) bool {
	if c.parts == nil {
		return p.backsUp(c, change) && is(c.Backup)
	}
	return slices.ContainsFunc(c.parts, func(member part) bool { return p.backsUpPart(member, change) && is(member.Backup) })
}

// backsUpPart reports whether one member of a group is backed up before a change. A member is backed up even if the
// release leaves it unchanged, because the other members may corrupt its objects.
func (p *Policy) backsUpPart(member part, change Change) bool {
	staysInReturn := change == ReturnToGood && member.hasGood
	return member.of.Policy.BacksUpFirst && member.Has != HasNone && !staysInReturn && p.backsUp(member.Cluster, change)
}

// backsUp reports whether one deployment is backed up before a change. A unit that is down is not backed up, because
// otherwise no fix could reach it. A cluster that has already had the revision is not backed up either, because the
// revision may have corrupted its objects already.
func (p *Policy) backsUp(c *Cluster, change Change) bool {
	isDown := !c.Serves && (c.Down || c.Backup.Failures >= maxBackupFailures)
	isUrgent := p.LiftsWindows && p.coming(change) == p.Revision
	switch {
	case !p.BacksUpFirst, isUrgent, isDown:
		return false
	case change == ReturnToGood: // it gets one attempt, because a rejected revision must not stay
		return c.online() && c.Revision < p.GoodOrigin && c.Backup.Failures == 0
	}
	return c.isUpdatedBy(change) && c.Revision < p.coming(change)
}

func hasFailedBackup(c *Cluster) bool { return c.backupHasFailed }

// backupFailed blocks a cluster whose backup has failed, until another attempt succeeds. This gate comes before
// previousWave, which limits how many clusters change together, so that the blocked cluster does not count against that
// limit.
func backupFailed(r *round, c *Cluster, change Change) Hold {
	if !c.backupHasFailed || !r.needsBackup(c, change) {
		return Hold{}
	}
	return Hold{model.CauseBackupFailed, "its backup before the change failed, and will be repeated: " + c.Backup.Failure, UntilFactsChange}
}

// askForBackups records in a step that the backups before the given change are to be made now. If the backup of one
// member has failed or is slow, the other members' backups are postponed, because they would be out of date by the time
// that member's backup succeeds.
func (p *Policy) askForBackups(c *Cluster, step *Step, change Change) {
	if !p.needsBackup(c, change) {
		return
	}
	step.BackupBeforeRevision = p.coming(change)
	someLag := p.anyBackup(c, change, func(b Backup) bool { return b.Failure != "" || b.Slow && b.BeforeRevision == 0 })
	for i, member := range c.parts {
		c.parts[i].backsUp = p.backsUpPart(member, change) && (!someLag || member.Backup.Failure != "" || member.Backup.Slow)
	}
}
