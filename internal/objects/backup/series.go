package backup

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// clockSkew is how far the clocks of nodes may differ.
const clockSkew = time.Minute

// series is the scheduling state of one deployment's backups in one cluster.
type series struct {
	cluster string
	// summaries has one element for each destination, in the order of Archive.Destinations.
	summaries []listingSummary
	// firstDeadline is when the cluster's backup becomes overdue at a destination that has no backup of it yet.
	firstDeadline time.Time

	running bool
	// retryAt is the earliest time of the next attempt. It is zero until this leader has made one.
	retryAt time.Time
	// failures counts the failed attempts since the last success, and failure is the last one's cause.
	failures int
	failure  error
	// toDecide is set if the unit's volume was found empty, and a new backup is needed to check whether data was lost.
	// It then equals UnitStatus.EmptiedAt, and is 0 otherwise. triedFor is the value of toDecide for which an attempt
	// last succeeded.
	toDecide, triedFor int64
}

// listingSummary summarizes the backups of one cluster at one destination. The zero value means that the destination
// has not been listed yet.
type listingSummary struct {
	// number is that of the listing; see keeper.listings.
	number uint64
	// newest is the deployment's newest backup at the destination, or empty if there is none. scheduled is the time of
	// the newest scheduled backup.
	newest    model.ObjectBackup
	scheduled time.Time
	// notBefore is the earliest time for the first backup. It is set if an earlier deployment with the same key has
	// left backups.
	notBefore time.Time
	// pinned is the id of the newest pinned backup (one that is protected from removal), or "". It ignores backups that
	// are not newer than the last backup that is marked as holding lost data.
	pinned string
	// volume identifies the volume that newest was taken from (volumeMark.id). isOpen maps the id of each backup that
	// is marked as a data loss to whether the loss is still open.
	volume string
	isOpen map[string]bool
	// found lists the backups. It is cleared once keeper.updateSummary has compared it with the previous summary.
	found []Backup
}

// summarizeListing summarizes backups that are sorted from old to new.
func summarizeListing(s *Subject, number uint64, found []Backup) listingSummary {
	sum := listingSummary{number: number, found: found}
	for _, b := range found {
		if b.Loss != nil {
			if sum.isOpen == nil {
				sum.isOpen = map[string]bool{}
			}
			sum.isOpen[b.ID], sum.pinned = b.IsOpenLoss(), "" // the loss explains why the earlier objects have vanished
		} else if b.Pinned {
			sum.pinned = b.ID
		}
		switch {
		case b.incarnation != incarnationOf(&s.Deployment):
			// The backup is from an earlier deployment with the same key, which may have been recreated for a restore.
			// Delay the first new backup, so that "latest" does not refer to an empty backup before the restore.
			sum.notBefore = s.CreatedAt.Add(model.MinBackupInterval)
		case b.ahead:
			// Ignore a backup that is dated in the future. Otherwise no backup would be due until that date.
		case b.Replaced:
			// Ignore a backup of objects that a restore replaced, because those objects are no longer served.
		case b.Merged:
			// Ignore a merged backup, which was built from an earlier backup and the changes since, because it does not
			// show that full backups work.
		case b.Damaged:
			sum.scheduled = time.Time{} // a new one is due, unless a later one is there
		case b.Requested:
			sum.newest, sum.volume = b.ObjectBackup, b.volume().id
		default:
			sum.newest, sum.scheduled = b.ObjectBackup, b.CreatedAt
			sum.volume = b.volume().id
		}
	}
	return sum
}

func (s *Subject) interval() time.Duration { return s.EffectiveBackup().Interval.Value() }

// grace is how late a backup may be before it is overdue.
func (s *Subject) grace() time.Duration { return s.interval() / 2 }

func (f listingSummary) due(s *Subject, cluster string) bool {
	// A backup is also due after a restore. If the restore is dated in the future, wait for that time, because no
	// backup could sort after it before then.
	restore := s.restored[cluster]
	return f.lacksPeriod(s, cluster) || IsSupersededByRestore(restore, f.newest.ID) && !time.Now().Before(restore.At)
}

// lacksPeriod reports whether the destination has no scheduled backup from the cluster's current backup period. Each
// cluster's periods start at a different offset, which spreads the backups over time. The offset depends neither on the
// leader nor on past outages.
func (f listingSummary) lacksPeriod(s *Subject, cluster string) bool {
	hash := sha256.Sum256([]byte(s.Key + "/" + cluster))
	period := func(t time.Time) int64 {
		return (t.Unix() + int64(binary.BigEndian.Uint32(hash[:]))) / int64(s.interval()/time.Second)
	}
	return period(f.scheduled) < period(time.Now()) && !time.Now().Before(f.notBefore)
}

func (one *series) due(s *Subject) bool {
	return slices.ContainsFunc(one.summaries, func(f listingSummary) bool { return f.due(s, one.cluster) })
}

// deadline returns the earliest time at which the cluster's backup is overdue at any destination.
func (one *series) deadline(s *Subject) (first time.Time) {
	for _, f := range one.summaries {
		at := one.firstDeadline
		if f.newest.ID != "" {
			at = f.newest.CreatedAt.Add(s.interval() + s.grace())
		} else if delayed := f.notBefore.Add(s.grace()); delayed.After(at) {
			at = delayed
		}
		first = earlier(first, at)
	}
	return first.UTC().Truncate(time.Second)
}

// earlier returns the earlier of two times; a may be zero, which means none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || b.Before(a) {
		return b
	}
	return a
}

func (one *series) isRunning() bool { return one.running }

func (one *series) needsDecision() bool { return one.toDecide != 0 && one.toDecide != one.triedFor }

// newest returns the newest backup at any destination. It is empty if there is none.
func (one *series) newest() model.ObjectBackup {
	return slices.MaxFunc(one.summaries, func(a, b listingSummary) int { return strings.Compare(a.newest.ID, b.newest.ID) }).newest
}
