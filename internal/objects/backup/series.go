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

// series is what a keeper knows of the backups of one cluster.
type series struct {
	cluster string
	// shelves has an element for each destination.
	shelves []shelf
	// firstDeadline is when the series is overdue while a destination has no backup of it.
	firstDeadline time.Time

	running bool
	// retryAt is the earliest time of the next attempt. It is zero until this leader has made one.
	retryAt time.Time
	// failures counts the failed attempts since the last success, and failure is the last one's cause.
	failures int
	failure  error
	// toDecide is the unit's EmptiedAt if only a new backup can decide that, or 0. triedFor is its value at the last success.
	toDecide, triedFor int64
}

// shelf sums up the backups of a series at one destination. The zero value has not been listed.
type shelf struct {
	// listed is when the listing began.
	listed time.Time
	// newest is empty if the deployment has no backup there. scheduled is the time of its newest scheduled one.
	newest    model.ObjectBackup
	scheduled time.Time
	// notBefore delays the first backup.
	notBefore time.Time
	// pinned is the id of the newest pinned backup after the last loss, or "".
	pinned string
	// volume is volumeMark.id of newest. isOpen says that of each loss, by its id.
	volume string
	isOpen map[string]bool
	// found is the listing. It is dropped when the keeper has compared it with the previous shelf.
	found []Backup
}

// shelfOf sums up backups that are sorted from old to new.
func shelfOf(s *Subject, listed time.Time, found []Backup) shelf {
	sum := shelf{listed: listed, found: found}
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
		case b.life != lifeOf(&s.Deployment):
			// The deployment was applied again, perhaps for a restore. Until then, "latest" should not be empty.
			sum.notBefore = s.CreatedAt.Add(model.MinBackupInterval)
		case b.ahead:
			// No backup would be due until that time has come.
		case b.Replaced:
			// Its objects are no longer served.
		case b.Merged:
			// It says nothing about whole backups.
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

func (f shelf) due(s *Subject, cluster string) bool {
	// If the switch is dated in the future, no backup could follow it yet.
	restore := s.restored[cluster]
	return f.lacksPeriod(s, cluster) || Supersedes(restore, f.newest.ID) && !time.Now().Before(restore.At)
}

// lacksPeriod reports whether the shelf lacks a scheduled backup from the cluster's current period. The periods of each
// cluster begin at another time, which spreads the backups. They depend on neither the leader nor past outages.
func (f shelf) lacksPeriod(s *Subject, cluster string) bool {
	hash := sha256.Sum256([]byte(s.Key + "/" + cluster))
	period := func(t time.Time) int64 {
		return (t.Unix() + int64(binary.BigEndian.Uint32(hash[:]))) / int64(s.interval()/time.Second)
	}
	return period(f.scheduled) < period(time.Now()) && !time.Now().Before(f.notBefore)
}

func (one *series) due(s *Subject) bool {
	return slices.ContainsFunc(one.shelves, func(f shelf) bool { return f.due(s, one.cluster) })
}

// deadline returns when the series is overdue at its worst destination.
func (one *series) deadline(s *Subject) (first time.Time) {
	for _, f := range one.shelves {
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
	return slices.MaxFunc(one.shelves, func(a, b shelf) int { return strings.Compare(a.newest.ID, b.newest.ID) }).newest
}
