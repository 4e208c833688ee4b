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

// This file begins and ends the epochs of a feed, because that needs backups.

// siteJob is a step of the collector.
type siteJob struct {
	*Archive
	*changefeed.Step
	deps    *Deps
	subject *Subject
}

// vouchesFor reports whether a backup with an epoch's id has its history. One after the last read may be from an old disk,
// unless the epoch began with it.
func vouchesFor(e changefeed.EpochRecord, b Backup) bool {
	return b.Merged || b.has(firstSuffix) || !b.CreatedAt.After(e.CompleteUntil)
}

// putBackup adds the objects of a backup to the feed, with the numbers of a position that it has reached.
func (j *siteJob) putBackup(ctx context.Context, b Backup, at objects.Position) error {
	return j.feedOf(j.subject.folder()).PutWhole(ctx, b.Cluster, at, func(visit func(model.Object) error) error {
		return j.eachObject(ctx, b, func(*objects.Header) {}, visit)
	})
}

// begin starts an epoch, whose id is like that of a backup, with a whole backup.
// The backup follows the position, so the first changes may repeat some of it.
func (j *siteJob) begin(ctx context.Context) error {
	if restore, err := j.lastRestore(ctx, j.subject.Key, j.Cluster); err != nil || restore.Step == model.RestoreSwitching { // the epoch must be younger than the switch
		return cmp.Or(err, error(model.Errorf(model.CodeConflict, "a restore is switching the claim")))
	}
	returned, err := j.findReturned(ctx)
	if err != nil {
		return err
	}
	returnedVolume := j.VolumeID
	reached, err := j.Ask(ctx, objects.ChangeRead{From: objects.Position{Epoch: nextEpoch(j.Record)}, Begins: true})
	if err != nil {
		return err
	}
	// After a restore, the user may want to try an older backup next.
	b, _, err := j.backUp(ctx, j.subject.keepingAll(), model.ObjectBackup{Cluster: j.Cluster}, j.Destinations, j.deps.export(j.subject, j.Cluster, j.Slow))
	if len(b.destinations) == 0 {
		return err
	}
	j.deps.Made(j.subject.Key, b.ObjectBackup)
	if b.position.Epoch != reached.Epoch {
		return model.Errorf(model.CodeConflict, "the volume has changed during the first backup")
	}
	if err := j.keep(ctx, b, firstSuffix); err != nil {
		return err
	}
	if returned != nil && returnedVolume == j.VolumeID {
		returned.Unsaved = false
		if err := j.closeReturned(ctx, returned.EpochRecord); err != nil {
			return err
		}
	}
	j.Record.EpochRecord = changefeed.EpochRecord{Position: reached, CompleteUntil: b.CreatedAt}
	if last := len(j.Record.Ended) - 1; last >= 0 && !j.Record.Ended[last].GapUntil.IsZero() {
		j.Record.Ended[last].GapUntil = b.CreatedAt // the site may have lost another disk meanwhile
	}
	j.TidiesOn = j.Record.IsUndecided()
	if err := j.putBackup(ctx, b, reached); err != nil || len(j.Record.Ended) > 0 {
		return err
	}
	if other := j.otherSiteOf(ctx, b.volume()); other != "" {
		j.tell(ctx, j.subject.Key, j.Cluster, model.EventWarning, model.ReasonVolumeOfAnotherSite,
			j.Cluster+" has the volume of "+other+", or a copy of it, so the changes have those objects under both names; see Read the files in docs/changes.md")
	}
	return nil
}

// nextEpoch returns an id that sorts after the site's earlier epochs, also if a clock was wrong.
func nextEpoch(record changefeed.SiteRecord) string {
	at := time.Now()
	for _, e := range record.Ended {
		text, _, _ := strings.Cut(e.Epoch, "-")
		if began, err := time.Parse(idTime, text); err == nil && at.Before(began.Add(time.Second)) {
			at = began.Add(time.Second)
		}
	}
	return newID(at)
}

// otherSiteOf returns a present or retired site that has had a volume, or "".
func (j *siteJob) otherSiteOf(ctx context.Context, volume volumeMark) string {
	if volume.id == "" {
		return ""
	}
	for i := range j.subject.Units {
		if u := &j.subject.Units[i]; u.Cluster != j.Cluster && u.VolumeID == j.VolumeID {
			return u.Cluster
		}
	}
	for _, site := range j.Retired {
		all, _ := j.List(ctx, j.subject.Key, site) // only the Warning depends on it
		if slices.ContainsFunc(all, func(b Backup) bool { return b.volume().id == volume.id }) {
			return site
		}
	}
	return ""
}

// findReturned returns the ended epoch that the volume continues, or nil. It reads the unsent changes of that epoch.
func (j *siteJob) findReturned(ctx context.Context) (*changefeed.EndedEpoch, error) {
	for at := range slices.Backward(j.Record.Ended) {
		e := &j.Record.Ended[at]
		if e.GapUntil.IsZero() { // a restore has set its claim aside
			continue
		}
		reached, err := j.ReadFrom(ctx, e.EpochRecord)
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

// closeReturned closes the loss of an epoch whose disk is back. Values may have changed since, so no comparison shows that.
func (j *siteJob) closeReturned(ctx context.Context, e changefeed.EpochRecord) error {
	loss, err := j.newestOf(ctx, func(b Backup) bool { return b.IsOpenLoss() && b.position.Epoch == e.Epoch && vouchesFor(e, b) })
	if loss.ID == "" {
		return err
	}
	return j.closeLoss(ctx, j.subject.Key, loss, "its disk is back")
}

// tidy does the work that follows the end of an epoch. It needs only the destinations.
func (j *siteJob) tidy(ctx context.Context) error {
	for at, e := range j.Record.Ended {
		next := j.Record.Epoch
		if at+1 < len(j.Record.Ended) {
			next = j.Record.Ended[at+1].Epoch
		}
		if !e.Unsaved || next == "" {
			continue
		}
		restore, err := j.lastRestore(ctx, j.subject.Key, j.Cluster)
		j.TidiesOn = true
		// The backup of the replaced objects has the epoch's last writes.
		j.AwaitsRestore = restore.Step == model.RestoreSwitching || restore.Step == model.RestoreSaving && restore.RestoresLoss() && !restore.Stuck
		if err != nil || j.AwaitsRestore {
			return err
		}
		j.Record.Ended[at].Unsaved = false
		return j.decideEnded(ctx, e.EpochRecord, next, restore.LastSwitch())
	}
	return j.addLastBackup(ctx)
}

// decideEnded judges the merge of an epoch against the first backup of the next one. Before that, it judges each backup
// that is newer than the changes, because those may be from the same disk or from an old one.
func (j *siteJob) decideEnded(ctx context.Context, e changefeed.EpochRecord, next string, restore model.RestoreSwitch) error {
	end := &ending{began: e.Epoch, restore: restore}
	var newer []Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		isOwn := b.position.Epoch == e.Epoch && !b.Replaced
		if b.position.Epoch == next && !b.Replaced {
			end.next = b
		} else if isOwn && !vouchesFor(e, b) {
			newer = append(newer, b)
		}
		return isOwn && vouchesFor(e, b)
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

// decideAnew decides an ending with the present list of backups. unmerged is why its last one lacks changes, or nil.
func (j *siteJob) decideAnew(ctx context.Context, end *ending, unmerged error) error {
	end.all, _ = j.List(ctx, j.subject.Key, j.Cluster) // a destination that has answered before is enough
	if unmerged != nil && !end.isWanted() {
		end.until = end.last.CreatedAt
		return j.openLoss(ctx, j.subject.Key, end, ", but lacks the later changes ("+MessageOf(unmerged)+")")
	}
	return j.decide(ctx, j.subject, end, j.objectsOf(ctx, end.next))
}

// newestOf returns the site's newest intact backup that matches, or an empty one. Each has its position by then.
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

// addLastBackup gives the feed the writes after the last read, if a restore or a drain has saved them.
func (j *siteJob) addLastBackup(ctx context.Context) error {
	recordOf := func(b Backup) (*changefeed.EpochRecord, *time.Time) {
		at := slices.IndexFunc(j.Record.Ended, func(e changefeed.EndedEpoch) bool { return e.Epoch == b.position.Epoch && !e.GapUntil.IsZero() })
		switch {
		case b.Replaced && at >= 0:
			return &j.Record.Ended[at].EpochRecord, &j.Record.Ended[at].GapUntil
		case b.Left && j.Record.Epoch != "" && b.position.Epoch == j.Record.Epoch && b.CreatedAt.After(j.Record.CompleteUntil):
			return &j.Record.EpochRecord, new(time.Time)
		}
		return nil, nil
	}
	last, err := j.newestOf(ctx, func(b Backup) bool {
		record, _ := recordOf(b)
		return record != nil && !record.IsBeyond(b.position)
	})
	if last.ID == "" {
		return err
	}
	record, gapUntil := recordOf(last)
	if last.position.IsBeyond(record.Position) {
		err = j.putBackup(ctx, last, last.position)
	}
	record.CompleteUntil, *gapUntil = last.CreatedAt, time.Time{}
	return err
}
