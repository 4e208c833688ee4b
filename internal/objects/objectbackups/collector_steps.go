package objectbackups

import (
	"cmp"
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/model"
)

// siteJob is one step of a collector for one site. If the step succeeds, record replaces the site's.
type siteJob struct {
	feed
	deps    *Deps
	subject *Subject
	cluster string
	slow    func()

	record siteRecord
	grid   objects.KnownGrid
	// retired has the sites that have left, for the first epoch of a site.
	retired []string
	// lines are for the minute's file. The next fields are those of source, after a step that has asked the guard.
	lines             []byte
	readAt            time.Time
	written, volumeID string
	// isTidying is set by tidy. tidiesOn means that tidy has more to do, and awaitsRestore that it must wait first.
	isTidying, tidiesOn, awaitsRestore bool
}

func (j *siteJob) ask(ctx context.Context, read objects.ChangeRead) (objects.Position, error) {
	read.Grid, read.Slow, j.readAt = j.grid, j.slow, time.Now()
	err := j.deps.Changes(ctx, &j.subject.Deployment, j.subject.Units, j.cluster, &read)
	j.grid, j.written, j.volumeID = read.Grid, read.Written, read.VolumeID
	return read.Reached, err
}

// begin starts an epoch, whose id is like that of a backup, with a whole backup.
// The backup follows the position, so the first changes may repeat some of it.
func (j *siteJob) begin(ctx context.Context) error {
	if restore, err := j.lastRestore(ctx, j.subject.Key, j.cluster); err != nil || restore.Step == model.RestoreSwitching { // the epoch must be younger than the switch
		return cmp.Or(err, error(model.Errorf(model.CodeConflict, "a restore is switching the claim")))
	}
	returned, err := j.findReturned(ctx)
	if err != nil {
		return err
	}
	returnedVolume := j.volumeID
	reached, err := j.ask(ctx, objects.ChangeRead{From: objects.Position{Epoch: newID(time.Now())}, Begins: true})
	if err != nil {
		return err
	}
	// After a restore, the user may want to try an older backup next.
	b, _, err := j.backUp(ctx, j.subject.keepingAll(), model.ObjectBackup{Cluster: j.cluster}, j.Destinations, j.deps.export(j.subject, j.cluster, j.slow))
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
	if returned != nil && returnedVolume == j.volumeID {
		returned.Unsaved = false
		if err := j.closeReturned(ctx, returned.epochRecord); err != nil {
			return err
		}
	}
	j.record.epochRecord = epochRecord{reached, b.CreatedAt}
	if last := len(j.record.Ended) - 1; last >= 0 && !j.record.Ended[last].GapUntil.IsZero() {
		j.record.Ended[last].GapUntil = b.CreatedAt // the site may have lost another disk meanwhile
	}
	j.tidiesOn = j.record.isUndecided()
	if err := j.putBackup(ctx, b, reached); err != nil || len(j.record.Ended) > 0 {
		return err
	}
	if other := j.otherSiteOf(ctx, b.volume()); other != "" {
		j.tell(ctx, j.subject.Key, j.cluster, model.EventWarning, model.ReasonVolumeOfAnotherSite,
			j.cluster+" has the volume of "+other+", or a copy of it, so the changes have those objects under both names; see Read the files in docs/changes.md")
	}
	return nil
}

// otherSiteOf returns a present or retired site that has had a volume, or "".
func (j *siteJob) otherSiteOf(ctx context.Context, volume volumeMark) string {
	if volume.id == "" {
		return ""
	}
	for i := range j.subject.Units {
		if u := &j.subject.Units[i]; u.Cluster != j.cluster && u.VolumeID == j.volumeID {
			return u.Cluster
		}
	}
	for _, site := range j.retired {
		all, _ := j.List(ctx, j.subject.Key, site) // only the Warning depends on it
		if slices.ContainsFunc(all, func(b Backup) bool { return b.volume().id == volume.id }) {
			return site
		}
	}
	return ""
}

// findReturned returns the ended epoch that the volume continues, or nil. It reads the unsent changes of that epoch.
func (j *siteJob) findReturned(ctx context.Context) (*endedEpoch, error) {
	for at := range slices.Backward(j.record.Ended) {
		e := &j.record.Ended[at]
		if e.GapUntil.IsZero() { // a restore has set its claim aside
			continue
		}
		reached, err := j.readFrom(ctx, e.epochRecord)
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
func (j *siteJob) closeReturned(ctx context.Context, e epochRecord) error {
	loss, err := j.newestOf(ctx, func(b Backup) bool { return b.IsOpenLoss() && b.position.Epoch == e.Epoch && e.vouchesFor(b) })
	if loss.ID == "" {
		return err
	}
	return j.closeLoss(ctx, j.subject.Key, loss, "its disk is back")
}

// read takes the changes since the last read.
func (j *siteJob) read(ctx context.Context) error {
	reached, err := j.readFrom(ctx, j.record.epochRecord)
	if errors.Is(err, objects.ErrEpochEnded) {
		j.record.Ended = append(j.record.Ended, endedEpoch{j.record.epochRecord, time.Now().UTC().Truncate(time.Second), true})
		j.record.epochRecord = epochRecord{}
		return nil
	}
	j.record.epochRecord = epochRecord{reached, j.readAt.UTC().Truncate(time.Second)}
	return err
}

// readFrom puts the changes since a record into lines, or into a file of their own.
func (j *siteJob) readFrom(ctx context.Context, from epochRecord) (reached objects.Position, _ error) {
	text, err := j.spool(func(w io.Writer) (err error) {
		reached, err = j.ask(ctx, objects.ChangeRead{From: from.Position, Each: func(c objects.Change) error {
			c.Since = from.CompleteUntil
			return writeLine(w, j.cluster, from.Epoch, c, false)
		}})
		return err
	})
	defer text.close()
	if err != nil {
		return reached, err
	}
	lines := io.NewSectionReader(text.file, 0, text.size)
	if text.size <= mostSharedBytes {
		j.lines, err = io.ReadAll(lines)
		return reached, err
	}
	return reached, j.putFile(ctx, "@"+j.cluster, func(w io.Writer) error {
		_, err := io.Copy(w, lines)
		return err
	})
}

// tidy does the work that follows the end of an epoch. It needs only the destinations.
func (j *siteJob) tidy(ctx context.Context) error {
	j.isTidying = true
	for at, e := range j.record.Ended {
		next := j.record.Epoch
		if at+1 < len(j.record.Ended) {
			next = j.record.Ended[at+1].Epoch
		}
		if !e.Unsaved || next == "" {
			continue
		}
		restore, err := j.lastRestore(ctx, j.subject.Key, j.cluster)
		j.tidiesOn = true
		// The backup of the replaced objects has the epoch's last writes.
		j.awaitsRestore = restore.Step == model.RestoreSwitching || restore.Step == model.RestoreSaving && restore.RestoresLoss() && !restore.Stuck
		if err != nil || j.awaitsRestore {
			return err
		}
		j.record.Ended[at].Unsaved = false
		return j.decideEnded(ctx, e.epochRecord, next, restore.LastSwitch())
	}
	return j.addLastBackup(ctx)
}

// decideEnded judges the merge of an epoch against the first backup of the next one. Before that, it judges each backup
// that is newer than the changes, because those may be from the same disk or from an old one.
func (j *siteJob) decideEnded(ctx context.Context, e epochRecord, next string, restore model.RestoreSwitch) error {
	end := &ending{began: e.Epoch, restore: restore}
	var newer []Backup
	base, err := j.newestOf(ctx, func(b Backup) bool {
		isOwn := b.position.Epoch == e.Epoch && !b.Replaced
		if b.position.Epoch == next && !b.Replaced {
			end.next = b
		} else if isOwn && !e.vouchesFor(b) {
			newer = append(newer, b)
		}
		return isOwn && e.vouchesFor(b)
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
	if end.last = base; end.isWanted() { // that spares the merge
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
	end.all, _ = j.List(ctx, j.subject.Key, j.cluster) // a destination that has answered before is enough
	if unmerged != nil && !end.isWanted() {
		end.until = end.last.CreatedAt
		return j.openLoss(ctx, j.subject.Key, end, ", but lacks the later changes ("+MessageOf(unmerged)+")")
	}
	return j.decide(ctx, j.subject, end, j.objectsOf(ctx, end.next))
}

// newestOf returns the site's newest intact backup that matches, or an empty one. Each has its position by then.
func (j *siteJob) newestOf(ctx context.Context, matches func(Backup) bool) (Backup, error) {
	all, failed := j.List(ctx, j.subject.Key, j.cluster)
	for _, b := range all {
		if b.folder != j.subject.folderOf(j.cluster) || b.Damaged {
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

// mayNeedTidying also covers the time in which a restore may save the claim that had the epoch.
func (e endedEpoch) mayNeedTidying() bool { return e.Unsaved || time.Since(e.GapUntil) < 24*time.Hour }

// addLastBackup gives the feed the writes after the last read, if a restore or a drain has saved them.
func (j *siteJob) addLastBackup(ctx context.Context) error {
	recordOf := func(b Backup) (*epochRecord, *time.Time) {
		at := slices.IndexFunc(j.record.Ended, func(e endedEpoch) bool { return e.Epoch == b.position.Epoch && !e.GapUntil.IsZero() })
		switch {
		case b.Replaced && at >= 0:
			return &j.record.Ended[at].epochRecord, &j.record.Ended[at].GapUntil
		case b.Left && j.record.Epoch != "" && b.position.Epoch == j.record.Epoch && b.CreatedAt.After(j.record.CompleteUntil):
			return &j.record.epochRecord, new(time.Time)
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
