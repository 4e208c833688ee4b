package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// A keeper (the goroutine that schedules one deployment's backups) lists all folders of its deployment only when it
// starts, once an hour, and after a revision is rejected. Work for one cluster lists only that cluster's folder, so
// that its cost does not grow with the fleet.

const (
	// listEvery is the time between two listings of all backups of a deployment. It bounds how long it takes to notice
	// that someone has removed files.
	listEvery = time.Hour
	// relistAfter is the pause after a listing has failed.
	relistAfter = time.Minute
)

// listing is one listing of a deployment's backups at the destinations, with its results.
type listing struct {
	// number is from keeper.listings.
	number uint64
	// only has the clusters that were listed, or is nil for all.
	only []string
	// found holds the listed backups, first by the index of the destination and then by folder. A destination that
	// failed has no entry.
	found   map[int]map[string][]Backup
	marking marking
	err     error
}

func (l *listing) covers(cluster string) bool {
	return l.only == nil || slices.Contains(l.only, cluster)
}

// isListingDue reports whether the time for a listing has come.
func (k *keeper) isListingDue() bool {
	k.mu.Lock()
	defer k.mu.Unlock()
	return !time.Now().Before(earlier(k.touchedAt, k.listAt))
}

// nextListing returns the listing to begin now, if there is one.
func (k *keeper) nextListing() (_ listing, exists bool) {
	s := k.subject.Load()
	isWhole, returned := !time.Now().Before(k.listAt) || k.marking.lacksRejections(s), k.marking.returned(s)
	if !isWhole && len(returned) == 0 && !k.isListingDue() {
		return listing{}, false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	only := slices.Sorted(maps.Keys(k.touched))
	k.touched, k.touchedAt = map[string]bool{}, time.Time{}
	if isWhole {
		k.listAt = time.Now().Add(wait.Jitter(listEvery, 0.1))
		return listing{marking: marking{rejected: s.rejected}}, true
	}
	l := listing{only: append(only, returned...), marking: marking{rejected: k.marking.rejected}}
	for _, b := range k.marking.away {
		if !l.covers(b.Cluster) {
			l.marking.away = append(l.marking.away, b)
		}
	}
	return l, true
}

// list carries out the listing l, and returns it with the results. It also writes the marker files that the listed
// backups still lack (see Archive.mark).
func (k *keeper) list(ctx context.Context, l listing) listing {
	s, archive := k.subject.Load(), k.deps.Archive
	l.number, l.found = k.listings.Add(1), map[int]map[string][]Backup{}
	for i, d := range archive.Destinations {
		byFolder, err := l.read(ctx, d, s)
		if err != nil {
			archive.Logger.Warn("cannot list the backups of objects", "destination", d.in(s.folder()).String(), "err", err)
			l.err = d.failure(err)
			continue
		}
		l.found[i] = byFolder
		for folder, own := range byFolder {
			if err := errors.Join(archive.adoptLosses(ctx, s.Key, own), archive.mark(ctx, d, s, own)); err != nil {
				archive.Logger.Warn("cannot mark a backup of objects, will retry", "destination", d.in(folder).String(), "err", err)
				l.err = d.failure(err)
				break
			}
			if last := own[len(own)-1]; last.awaitsReturn() {
				l.marking.away = append(l.marking.away, last)
			}
		}
	}
	return l
}

// read returns the backups that a listing covers at one destination, by folder.
func (l *listing) read(ctx context.Context, d Destination, s *Subject) (map[string][]Backup, error) {
	folders := map[string]bool{}
	for _, cluster := range l.only {
		folders[s.folderOf(cluster)] = true
	}
	if l.only == nil {
		folders[s.folder()] = true
	}
	byFolder := map[string][]Backup{}
	for folder := range folders {
		found, _, err := d.scan(ctx, folder)
		if err != nil {
			return nil, err
		}
		for _, b := range found {
			byFolder[b.folder] = append(byFolder[b.folder], b)
		}
	}
	return byFolder, nil
}

func (k *keeper) learn(ctx context.Context, l listing) {
	s := k.subject.Load()
	k.listed, k.marking, k.quietUntil = true, l.marking, time.Time{}
	if l.only == nil || l.err != nil {
		k.unlisted = l.err
	}
	if l.err != nil {
		k.listAt = time.Now().Add(relistAfter)
	}
	for i, byFolder := range l.found {
		if l.only == nil {
			k.compareWithRecord(ctx, i, byFolder)
		}
		for _, one := range k.series {
			if l.covers(one.cluster) {
				k.updateSummary(ctx, one, i, summarizeListing(s, l.number, byFolder[s.folderOf(one.cluster)]))
			}
		}
	}
}
