package objectbackups

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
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
	// lines are for the minute's file. readAt and written are those of source, after a step that has asked the guard.
	lines   []byte
	readAt  time.Time
	written string
	// isTidying is set by tidy, and tidiesOn means that it has more to do.
	isTidying, tidiesOn bool
}

func (j *siteJob) ask(ctx context.Context, read objects.ChangeRead) (objects.Position, error) {
	read.Grid, read.Slow, j.readAt = j.grid, j.slow, time.Now()
	err := j.deps.Changes(ctx, &j.subject.Deployment, j.subject.Units, j.cluster, &read)
	j.grid, j.written = read.Grid, read.Written
	return read.Reached, err
}

// begin starts an epoch, whose id is like that of a backup, with a whole backup.
// The backup follows the position, so the first changes may repeat some of it.
func (j *siteJob) begin(ctx context.Context) error {
	if restore, err := j.lastRestore(ctx); err != nil || restore.Step == model.RestoreSwitching { // the epoch must be younger than the switch
		return cmp.Or(err, error(model.Errorf(model.CodeConflict, "a restore is switching the claim")))
	}
	reached, err := j.ask(ctx, objects.ChangeRead{From: objects.Position{Epoch: newID(time.Now())}, Begins: true})
	if err != nil {
		return err
	}
	keeping := *j.subject
	keeping.Backup = nil // after a restore, the user may want to try an older backup next
	b, _, err := j.backUp(ctx, &keeping, model.ObjectBackup{Cluster: j.cluster}, j.Destinations, j.deps.export(j.subject, j.cluster, j.slow))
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
	j.record.epochRecord = epochRecord{reached, b.CreatedAt}
	if last := len(j.record.Ended) - 1; last >= 0 && !j.record.Ended[last].GapUntil.IsZero() {
		j.record.Ended[last].GapUntil = b.CreatedAt // the site may have lost another disk meanwhile
	}
	return j.putBackup(ctx, b, reached)
}

// read takes the changes since the last read.
func (j *siteJob) read(ctx context.Context) error {
	var reached objects.Position
	text, err := j.spool(func(w io.Writer) (err error) {
		reached, err = j.ask(ctx, objects.ChangeRead{From: j.record.Position, Each: func(c objects.Change) error {
			return writeLine(w, j.cluster, j.record.Epoch, c, false)
		}})
		return err
	})
	defer text.close()
	if errors.Is(err, objects.ErrEpochEnded) {
		j.record.Ended = append(j.record.Ended, endedEpoch{j.record.epochRecord, time.Now().UTC().Truncate(time.Second), true})
		j.record.epochRecord = epochRecord{}
		return nil
	}
	if err != nil {
		return err
	}
	j.record.epochRecord = epochRecord{reached, j.readAt.UTC().Truncate(time.Second)}
	lines := io.NewSectionReader(text.file, 0, text.size)
	if text.size <= mostSharedBytes {
		j.lines, err = io.ReadAll(lines)
		return err
	}
	return j.putFile(ctx, "@"+j.cluster, func(w io.Writer) error {
		_, err := io.Copy(w, lines)
		return err
	})
}

func (j *siteJob) lastRestore(ctx context.Context) (restore storage.ObjectRestore, _ error) {
	_, err := j.Store.View(ctx, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (err error) {
		restore, err = storage.ReadObjectRestore(r, j.subject.Key, j.cluster)
		return err
	})
	return restore, err
}

// tidy does the work that follows the end of an epoch. It needs only the destinations.
func (j *siteJob) tidy(ctx context.Context) error {
	j.isTidying = true
	if at := slices.IndexFunc(j.record.Ended, func(e endedEpoch) bool { return e.Unsaved }); at >= 0 {
		j.record.Ended[at].Unsaved, j.tidiesOn = false, true
		return j.saveEnded(ctx, j.record.Ended[at].epochRecord)
	}
	return j.addLastBackup(ctx)
}

// saveEnded merges and pins an epoch that has ended without a restore, and warns of that.
func (j *siteJob) saveEnded(ctx context.Context, e epochRecord) error {
	restore, err := j.lastRestore(ctx)
	if err != nil || restore.Step == model.RestoreSwitching || Supersedes(restore.LastSwitch(), e.Epoch) {
		return err
	}
	var later Backup
	saved, err := j.newestOf(ctx, func(b Backup) bool {
		isOwn := b.position.Epoch == e.Epoch && !b.Replaced
		if isOwn && !e.vouchesFor(b) && later.ID == "" {
			later = b
		}
		return isOwn && e.vouchesFor(b)
	})
	if err != nil {
		return err
	}
	text := "the volume in " + j.cluster + " is new, or has gone back in time"
	if later.ID != "" {
		text += ". Backup " + later.ID + " is pinned: it is newer than the changes, but may be from an old disk"
		err = j.keep(ctx, later, pinSuffix)
	}
	if saved.ID != "" && err == nil {
		var outcome string
		outcome, err = j.saveMerge(ctx, saved, e)
		text += ". " + outcome
	}
	if err == nil {
		j.tell(ctx, j.subject.Key, j.cluster, model.EventWarning, model.ReasonVolumeHistoryEnded, text)
	}
	return err
}

// saveMerge pins the merge of an epoch, or its base if no merge is possible. It returns a sentence about that.
func (j *siteJob) saveMerge(ctx context.Context, base Backup, e epochRecord) (outcome string, _ error) {
	saved, err := j.Merge(ctx, &j.subject.Deployment, base, time.Time{})
	switch {
	case err == nil:
		outcome = fmt.Sprintf("Backup %s has its objects until %s, and is pinned; to bring them back, run oprc-pm objects restore %s --cluster %s --from-backup %[1]s",
			saved.ID, e.CompleteUntil.Format(time.RFC3339), shell.Quote(j.subject.Key), j.cluster)
	case model.CodeOf(err) == model.CodeConflict, errors.Is(err, ErrNoFeed):
		outcome = "Backup " + base.ID + " is pinned, but lacks the later changes: " + MessageOf(err)
	default:
		return "", err
	}
	return outcome, j.keep(ctx, saved, lostSuffix, pinSuffix)
}

// keep writes marks that keep a backup from retention. One destination is enough.
func (j *siteJob) keep(ctx context.Context, b Backup, suffixes ...string) (failed error) {
	isKept := false
	for _, d := range b.destinations {
		var err error
		for _, suffix := range suffixes {
			err = cmp.Or(err, j.note(ctx, d, b, suffix, "The name of this file says why retention keeps the backup.\n"))
		}
		if err != nil {
			failed = d.failure(err)
		}
		isKept = isKept || err == nil
	}
	if isKept {
		return nil
	}
	return failed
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
