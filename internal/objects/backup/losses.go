package backup

import (
	"cmp"
	"context"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file detects and closes data losses. When a volume's write history ends (the volume is replaced or rolled back),
// this file decides once whether data was lost. If so, the last backup of the old history is pinned and marked as a
// "loss". All other code only lists these losses.
//
// The invariant is that, for each backup, one of three things holds: the next backup has all its own (not published)
// entries, the backup is marked as a loss, or a user asked to discard its data. A loss closes automatically only when a
// later backup has its entries, so the same invariant protects those entries again. ../DESIGN.md has the reasons.

// ending describes the end of a volume's write history, and what followed it.
type ending struct {
	// last is the backup with the last known objects of the old history; it is complete up to the time until. next is
	// the first backup of the new history.
	last, next Backup
	until      time.Time
	// began is a time-ordered id from before the history ended: the id of last or, if changes were collected from the
	// volume, the id of the history itself (its epoch).
	began string
	// all lists the cluster's backups, of all projects. restore describes the last restore that switched the cluster to
	// restored objects.
	all     []Backup
	restore model.RestoreSwitch
}

// isWanted reports whether a user ended the history on purpose, for example by a restore or by deleting the deployment.
// Such an end is not a data loss.
func (e *ending) isWanted() bool {
	lastVolume, nextVolume := e.last.volume(), e.next.volume()
	// A restore explains the end of the history only if the next backup comes from the volume that the restore filled.
	// That volume may itself have been lost before its first backup.
	servesRestored := e.restore.VolumeID == "" || nextVolume.id == hashOfVolume(e.restore.VolumeID)
	switch {
	case IsSupersededByRestore(e.restore, e.began) && !e.restore.OfLoss && servesRestored:
		return true
	case e.next.ID == "":
		return false
	case e.last.incarnation != e.next.incarnation:
		return true // the deployment was deleted
	case lastVolume.place != nextVolume.place && lastVolume.place != "" && nextVolume.place != "":
		return true // --lose-objects
	}
	// If another project has used the volume in between, that project records any loss in its own backups.
	return slices.ContainsFunc(e.all, func(b Backup) bool { return b.Owner != e.last.Owner && b.ID > e.last.ID && b.ID < e.next.ID })
}

// decide marks e.last as a data loss if it has entries that the new history lacks, unless a user ended the old history
// on purpose. later yields the objects of the new history's backup.
func (a *Archive) decide(ctx context.Context, s *Subject, e *ending, later objectSource) error {
	if e.last.Loss != nil || e.isWanted() {
		return nil
	}
	lacking, err := a.lacking(ctx, s, e.last, later)
	for _, b := range e.all {
		if len(lacking) == 0 || err != nil || b.ID <= e.last.ID || b.folder != e.last.folder || b.Damaged {
			continue
		}
		// Ignore entries that a newer backup accounts for, in two cases. A restore backs up the objects of a
		// volume before it replaces them, and that backup had its own check for lost data. And a backup may itself be an
		// open loss, and two losses should not contain the same entry.
		if b.Replaced && b.volume() == e.last.volume() {
			err = a.objectsOf(ctx, b)(lacking.dropKeys)
		} else if b.IsOpenLoss() {
			err = a.objectsOf(ctx, b)(lacking.dropEqual)
		}
	}
	switch {
	case ctx.Err() != nil:
		return context.Cause(ctx)
	case err != nil: // a needless loss costs a command, and a missed one costs the objects
		a.Logger.Warn("cannot compare two backups, so the earlier one counts as a loss", "deployment", s.Key, "id", e.last.ID, "err", err)
	case len(lacking) == 0:
		return nil
	}
	return a.openLoss(ctx, s.Key, e, "")
}

// openLoss marks and pins e.last as a data loss, and records a warning event. remark is extra text for the event's
// message, or "".
func (a *Archive) openLoss(ctx context.Context, key string, e *ending, remark string) error {
	b := e.last
	if err := a.keep(ctx, b, gapMark(e.until, cmp.Or(e.next.CreatedAt, e.until)), lostSuffix, pinSuffix); err != nil {
		return err
	}
	cause := "the volume in " + b.Cluster + " is new, or has gone back in time"
	if b.Replaced {
		cause = "a restore in " + b.Cluster + " has set aside a claim with newer writes"
	}
	text := fmt.Sprintf("%s. Backup %s has its objects until %s, and is pinned%s; to bring them back, run %s",
		cause, b.ID, e.until.UTC().Format(time.RFC3339), remark, model.MendCommand(key, b.Cluster))
	a.recordEvent(ctx, key, b.Cluster, model.EventWarning, model.ReasonVolumeHistoryEnded, text)
	return nil
}

func gapMark(from, to time.Time) string { return fmt.Sprintf(gapSuffix, from.Unix(), to.Unix()) }

// decideFormer checks for data loss if the new backup next and its predecessor come from different volumes. If the
// leader has been collecting the old volume's changed objects between backups, decideFormer leaves the check to that
// change collector, which also knows the writes after the last backup.
func (a *Archive) decideFormer(ctx context.Context, s *Subject, next Backup, all []Backup, later objectSource) error {
	if s.EffectiveBackup() == nil || next.volume().id == "" {
		return nil
	}
	last, hasEnded := formerVolume(all, &next, s.unitIn(next.Cluster))
	if !hasEnded {
		return nil
	}
	if isKnown, err := a.isCollected(ctx, s, last); isKnown || err != nil {
		return err
	}
	restore, err := a.lastRestore(ctx, s.Key, next.Cluster)
	if err == nil {
		err = a.decide(ctx, s, &ending{last: last, next: next, until: last.CreatedAt, began: last.ID, all: all, restore: restore.LastSwitch()}, later)
	}
	return err
}

// decideReplaced checks for data loss after a restore. It compares replaced, the backup of the objects that the restore
// set aside, with the backup whose id is heir. It does nothing if no such backup exists.
func (a *Archive) decideReplaced(ctx context.Context, s *Subject, replaced Backup, heir string) error {
	if heir == "" {
		return nil
	}
	all, err := a.List(ctx, s.Key, replaced.Cluster)
	at := slices.IndexFunc(all, func(b Backup) bool { return b.ID == heir })
	if at < 0 {
		return err
	}
	return a.decide(ctx, s, &ending{last: replaced, until: replaced.CreatedAt}, a.objectsOf(ctx, all[at]))
}

// formerVolume returns the last backup before next, and reports whether that backup comes from a different volume. all
// is in the order of List.
func formerVolume(all []Backup, next *Backup, unit model.UnitStatus) (last Backup, hasEnded bool) {
	earlier := slices.DeleteFunc(slices.Clone(all), func(b Backup) bool { return b.folder != next.folder || b.isAside() || b.ID > next.ID })
	if at := slices.IndexFunc(earlier, func(b Backup) bool { return b.volume().id != "" }); at >= 0 {
		return earlier[0], earlier[at].volume().id != next.volume().id
	}
	// No earlier backup has a .volume marker file, because release 0.13 wrote none. So only the unit's status can show
	// that the volume was replaced.
	emptied := time.UnixMilli(unit.EmptiedAt)
	if unit.VolumeID != "" && hashOfVolume(unit.VolumeID) != next.volume().id {
		emptied = time.Now()
	}
	if at := slices.IndexFunc(earlier, func(b Backup) bool { return b.CreatedAt.Before(emptied) }); at >= 0 {
		return earlier[at], true
	}
	return last, false
}

// isCollected reports whether the change collector tracks the epoch (the unbroken write history of a volume) that
// backup b belongs to. If so, the collector checks for data loss when that epoch has ended.
func (a *Archive) isCollected(ctx context.Context, s *Subject, b Backup) (bool, error) {
	if !s.EffectiveBackup().Changes {
		return false, nil
	}
	position, _ := a.positionOf(ctx, b) // the collector could not read it either
	index, _ := a.feedOf(s.folder()).ReadIndex(ctx)
	record := index.Sites[b.Cluster]
	isOpen := slices.ContainsFunc(record.EndedEpochs, func(e changefeed.EndedEpoch) bool { return e.Epoch == position.Epoch && e.NeedsLossCheck })
	return position.Epoch != "" && (isOpen || record.Epoch == position.Epoch), context.Cause(ctx)
}

// closeRecoveredLosses closes each open data loss whose entries are all in the new backup b. The parameter its iterates
// over the objects of b. After a failure, the loss stays open.
func (a *Archive) closeRecoveredLosses(ctx context.Context, s *Subject, b Backup, its objectSource) {
	all, _ := a.List(ctx, s.Key, b.Cluster)
	all = slices.DeleteFunc(all, func(other Backup) bool { return other.folder != b.folder })
	// If b's volume was replaced while b was being stored, nothing will check b itself for lost data. So b must not
	// close any loss.
	if slices.ContainsFunc(all, func(next Backup) bool { return next.ID > b.ID && !next.isAside() && next.volume() != b.volume() }) {
		return
	}
	for _, loss := range all {
		if !loss.IsOpenLoss() || loss.ID > b.ID {
			continue
		}
		isMended, err := a.isRecoveredIn(ctx, s, loss, b, its)
		if isMended {
			err = a.closeLoss(ctx, s.Key, loss, "the site has its objects again, and so has backup "+b.ID)
		}
		if err != nil && ctx.Err() == nil {
			a.Logger.Warn("a loss stays open", "deployment", s.Key, "id", loss.ID, "err", err)
		}
	}
}

// isRecoveredIn reports whether backup b shows that a data loss is recovered: b has all entries of loss that do not
// come from a publication (a file of objects that is delivered to sites), or b comes from the volume to which loss was
// restored.
func (a *Archive) isRecoveredIn(ctx context.Context, s *Subject, loss, b Backup, its objectSource) (bool, error) {
	record, err := a.lastRestore(ctx, s.Key, b.Cluster)
	if err != nil {
		return false, err
	}
	if restore := record.LastSwitch(); restore.Backup == loss.ID && restore.VolumeID != "" && hashOfVolume(restore.VolumeID) == b.volume().id {
		return true, nil
	}
	lacking, err := a.lacking(ctx, s, loss, its)
	return len(lacking) == 0 && err == nil, err
}

// DismissLoss closes a data loss at a user's request, although the site still lacks some of the lost entries. The
// backup stays pinned.
func (a *Archive) DismissLoss(ctx context.Context, key string, loss Backup) error {
	return a.closeLoss(ctx, key, loss, "a user has dismissed it")
}

func (a *Archive) closeLoss(ctx context.Context, key string, loss Backup, why string) error {
	if err := a.keep(ctx, loss, closedSuffix); err != nil {
		return err
	}
	a.recordEvent(ctx, key, loss.Cluster, model.EventNormal, model.ReasonLossClosed, "the loss in backup "+loss.ID+" is closed: "+why)
	return nil
}

// adoptLosses turns the backups that release 0.13 marked as lost into open losses, by adding the .gap marker file that
// they lack. It skips a backup that a restore has followed, because that release treated such a loss as recovered.
// found lists the backups of one folder at one destination, oldest first.
func (a *Archive) adoptLosses(ctx context.Context, key string, found []Backup) error {
	for i := range found {
		b, later := &found[i], found[i+1:]
		if !b.PrecedesLoss() || b.Loss != nil || slices.ContainsFunc(later, func(b Backup) bool { return b.Replaced }) {
			continue
		}
		restore, err := a.lastRestore(ctx, key, b.Cluster)
		if err != nil {
			return err
		}
		if IsSupersededByRestore(restore.LastSwitch(), b.ID) {
			continue
		}
		gap := gapMark(b.CreatedAt, time.Now())
		if at := slices.IndexFunc(later, func(b Backup) bool { return b.has(firstSuffix) }); at >= 0 {
			gap = gapMark(b.CreatedAt, later[at].CreatedAt)
		}
		if err := a.keep(ctx, *b, gap); err != nil {
			return err
		}
		b.marks = append(b.marks, b.ID+gap)
		b.readLoss()
	}
	return nil
}

// readLoss sets b.Loss from the backup's marker files.
func (b *Backup) readLoss() {
	var from, to int64
	b.Loss = nil
	if b.Pinned && b.has(lostSuffix) && b.scanMark(gapSuffix, &from, &to) {
		b.Loss = &model.Loss{Until: time.Unix(from, 0).UTC(), KnownFrom: time.Unix(to, 0).UTC(), Closed: b.has(closedSuffix)}
	}
}

// volumeMark identifies the volume that a backup was taken from. id is a hash of the volume id that the guard (a
// sidecar in the data grid's pod) reports. place is a hash of the names of the PersistentVolumeClaim and of the data
// grid's folder on it. Both are empty if the backup has no .volume marker file.
type volumeMark struct{ id, place string }

func (v volumeMark) suffix() string { return volumeSuffix + v.id + "-" + v.place }

func (b *Backup) volume() (v volumeMark) {
	for _, name := range b.marks {
		if text, is := strings.CutPrefix(name, b.ID+volumeSuffix); is {
			v.id, v.place, _ = strings.Cut(text, "-")
		}
	}
	return v
}

// volumeMarkOf builds a volumeMark from the volume id that the guard reports and from the unit's volume, which may be
// nil.
func volumeMarkOf(id string, v *model.UnitVolume) volumeMark {
	if v == nil {
		return volumeMark{id: hashOfVolume(id)}
	}
	return volumeMark{hashOfVolume(id), hashOfVolume(v.Claim + " " + v.Path)}
}

// hashOfVolume returns a short hash of text, so that untrusted text from a site can be part of a file name.
func hashOfVolume(text string) string { return fmt.Sprintf("%.6x", sha256.Sum256([]byte(text))) }

func (a *Archive) lastRestore(ctx context.Context, key, cluster string) (restore storage.ObjectRestore, _ error) {
	return storage.Query(ctx, a.Store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (storage.ObjectRestore, error) {
		return storage.ReadObjectRestore(r, key, cluster)
	})
}
