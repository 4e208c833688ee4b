package objectbackups

import (
	"context"
	"errors"
	"path"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// firstKeptDay returns the start of the oldest day whose changes must stay. A restore to the start of keep_changes needs
// the backup before that time, and the changes since that backup.
func (s *Subject) firstKeptDay() time.Time {
	return time.Now().Add(-s.Backup.ChangesKept() - s.interval()).UTC().Truncate(24 * time.Hour)
}

// basesOf returns the ids of the backups that restores to a time need: the first scheduled one of each day, and the first of
// each epoch. found is sorted from old to new.
func basesOf(s *Subject, found []Backup) map[string]bool {
	bases, day := map[string]bool{}, ""
	for _, b := range found {
		isKept := s.Backup.Changes && !b.CreatedAt.Before(s.firstKeptDay())
		own := b.CreatedAt.Format(time.DateOnly)
		isFirst := own != day && !b.Requested || b.has(firstSuffix)
		if isKept && isFirst && !b.Damaged {
			bases[b.ID], day = true, own
		}
	}
	return bases
}

// prune forgets old epochs, and has the days of the feed removed that have expired.
func (c *collector) prune(ctx context.Context, s *Subject) {
	from := s.firstKeptDay()
	for _, site := range c.sites {
		if !site.busy {
			site.Ended = slices.DeleteFunc(site.Ended, func(e endedEpoch) bool {
				return !e.Unsaved && e.CompleteUntil.Before(from) && e.GapUntil.Before(from)
			})
		}
	}
	c.work.Go(func() { c.deps.Archive.expireChanges(ctx, s) })
}

// expireChanges removes the expired days at each destination, because an earlier feed may be at another one.
func (a *Archive) expireChanges(ctx context.Context, s *Subject) {
	for _, d := range a.Destinations {
		f := a.feedOf(s.folder())
		f.to = d
		if err := f.removeBefore(ctx, s, s.firstKeptDay()); err != nil && ctx.Err() == nil {
			a.Logger.Warn("old changes were not removed", "deployment", s.Key, "err", err)
		}
	}
}

// removeBefore removes the days before a time, once backups have all their changes.
func (f feed) removeBefore(ctx context.Context, s *Subject, from time.Time) error {
	days, err := f.days(ctx)
	days = slices.DeleteFunc(days, func(day string) bool { return day >= from.Format(time.DateOnly) })
	if len(days) == 0 || err != nil {
		return err
	}
	if err := f.mergeSilentSites(ctx, s, from); err != nil {
		return err
	}
	for _, day := range days {
		folder := path.Join(f.folder, day)
		files, err := f.to.walk(ctx, folder)
		for i := 0; err == nil && i < len(files); i++ {
			err = f.to.in(folder).Remove(ctx, files[i].Name)
		}
		if err != nil {
			return err
		}
		_ = f.to.in(f.folder).Remove(ctx, day) // S3 has no folders
	}
	return nil
}

// mergeSilentSites merges the changes of each site that has had no backup since a time, such as a dead one.
func (f feed) mergeSilentSites(ctx context.Context, s *Subject, since time.Time) error {
	all, err := f.List(ctx, s.Key, "")
	seen := map[string]bool{}
	for _, b := range all {
		if err != nil || b.isAside() || seen[b.folder] || path.Dir(b.folder) != s.folder() {
			continue
		}
		seen[b.folder] = true
		if b.CreatedAt.Before(since.Add(clockSkew)) {
			if _, failed := f.Merge(ctx, &s.Deployment, b, time.Time{}); failed != nil && !errors.Is(failed, ErrNoFeed) {
				err = model.Errorf(model.CodeOf(failed), "only they have the last writes%s: %s", ofCluster(b.Cluster), MessageOf(failed))
			}
		}
	}
	return err
}
