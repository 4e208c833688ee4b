package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// isAside reports whether a backup must be ignored when working out which objects the cluster served: it is damaged, or
// it holds objects that a restore replaced.
func (b Backup) isAside() bool { return b.Damaged || b.Replaced }

// lacksMostOf reports whether b has fewer than half the objects of the earlier backup old, counted with or without
// published objects (those that come from a publication, a file of objects that is delivered to sites). The same number
// of published objects is subtracted from both counts, because old may have got those objects from an import before
// they were published.
func (b *Backup) lacksMostOf(old *Backup) bool {
	published := max(b.Published, old.Published)
	return 2*b.Objects < old.Objects || 2*max(0, b.Objects-published) < old.Objects-published
}

// mayLackMostOf is a more sensitive lacksMostOf, for an earlier backup that is known to precede a data loss. It allows
// for publications that have grown since old was created. If old has fewer objects than the publications, it predates
// their delivery, so none of its objects count as published.
func (b *Backup) mayLackMostOf(old *Backup) bool {
	own := old.Objects
	if published := cmp.Or(old.Published, b.Published); own >= published {
		own -= published
	}
	return b.lacksMostOf(old) || 2*max(0, b.Objects-b.Published) < own
}

func (b *Backup) publishedText() string {
	if b.Published == 0 || b.Objects == 0 {
		return ""
	}
	return fmt.Sprintf(", of which up to %d are published", min(b.Published, b.Objects))
}

// pin writes a .pinned marker file for each of pins, so that retention keeps them. It returns the backups that it has
// pinned, oldest first.
func (a *Archive) pin(ctx context.Context, d Destination, pins []Backup) ([]Backup, error) {
	const text = "Retention keeps this backup until you remove this file.\n"
	slices.SortFunc(pins, oldestFirst)
	pins = slices.CompactFunc(pins, func(a, b Backup) bool { return a.ID == b.ID })
	for i, old := range pins {
		if err := a.put(ctx, d, old.folder, old.ID+pinSuffix, int64(len(text)), strings.NewReader(text)); err != nil {
			return pins[:i], err
		}
	}
	return pins, nil
}

// toPin returns the earlier backups that must be pinned because the backup next has far fewer objects. kept lists the
// backups of one folder, oldest first.
//
// A drop is an object count below half of the largest count since the previous drop. If next is a drop, toPin returns
// the backup with that largest count. It also returns the last backup that had more than twice as many objects as next,
// because that backup has the newest values.
func toPin(kept []Backup, next Backup) []Backup {
	largest, last := -1, -1
	for i, b := range kept {
		if largest < 0 || b.Objects >= kept[largest].Objects || b.lacksMostOf(&kept[largest]) {
			largest = i
		}
		if next.lacksMostOf(&b) {
			last = i
		}
	}
	if last < 0 || last < largest {
		return nil
	}
	var pins []Backup
	for _, i := range slices.Compact([]int{largest, last}) {
		if !kept[i].Pinned {
			pins = append(pins, kept[i])
		}
	}
	return pins
}

// noticeTime is how long the leader may take to see that a site has started from an old disk.
const noticeTime = 10 * time.Minute

// lastBefore returns the backups to pin if the site started from an old disk at wentBack, and has had no backup since.
// It may return several, because the newest backup may already contain the old disk's objects. kept lists the backups
// of one folder, oldest first.
func lastBefore(kept []Backup, wentBack time.Time) (pins []Backup) {
	for _, b := range slices.Backward(kept) {
		if b.CreatedAt.After(wentBack) {
			return nil
		}
		if !b.Pinned {
			pins = append(pins, b)
		}
		if wentBack.Sub(b.CreatedAt) > noticeTime {
			break
		}
	}
	return pins
}

// wentBack returns when a cluster last started from an old disk, or a time before all backups.
func (s *Subject) wentBack(cluster string) time.Time {
	var last int64
	for i := range s.Units {
		if s.Units[i].Cluster == cluster {
			last = max(last, s.Units[i].WentBack)
		}
	}
	return time.UnixMilli(last)
}

func pinWarning(b Backup, pinned []Backup) string {
	names := make([]string, len(pinned))
	for i, old := range pinned {
		names[i] = fmt.Sprintf("%s (%s)", old.ID, model.Counted(old.Objects, "object"))
	}
	cause := "is from an old disk"
	if slices.ContainsFunc(pinned, func(old Backup) bool { return b.lacksMostOf(&old) }) {
		cause = "has only " + model.Counted(b.Objects, "object") + b.publishedText()
	}
	return fmt.Sprintf("backup %s%s %s, so %s will be kept until an admin removes the pin", b.ID, ofCluster(b.Cluster), cause, strings.Join(names, " and "))
}

// rejectionsKept limits for how many rejected releases a folder keeps the backup from just before the release,
// regardless of the retention policy. A release here is the rollout of a revision. The most recent ones count, and
// releases with the same content count once.
const rejectionsKept = 3

// beforeRejections returns the backups that retention must keep because a release was rejected, keyed by the release's
// content. For each recently rejected content, that is the backup from before the content was first rolled out. Backups
// from before later rollouts of the same content may already have corrupted objects. found is sorted from old to new.
func beforeRejections(found []Backup, life string) map[string]Backup {
	first := map[string]Backup{}
	for _, b := range slices.Backward(found) {
		switch later, known := first[b.rejected]; {
		case b.rejected == "" || b.Damaged || b.incarnation != life:
		case b.Before == later.Before: // the release was put off, so the later backup has more writes
		case known || len(first) < rejectionsKept:
			first[b.rejected] = b
		}
	}
	return first
}

// prune applies the retention policy. It keeps the configured number of intact backups, counting back from newest, and
// removes the older ones. It considers only backups of the same kind and deployment as newest. Without a policy, it
// removes nothing. It never removes a backup that is being restored, or that beforeRejections or basesOf returns.
func (a *Archive) prune(ctx context.Context, d Destination, s *Subject, newest Backup) error {
	if s.EffectiveBackup() == nil || s.keepsAll {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, stallTimeout)
	defer cancel()
	found, names, err := d.scan(ctx, newest.folder)
	if err != nil {
		return err
	}
	restored, err := a.beingRestored(ctx, newest)
	if err != nil {
		return err
	}
	earlier, _ := slices.BinarySearchFunc(found, newest, oldestFirst)
	_ = a.mark(ctx, d, s, found[:earlier]) // a full disk must be pruned, and the keeper tries again
	keep, clean, bases := s.EffectiveBackup().Kept(), beforeRejections(found, newest.incarnation), basesOf(s, found)
	for _, b := range slices.Backward(found) {
		switch {
		case b.Pinned, b.Rescued, clean[b.rejected].ID == b.ID:
		case b.ID > newest.ID || b.Kind() != newest.Kind() || b.incarnation != newest.incarnation:
		case keep == 0 && (slices.Contains(restored, b.ID) || bases[b.ID]):
		case keep == 0:
			names = append(names, b.fileNames()...)
		case !b.Damaged:
			keep--
		}
	}
	folder := d.in(newest.folder)
	for _, name := range names {
		if err := folder.Remove(ctx, name); err != nil {
			return err
		}
		a.Logger.Info("a file of an old backup of objects was removed", "destination", folder.String(), "name", name)
	}
	return nil
}

// fileNames returns the files to remove for a backup that is not pinned. The export comes first, so that a crash during
// removal cannot leave a listed backup without its marker files.
func (b *Backup) fileNames() []string {
	names := append([]string{b.dataName(), b.receiptName()}, b.marks...)
	if b.marked {
		names = append(names, b.ID+damagedSuffix)
	}
	if name := b.kindName(); name != "" {
		names = append(names, name)
	}
	return names
}

// beingRestored returns the ids of the backups that restores of b's deployment are using.
func (a *Archive) beingRestored(ctx context.Context, b Backup) (ids []string, _ error) {
	_, err := a.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		records, err := storage.ObjectRestores(r, keyOf(b.folder), false)
		for _, record := range records {
			ids = append(ids, record.Backup.ID)
			if record.Merge != nil {
				ids = append(ids, record.Merge.Base)
			}
		}
		return err
	})
	return ids, err
}
