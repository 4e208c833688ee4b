package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/changefeed"
	"github.com/oprc/oprc-pm/model"
)

// This file begins and ends the epochs of a change feed, which is the stored record of the objects that changed between
// backups. An epoch is one unbroken write history of a site's volume. The code is here, and not in package changefeed,
// because it needs backups.

// siteJob carries out one step of the change collector (the leader's goroutine that writes a deployment's change feed)
// for one site, with access to the backups.
type siteJob struct {
	*Archive
	*changefeed.Step
	deps    *Deps
	subject *Subject
}

// isKnownToBeInEpoch reports whether a backup that carries the id of epoch e certainly belongs to that epoch's write
// history. A backup created after the last read of changes may come from an older copy of the disk, unless it is a
// merged backup or the epoch's first backup.
func isKnownToBeInEpoch(e changefeed.EpochRecord, b Backup) bool {
	return b.Merged || b.has(firstSuffix) || !b.CreatedAt.After(e.LastRead())
}

// putBackup adds all objects of a backup to the change feed. It labels them with the sequence numbers of at, a position
// that the backup has reached.
func (j *siteJob) putBackup(ctx context.Context, b Backup, at objects.Position) error {
	return j.PutFullBackup(ctx, at, func(visit func(model.Object) error) error {
		return j.eachObject(ctx, b, func(*objects.Header) {}, visit)
	})
}

// begin starts a new epoch at the site, and creates the epoch's first full backup. The backup is taken after the
// epoch's starting position, so the first collected changes may repeat writes that the backup has. An epoch's id has
// the same format as a backup's id.
func (j *siteJob) begin(ctx context.Context) error {
	if restore, err := j.lastRestore(ctx, j.subject.Key, j.Cluster); err != nil || restore.Step == model.RestoreSwitching { // the epoch must be younger than the switch
		return cmp.Or(err, error(model.Errorf(model.CodeConflict, "a restore is switching the claim")))
	}
	returned, err := j.findReturned(ctx)
	if err != nil {
		return err
	}
	returnedVolume := j.VolumeID
	reached, err := j.RequestChanges(ctx, objects.ChangeRead{From: objects.Position{Epoch: nextEpoch(j.Record)}, BeginsEpoch: true})
	if err != nil {
		return err
	}
	// This backup removes no old backups, because a new epoch may be the result of a restore, and the user may want to
	// try restoring an older backup next.
	b, _, err := j.backUp(ctx, j.subject.keepingAll(), model.ObjectBackup{Cluster: j.Cluster}, j.Destinations, j.deps.export(j.subject, j.Cluster, j.OnSlow))
	if len(b.destinations) == 0 {
		return err
	}
	j.deps.OnBackupStored(j.subject.Key, b.ObjectBackup)
	if b.position.Epoch != reached.Epoch {
		return model.Errorf(model.CodeConflict, "the volume has changed during the first backup")
	}
	if err := j.keep(ctx, b, firstSuffix); err != nil {
		return err
	}
	if returned != nil && returnedVolume == j.VolumeID {
		returned.NeedsLossCheck = false
		if err := j.closeReturned(ctx, returned.EpochRecord); err != nil {
			return err
		}
	}
	j.Record.EpochRecord = changefeed.EpochRecord{Position: reached}
	j.Complete(&j.Record.EpochRecord, b.CreatedAt)
	if last := len(j.Record.EndedEpochs) - 1; last >= 0 && !j.Record.EndedEpochs[last].GapUntil.IsZero() {
		j.Record.EndedEpochs[last].GapUntil = b.CreatedAt // the site may have lost another disk meanwhile
	}
	j.NeedsFinalizing = j.Record.HasPendingLossCheck()
	if err := j.putBackup(ctx, b, reached); err != nil || len(j.Record.EndedEpochs) > 0 {
		return err
	}
	if other := j.otherSiteOf(ctx, b.volume()); other != "" {
		j.recordEvent(ctx, j.subject.Key, j.Cluster, model.EventWarning, model.ReasonVolumeOfAnotherSite,
			j.Cluster+" has the volume of "+other+", or a copy of it, so the changes have those objects under both names; see Read the files in docs/changes.md")
	}
	return nil
}

// nextEpoch returns an id that sorts after the site's earlier epochs, also if a clock was wrong.
func nextEpoch(record changefeed.SiteRecord) string {
	at := time.Now()
	for _, e := range record.EndedEpochs {
		text, _, _ := strings.Cut(e.Epoch, "-")
		if began, err := time.Parse(idTime, text); err == nil && at.Before(began.Add(time.Second)) {
			at = began.Add(time.Second)
		}
	}
	return newID(at)
}

// otherSiteOf returns the name of another current or retired site that has used the same volume, or "".
func (j *siteJob) otherSiteOf(ctx context.Context, volume volumeMark) string {
	if volume.id == "" {
		return ""
	}
	for i := range j.subject.Units {
		if u := &j.subject.Units[i]; u.Cluster != j.Cluster && u.VolumeID == j.VolumeID {
			return u.Cluster
		}
	}
	for _, site := range j.RetiredSites {
		all, _ := j.List(ctx, j.subject.Key, site) // only the Warning depends on it
		if slices.ContainsFunc(all, func(b Backup) bool { return b.volume().id == volume.id }) {
			return site
		}
	}
	return ""
}

// findReturned detects that an old disk is back: it returns the ended epoch that the site's current volume continues,
// or nil. It also collects the changes of that epoch that were not read before.
func (j *siteJob) findReturned(ctx context.Context) (*changefeed.EndedEpoch, error) {
	for at := range slices.Backward(j.Record.EndedEpochs) {
		e := &j.Record.EndedEpochs[at]
		if e.GapUntil.IsZero() { // a restore has set its claim aside
			continue
		}
		reached, err := j.CollectSince(ctx, e.EpochRecord)
		if err == nil {
			e.Position = reached
			return e, nil
		}
		if !errors.Is(err, objects.ErrEpochEnded) {
			return nil, err
		}
	}
	return nil, nil //nolint:nilnil // most volumes continue no epoch
}

// closeReturned closes the data loss that was recorded when epoch e ended, because the site is using that epoch's disk
// again. Comparing backups could not show that the data is back, because values may have changed since.
func (j *siteJob) closeReturned(ctx context.Context, e changefeed.EpochRecord) error {
	loss, err := j.newestOf(ctx, func(b Backup) bool { return b.IsOpenLoss() && b.position.Epoch == e.Epoch && isKnownToBeInEpoch(e, b) })
	if loss.ID == "" {
		return err
	}
	return j.closeLoss(ctx, j.subject.Key, loss, "its disk is back")
}

// finalizeEpochs does the work that follows the end of an epoch: it decides whether data was lost, and adds the epoch's
// last writes to the feed. It needs only the destinations, not the site.
func (j *siteJob) finalizeEpochs(ctx context.Context) error {
	for at, e := range j.Record.EndedEpochs {
		next := j.Record.Epoch
		if at+1 < len(j.Record.EndedEpochs) {
			next = j.Record.EndedEpochs[at+1].Epoch
		}
		if !e.NeedsLossCheck || next == "" {
			continue
		}
		restore, err := j.lastRestore(ctx, j.subject.Key, j.Cluster)
		j.NeedsFinalizing = true
		// If a restore is replacing the site's objects, wait for it. The restore backs up the objects that it replaces,
		// and that backup contains the ended epoch's last writes.
		j.AwaitsRestore = restore.Step == model.RestoreSwitching || restore.Step == model.RestoreSaving && restore.RestoresLoss() && !restore.Stuck
		if err != nil || j.AwaitsRestore {
			return err
		}
		j.Record.EndedEpochs[at].NeedsLossCheck = false
		return j.decideEnded(ctx, e.EpochRecord, next, restore.LastSwitch())
	}
	return j.addLastBackup(ctx)
}

// decideEnded decides whether the end of epoch e has lost data. It merges the epoch's changes into its last backup, and
// compares the result with the first backup of the next epoch. Before that, it checks in the same way each backup that
// is newer than the collected changes, because such a backup may come from the same disk or from an older copy.
func (j *siteJob) decideEnded(ctx context.Context, e changefeed.EpochRecord, next string, restore model.RestoreSwitch) error {
	end := &ending{began: e.Epoch, restore: restore}
	var newer []Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		isOwn := b.position.Epoch == e.Epoch && !b.Replaced
		if b.position.Epoch == next && !b.Replaced {
			end.next = b
		} else if isOwn && !isKnownToBeInEpoch(e, b) {
			newer = append(newer, b)
		}
		return isOwn && isKnownToBeInEpoch(e, b)
	})
	if err != nil {
		return err
	}
	for _, b := range newer {
		end.last, end.until = b, b.CreatedAt
		if err := j.decideAnew(ctx, end, nil); err != nil {
			return err
		}
	}
	if base.ID == "" {
		return nil
	}
	end.last = base
	if end.isWanted() { // that spares the merge
		return nil
	}
	end.last, err = j.Merge(ctx, &j.subject.Deployment, base, time.Time{})
	end.until = e.CompleteUntil
	if err != nil && model.CodeOf(err) != model.CodeConflict && !errors.Is(err, ErrNoFeed) {
		return err
	}
	return j.decideAnew(ctx, end, err)
}

// decideAnew lists the backups again, and records a data loss if the end of the epoch, which end describes, has lost
// data. unmerged is the error that kept the collected changes from being merged into the backup end.last, or nil.
func (j *siteJob) decideAnew(ctx context.Context, end *ending, unmerged error) error {
	end.all, _ = j.List(ctx, j.subject.Key, j.Cluster) // a destination that has answered before is enough
	if unmerged != nil && !end.isWanted() {
		end.until = end.last.CreatedAt
		return j.openLoss(ctx, j.subject.Key, end, ", but lacks the later changes ("+ViewerMessage(unmerged)+")")
	}
	return j.decide(ctx, j.subject, end, j.objectsOf(ctx, end.next))
}

// newestOf returns the site's newest undamaged backup for which matches returns true, or an empty Backup. It loads each
// backup's position before it calls matches.
func (j *siteJob) newestOf(ctx context.Context, matches func(Backup) bool) (Backup, error) {
	all, failed := j.List(ctx, j.subject.Key, j.Cluster)
	for _, b := range all {
		if b.folder != j.subject.folderOf(j.Cluster) || b.Damaged {
			continue
		}
		var err error
		b.position, err = j.positionOf(ctx, b)
		if matches(b) {
			return b, nil
		}
		failed = cmp.Or(failed, err) // an earlier backup may do
	}
	return Backup{}, failed
}

// addLastBackup adds to the feed the writes after the last read of changes, if a backup has saved them: either the
// backup of the objects that a restore replaced, or the backup before the unit left the site.
func (j *siteJob) addLastBackup(ctx context.Context) error {
	recordOf := func(b Backup) (*changefeed.EpochRecord, *time.Time) {
		at := slices.IndexFunc(j.Record.EndedEpochs, func(e changefeed.EndedEpoch) bool { return e.Epoch == b.position.Epoch && !e.GapUntil.IsZero() })
		switch {
		case b.Replaced && at >= 0:
			return &j.Record.EndedEpochs[at].EpochRecord, &j.Record.EndedEpochs[at].GapUntil
		case b.Left && j.Record.Epoch != "" && b.position.Epoch == j.Record.Epoch && b.CreatedAt.After(j.Record.LastRead()):
			return &j.Record.EpochRecord, new(time.Time)
		}
		return nil, nil
	}
	last, err := j.newestOf(ctx, func(b Backup) bool {
		record, _ := recordOf(b)
		return record != nil && !record.IsAheadOf(b.position)
	})
	if last.ID == "" {
		return err
	}
	record, gapUntil := recordOf(last)
	if last.position.IsAheadOf(record.Position) {
		err = j.putBackup(ctx, last, last.position)
	}
	j.Complete(record, last.CreatedAt)
	*gapUntil = time.Time{}
	return err
}
