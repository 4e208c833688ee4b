package backup

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
)

// firstKeptDay returns the start of the oldest day that must stay in the change feed (the stored record of the objects
// that changed between backups). The setting keep_changes says how far back a point-in-time restore may go. A restore
// to that earliest time needs the backup before it, and the changes since that backup.
func (s *Subject) firstKeptDay() time.Time {
	return time.Now().Add(-s.EffectiveBackup().ChangesKept() - s.interval()).UTC().Truncate(24 * time.Hour)
}

// basesOf returns the ids of the backups to which a point-in-time restore may need to apply changes: the first
// scheduled backup of each day, and the first backup of each epoch (one unbroken write history of a volume). found is
// sorted from old to new.
func basesOf(s *Subject, found []Backup) map[string]bool {
	bases, day := map[string]bool{}, ""
	for _, b := range found {
		isKept := s.EffectiveBackup().Changes && !b.CreatedAt.Before(s.firstKeptDay())
		own := b.CreatedAt.Format(time.DateOnly)
		isFirst := own != day && !b.Requested || b.has(firstSuffix)
		if isKept && isFirst && !b.Damaged {
			bases[b.ID], day = true, own
		}
	}
	return bases
}

// expireChanges removes the expired days of a deployment's change feed. It does so at every destination, because the
// feed may have been written to a different destination before.
func (a *Archive) expireChanges(ctx context.Context, s *Subject) {
	for _, d := range a.Destinations {
		if err := a.removeBefore(ctx, a.feedAt(d, s.folder()), s, s.firstKeptDay()); err != nil && ctx.Err() == nil {
			a.Logger.Warn("old changes were not removed", "deployment", s.Key, "err", err)
		}
	}
}

// removeBefore removes the days of a feed before from. It first makes sure that backups contain all changes of those
// days.
func (a *Archive) removeBefore(ctx context.Context, f changefeed.Feed, s *Subject, from time.Time) error {
	days, err := f.Days(ctx)
	days = slices.DeleteFunc(days, func(day string) bool { return day >= from.Format(time.DateOnly) })
	if len(days) == 0 || err != nil {
		return err
	}
	if err := a.mergeSilentSites(ctx, s, from); err != nil {
		return err
	}
	for _, day := range days {
		if err := f.RemoveDay(ctx, day); err != nil {
			return err
		}
	}
	return nil
}

// mergeSilentSites creates a merged backup (the last backup plus the collected changes) for each site that has had no
// backup since the given time, such as a dead site.
func (a *Archive) mergeSilentSites(ctx context.Context, s *Subject, since time.Time) error {
	all, err := a.List(ctx, s.Key, "")
	seen := map[string]bool{}
	for _, b := range all {
		if err != nil || b.isAside() || seen[b.folder] || path.Dir(b.folder) != s.folder() {
			continue
		}
		seen[b.folder] = true
		if b.CreatedAt.Before(since.Add(clockSkew)) {
			if _, failed := a.Merge(ctx, &s.Deployment, a.BaseOfMerge(ctx, b, all), time.Time{}); failed != nil && !errors.Is(failed, ErrNoFeed) {
				err = model.Errorf(model.CodeOf(failed), "only they have the last writes%s: %s", ofCluster(b.Cluster), ViewerMessage(failed))
			}
		}
	}
	return err
}
