package model

import (
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// BackupPolicy asks the control plane to back up the objects of a deployment.
type BackupPolicy struct {
	// Enabled is false to have no backups, not even those of the default. It must stay first, because a node finds it
	// in an encoded document by that place.
	Enabled *bool `json:"enabled,omitempty"`
	// Interval is the time between two backups. It is required, unless they are not enabled.
	Interval Duration `json:"interval,omitempty"`
	// Keep is how many backups of each kind are kept: scheduled ones, requested ones, and those before a change.
	Keep *uint32 `json:"keep,omitempty"`
	// BeforeChange backs up each cluster just before a release or a catch-up changes it.
	BeforeChange bool `json:"before_change,omitempty"`
	// Changes collects the changed objects of each site every minute. KeepChanges is for how long they are kept.
	Changes     bool      `json:"changes,omitempty"`
	KeepChanges *Duration `json:"keep_changes,omitempty"`
}

// Limits and defaults of a BackupPolicy.
const (
	MinBackupInterval  = time.Hour
	MaxBackupsKept     = 60
	defaultKept        = 7
	defaultChangesKept = 7 * 24 * time.Hour
)

// Kept returns Keep or its default. p may be nil.
func (p *BackupPolicy) Kept() int {
	if p == nil || p.Keep == nil {
		return defaultKept
	}
	return int(*p.Keep)
}

// ChangesKept returns KeepChanges or its default.
func (p *BackupPolicy) ChangesKept() time.Duration { return p.KeepChanges.Or(defaultChangesKept) }

// Collects reports whether the changes are collected. p may be nil.
func (p *BackupPolicy) Collects() bool { return p != nil && p.Changes && !p.OptsOut() }

// OptsOut reports whether the policy says that there shall be no backups. p may be nil.
func (p *BackupPolicy) OptsOut() bool { return p != nil && p.Enabled != nil && !*p.Enabled }

func (c *checker) backup(p *BackupPolicy) {
	if p == nil {
		return
	}
	c.enter("backup")
	defer c.leave()
	if p.Interval == "" {
		if !p.OptsOut() {
			c.reportAt("interval", "%s, such as 24h", requiredText)
		}
	} else if _, err := p.Interval.parse(); err != nil {
		c.reportAt("interval", "must be a number of hours, such as 24h or 168h, got %s", decode.Quote(string(p.Interval)))
	} else if length, ok := c.duration("interval", &p.Interval); ok && length < MinBackupInterval {
		c.reportAt("interval", "must be at least 1h, got %s", p.Interval)
	}
	if p.Kept() < 1 || p.Kept() > MaxBackupsKept {
		c.reportAt("keep", "must be from 1 to %d, got %d", MaxBackupsKept, p.Kept())
	}
	if length, ok := c.duration("keep_changes", p.KeepChanges); ok && length < MinBackupInterval {
		c.reportAt("keep_changes", "must be at least 1h, got %s", *p.KeepChanges)
	}
}

// LatestBackup stands for the id of the newest ObjectBackup.
const LatestBackup = "latest"

// ReplacedBackup stands for the id of the newest ObjectBackup with Replaced.
const ReplacedBackup = "replaced"

// BackupTime returns the time in a name such as 2027-01-02T14:05:00Z, which stands for the objects as they were then.
// It returns the zero time for any other name.
func BackupTime(name string) time.Time {
	at, _ := time.Parse(time.RFC3339, name)
	return at
}

// IsBackupName reports whether a text stands for another backup in each cluster, and so is no id.
func IsBackupName(text string) bool {
	return text == LatestBackup || text == ReplacedBackup || text == LostBackup || BackupBefore(text) != 0 || !BackupTime(text).IsZero()
}

// BackupBefore returns the revision in a name such as before-7, which stands for the id of the newest ObjectBackup
// with that Before. It returns 0 for any other name.
func BackupBefore(name string) uint64 {
	number, is := strings.CutPrefix(name, "before-")
	if revision, err := strconv.ParseUint(number, 10, 64); is && err == nil {
		return revision
	}
	return 0
}

// HeaderBackup comes with the export of a backup, and has that backup's id.
const HeaderBackup = "X-Oprc-Backup"

// ObjectBackup is a backup of a deployment's objects that is whole, and was read back.
type ObjectBackup struct {
	// ID begins with the time, so ids sort from old to new.
	ID string `json:"id"`
	// CreatedAt is when the export began.
	CreatedAt time.Time `json:"created_at"`
	// Project had the deployment at that time.
	Project string `json:"project"`
	// Cluster is empty if the deployment's clusters share their objects.
	Cluster string `json:"cluster,omitempty"`
	Objects int    `json:"objects"`
	// Published counts the objects of the publications that the cluster was to have at that time.
	Published int `json:"published,omitempty"`
	// Size is that of the compressed file, in bytes.
	Size int64 `json:"size"`
	// Requested: a user, a rollout or a restore asked for it. Otherwise it was scheduled.
	Requested bool `json:"requested,omitempty"`
	// Before is the revision that was about to change the cluster, see BackupPolicy.BeforeChange.
	Before uint64 `json:"before,omitempty"`
	// Left: the deployment was about to leave the cluster. If it returns with a newer revision, that becomes Before.
	Left bool `json:"left,omitempty"`
	// Replaced: it has the objects that a restore replaced. Retention never removes it, and it is never the latest.
	Replaced bool `json:"replaced,omitempty"`
	// Rescued: the leader made it because the volume had been full, see FullEarlier. Retention never removes it.
	Rescued bool `json:"rescued,omitempty"`
	// Merged: a node has made it of an earlier backup and the changes since then. CreatedAt is the time of the last one.
	Merged bool `json:"merged,omitempty"`
	// ChangesUntil is how far the collected changes reach. Only the newest backup of a cluster has it, in a list.
	ChangesUntil time.Time `json:"changes_until,omitzero"`
	// Pinned: a later backup had less than half of its objects, so retention never removes it.
	Pinned bool `json:"pinned,omitempty"`
	// Loss is set if the site's next volume lacked some of its objects.
	Loss *Loss `json:"loss,omitempty"`
	// Damaged: each of its copies has an empty file, or was found to differ from its checksum.
	Damaged bool `json:"damaged,omitempty"`
	// Files locates its copy at each destination. Only operators get it.
	Files []string `json:"files,omitempty"`
}

// Kind says why the backup was made. Each kind rotates by itself.
func (b *ObjectBackup) Kind() string {
	switch {
	case b.Replaced:
		return "replaced"
	case b.Rescued:
		return "rescued"
	case b.Merged:
		return "merged"
	case b.Before != 0:
		return "before"
	case b.Left:
		return "left"
	case b.Requested:
		return "requested"
	}
	return "scheduled"
}

// BackupProgress is a line of the answer to a request for an ObjectBackup. The last line has Backup or Error.
type BackupProgress struct {
	// Objects counts those that are exported so far.
	Objects int64         `json:"objects"`
	Backup  *ObjectBackup `json:"backup,omitempty"`
	Warning string        `json:"warning,omitempty"`
	Error   string        `json:"error,omitempty"`
}

// BackupStatus sums up the newest ObjectBackup of each cluster that has its own objects.
type BackupStatus struct {
	// At is the time of the oldest of those backups, or zero if there is none. Objects and Size are their sums.
	At      time.Time `json:"at,omitzero"`
	Objects int       `json:"objects"`
	Size    int64     `json:"size"`
	// Clusters counts the clusters that need a backup of their own, or is 1. Missing counts those that have none.
	Clusters int `json:"clusters"`
	Missing  int `json:"missing,omitempty"`
	// OverdueAt is when the first cluster is overdue, unless it gets another backup.
	OverdueAt time.Time `json:"overdue_at,omitzero"`
	// ByDefault means that the deployment has no BackupPolicy, and that the leader has begun the default backups.
	// Unguarded counts the units that those leave out, because they have no guard, or none yet.
	ByDefault bool `json:"by_default,omitempty"`
	Unguarded int  `json:"unguarded,omitempty"`
}

// ConditionBackedUp reports whether the backups of a deployment's objects are on time. Only a deployment with an
// EffectiveBackup has it.
const ConditionBackedUp = "BackedUp"

// Reasons of ConditionBackedUp, and of the events about backups of objects.
const (
	ReasonObjectsBackedUp = "ObjectsBackedUp"
	ReasonAwaitingBackup  = "AwaitingBackup"
	// ReasonObjectBackupFailed: the last attempt failed, and will be repeated.
	ReasonObjectBackupFailed  = "ObjectBackupFailed"
	ReasonObjectBackupOverdue = "ObjectBackupOverdue"
	ReasonNoBackupDestination = "NoBackupDestination"
	// ReasonObjectBackupPinned: the backups are on time, but one has lost most objects, see ObjectBackup.Pinned.
	ReasonObjectBackupPinned = "ObjectBackupPinned"
	// These are only reasons of events: a copy differs from its checksum, or the last backup is gone.
	ReasonObjectBackupDamaged  = "ObjectBackupDamaged"
	ReasonObjectBackupVanished = "ObjectBackupVanished"
	// ReasonFilesUnreadable: a guard could not read the files of a small volume, so a backup asked the data grid.
	ReasonFilesUnreadable = "FilesUnreadable"
	// ReasonVolumeHistoryEnded: a site's volume is new or has gone back in time, and that has left a Loss.
	ReasonVolumeHistoryEnded = "VolumeHistoryEnded"
	// ReasonChangesIncomplete: the daily comparison has found that the changes of a site lack a file or a write.
	ReasonChangesIncomplete = "ChangesIncomplete"
	// ReasonChangesStopped: the destination refuses to replace sites.json, so no site is read.
	ReasonChangesStopped = "ChangesStopped"
	// ReasonVolumeOfAnotherSite: a new site has the volume of another one, or a copy, so the changes have its objects twice.
	ReasonVolumeOfAnotherSite = "VolumeOfAnotherSite"
	// ReasonObjectsLeftOut: a backup lacks objects that no further attempt could read.
	ReasonObjectsLeftOut = "ObjectsLeftOut"
)

// BackedUp returns the deployment's ConditionBackedUp, or an empty condition.
func (d *Deployment) BackedUp() Condition { return d.condition(ConditionBackedUp) }

// BackupNeedsAttention reports whether a reason of ConditionBackedUp asks for a person.
func BackupNeedsAttention(reason string) bool {
	return slices.Contains([]string{ReasonObjectBackupOverdue, ReasonNoBackupDestination}, reason)
}

// LastBackupBefore returns the id of the last intact backup before a time, if a later one has become the latest. Otherwise
// it returns LatestBackup. The backups are those of one cluster, the newest first.
func LastBackupBefore(backups []ObjectBackup, at time.Time) string {
	hasLater := false
	for _, b := range backups {
		switch {
		case b.Replaced, b.Damaged:
		case !b.CreatedAt.Before(at.Truncate(time.Second)): // a backup has no finer time
			hasLater = true
		case hasLater:
			return b.ID
		}
	}
	return LatestBackup
}
