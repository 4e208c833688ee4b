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

// isAside reports whether a backup says nothing about the objects that were served.
func (b Backup) isAside() bool { return b.Damaged || b.Replaced }

// lacksMostOf reports whether a backup has under half the objects of an earlier one, with or without the published
// ones. Both lose the same number, because the earlier one may have had those objects from an import.
func (b *Backup) lacksMostOf(old *Backup) bool {
	published := max(b.Published, old.Published)
	return 2*b.Objects < old.Objects || 2*max(0, b.Objects-published) < old.Objects-published
}

// mayLackMostOf is lacksMostOf for an earlier backup that is known to precede a loss. The publications may have grown
// since, and one with fewer objects than they have precedes their delivery.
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

// pin returns the backups that it has pinned, the oldest first.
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

// toPin returns the backups to pin before the next one. kept are in one folder, the oldest first.
//
// A fall is a count under half of the largest one since the previous fall. It pins that largest backup. It also
// pins the last one that had over twice the objects, because that one has the newest values.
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

// lastBefore returns the backups to pin if the next one is the first since the site went back in time. The very last
// one may already have the old objects. kept are in one folder, the oldest first.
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

// rejectionsKept is for how many rejected contents a folder keeps a backup, whatever the policy says.
const rejectionsKept = 3

// beforeRejections returns the backup before the first release of each of the last rejected contents. The backups
// before its later releases may have spoilt objects. found is sorted from old to new.
func beforeRejections(found []Backup, life string) map[string]Backup {
	first := map[string]Backup{}
	for _, b := range slices.Backward(found) {
		switch later, known := first[b.rejected]; {
		case b.rejected == "" || b.Damaged || b.life != life:
		case b.Before == later.Before: // the release was put off, so the later backup has more writes
		case known || len(first) < rejectionsKept:
			first[b.rejected] = b
		}
	}
	return first
}

// prune keeps as many intact backups up to newest as the policy says, and removes the older ones. It counts only those
// of the same kind and deployment. Without a policy, it removes nothing. It spares a backup that is being restored,
// and those of beforeRejections and basesOf.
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
	keep, clean, bases := s.EffectiveBackup().Kept(), beforeRejections(found, newest.life), basesOf(s, found)
	for _, b := range slices.Backward(found) {
		switch {
		case b.Pinned, b.Rescued, clean[b.rejected].ID == b.ID:
		case b.ID > newest.ID || b.Kind() != newest.Kind() || b.life != newest.life:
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

// fileNames returns the files of a backup that is not pinned. The export comes first, so that a crash leaves no backup
// without its marks.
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

// beingRestored returns the ids of the backups that restores of a backup's deployment are using.
func (a *Archive) beingRestored(ctx context.Context, b Backup) (ids []string, _ error) {
	key, _, _ := strings.Cut(b.folder, "/")
	_, err := a.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) error {
		records, err := storage.ObjectRestores(r, key, false)
		for _, record := range records {
			ids = append(ids, record.Backup.ID)
		}
		return err
	})
	return ids, err
}
