package rollout

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// This file has the gates for the objects of a cluster: a restore that runs, and the backup before a change.

// Restoring says which changes of a cluster wait for a restore of its objects.
type Restoring uint8

const (
	// HoldsReleases means releases and catch-ups. A return cancels the restore.
	HoldsReleases Restoring = iota + 1
	// HoldsReturns means returns too. During the switch, a new unit could start on one claim while the old unit
	// serves from the other.
	HoldsReturns
)

// Backup is the state of a cluster's backup before a change.
type Backup struct {
	// Begun means that an attempt runs, or has ended and is still wanted.
	Begun bool
	// Before is the revision for which the backup was just made, or 0.
	Before uint64
	// Slow means that an attempt took so long that it serves only as the base of another one.
	Slow bool
	// Failures counts the attempts that have failed in a row, and Failure is why the last one did.
	Failures int
	Failure  string
}

// hopelessBackups is how many attempts take longer than the restart of a data grid.
const hopelessBackups = 5

var backupHold = Hold{model.CauseBackup, "its objects are being backed up first", UntilFactsChange}

// restoring holds the changes of a cluster whose objects are being restored.
func restoring(_ *round, c *Cluster, change Change) Hold {
	if c.Restoring == 0 || change == Repair || change == Return && c.Restoring != HoldsReturns {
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
	return p.anyBackup(c, change, func(b Backup) bool { return b.Before != p.coming(change) })
}

// anyBackup reports whether a condition holds for some backup that a change waits for. At the site of a group, each
// member has its own.
func (p *Policy) anyBackup(c *Cluster, change Change, is func(Backup) bool) bool {
	if c.parts == nil {
		return p.backsUp(c, change) && is(c.Backup)
	}
	return slices.ContainsFunc(c.parts, func(member part) bool { return p.backsUpPart(member, change) && is(member.Backup) })
}

// backsUpPart is backsUp for a member. It is backed up even if a release leaves it unchanged, because the other members
// may spoil its objects.
func (p *Policy) backsUpPart(member part, change Change) bool {
	staysInReturn := change == Return && member.hasGood
	return member.of.Policy.BacksUpFirst && member.Has != HasNone && !staysInReturn && p.backsUp(member.Cluster, change)
}

// backsUp reports whether one deployment is backed up before a change. A unit that is down is not, or no fix could reach
// it. Nor is a cluster that has had the revision, because that may have spoilt its objects already.
func (p *Policy) backsUp(c *Cluster, change Change) bool {
	isDown := !c.Serves && (c.Down || c.Backup.Failures >= hopelessBackups)
	isUrgent := p.LiftsWindows && p.coming(change) == p.Revision
	switch {
	case !p.BacksUpFirst, isUrgent, isDown:
		return false
	case change == Return: // it gets one attempt, because a rejected revision must not stay
		return c.online() && c.Revision < p.GoodOrigin && c.Backup.Failures == 0
	}
	return c.isUpdatedBy(change) && c.Revision < p.coming(change)
}

func isUnsaved(c *Cluster) bool { return c.unsaved }

// backupFailed holds a cluster until another attempt succeeds. It comes before the waves, so that the cluster takes
// no place in one.
func backupFailed(r *round, c *Cluster, change Change) Hold {
	if !c.unsaved || !r.needsBackup(c, change) {
		return Hold{}
	}
	return Hold{model.CauseBackupFailed, "its backup before the change failed, and will be repeated: " + c.Backup.Failure, UntilFactsChange}
}

// askForBackups notes in a step that its change wants its backups now. If that of one member has failed or is slow, the
// others wait for it, because they would be old by then.
func (p *Policy) askForBackups(c *Cluster, step *Step, change Change) {
	if !p.needsBackup(c, change) {
		return
	}
	step.BacksUp = p.coming(change)
	someLag := p.anyBackup(c, change, func(b Backup) bool { return b.Failure != "" || b.Slow && b.Before == 0 })
	for i, member := range c.parts {
		c.parts[i].backsUp = p.backsUpPart(member, change) && (!someLag || member.Backup.Failure != "" || member.Backup.Slow)
	}
}
