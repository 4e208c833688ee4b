package restore

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// A recovery brings back the entries that a site has lost, for example when its disk was replaced. A backup that holds
// such entries is called a loss. The loss is open until a new backup of the site shows that the entries are back; see
// package backup.
//
// If the site has no entries yet, apart from published ones that the control plane delivers to it, the recovery
// restores the newest of those backups with the usual steps of a restore. It then returns to the step in this file.
// From all other such backups it imports the missing entries.

// If a site's volume was replaced by an empty one, the leader must find out whether the old volume had entries that the
// new one lacks. lossCheckTimeout is how long a recovery waits for that. Afterwards it reports an error.
const lossCheckTimeout = 5 * time.Minute

var errUndecided = model.Errorf(model.CodeUnavailable, "it is not known yet what the former volume had; oprc-pm objects backups says whether backups fail")

// recoveryState is this leader's progress in the recovery step. It outlives a failed attempt, so that the retry need
// not back up the site again.
type recoveryState struct {
	survey *backup.LossComparison
	added  int
}

// recoverLosses runs the recovery step: it brings back the site's lost entries from backups, by a full restore or by an
// import.
func (w *worker) recoverLosses(ctx context.Context, f *facts) error {
	unit, awaited, err := f.unitToRecover()
	if awaited != "" {
		w.releaseSlot()
		w.progress.begin()
		w.progress.restart(awaited)
		wait.For(ctx, 2*reportInterval) // so long that the message is recorded
		return nil
	}
	if err != nil {
		return err
	}
	open, err := w.Archive.OpenLosses(ctx, w.key, f.presentOwner, w.cluster)
	if err != nil {
		return err
	}
	if len(open) == 0 {
		return w.endRecovery(ctx, f, nil, nil)
	}
	if w.recovery.survey == nil {
		if w.recovery.survey, err = w.survey(ctx); err != nil {
			w.recovery.survey = nil
			return err
		}
	}
	if s := w.recovery.survey; len(s.Losses) > 0 && !s.Losses[0].Damaged && f.SwitchedAt.IsZero() {
		if hasOwn, err := s.HasUnpublishedEntries(ctx); err != nil {
			return err
		} else if !hasOwn {
			return w.beginRestore(ctx, f, unit, s.Losses[0])
		}
	}
	remaining, err := w.importLosses(ctx)
	if err != nil {
		return err
	}
	return w.endRecovery(ctx, f, open, remaining)
}

// unitToRecover returns the site's unit. If the site is not ready for a recovery yet, awaited says what the recovery
// waits for.
func (f *facts) unitToRecover() (unit model.UnitStatus, awaited string, _ error) {
	unit, err := records.UnitToRestore(f.units)
	switch {
	case err != nil, unit.Phase != model.UnitRunning && !unit.Disk.ServesObjects, unit.SiteReplaced < f.SiteReplaced:
		return unit, "waiting for the unit to run", nil //nolint:nilerr // The error only says that no unit is there yet.
	case f.SwitchedAt.After(time.UnixMilli(unit.SiteReplaced)) && unit.LiveClaim() != f.Claim:
		return unit, "waiting for the data grid on the new claim", nil
	case !unit.StartedEmpty || f.deployment.EffectiveBackup() == nil:
		return unit, "", nil
	case time.Since(time.UnixMilli(unit.EmptiedAt)) < lossCheckTimeout:
		return unit, "comparing the new volume with the former one", nil
	}
	return unit, "", errUndecided
}

func (w *worker) survey(ctx context.Context) (*backup.LossComparison, error) {
	if err := w.acquireSlot(ctx); err != nil {
		return nil, err
	}
	w.progress.restart("backing up the present objects")
	w.hasBegunTransfer = true
	survey, err := w.Archive.BackUpForRecovery(wait.OnProgress(ctx, w.progress.move), w.key, w.cluster, func(s *backup.Subject) backup.ExportFunc {
		return func(ctx context.Context, to objects.Output) (int, error) {
			to.OnSlow = w.yieldSlotFunc()
			return w.Grids.ExportScheduled(ctx, &s.Deployment, s.Units, w.cluster, to)
		}
	})
	if err == nil {
		w.OnBackup(w.key, survey.Current.ObjectBackup)
	}
	return survey, err
}

// beginRestore advances the record to the step Filling, to restore the backup in loss in full.
func (w *worker) beginRestore(ctx context.Context, f *facts, unit model.UnitStatus, loss backup.Backup) error {
	claims, err := w.Clusters.ClaimsForRestore(ctx, unit)
	if err != nil {
		return err
	}
	return w.advance(ctx, f, func(_ *facts, next *storage.ObjectRestore) ([]model.Event, error) {
		records.SetStep(next, model.RestoreFilling, "")
		next.Losses, next.Owner = []model.ObjectBackup{records.RedactBackup(loss)}, f.presentOwner
		return nil, records.SetBackupAndTarget(next, unit, loss, claims)
	})
}

// importLosses imports the entries that the site lacks from the backups that hold them, the newest backup first. It
// returns the backups whose entries are still not all recovered.
func (w *worker) importLosses(ctx context.Context) (_ []backup.Backup, err error) {
	s, added := w.recovery.survey, 0
	if err := w.acquireSlot(ctx); err != nil {
		return nil, err
	}
	target := grids.Target{Deployment: s.Deployment, Units: grids.UnitsToBackUp(s.Units, w.cluster), Cluster: w.cluster}
	for _, loss := range s.Losses {
		if loss.Damaged {
			continue
		}
		w.progress.restart("adding the missing entries of backup " + loss.ID)
		w.hasBegunTransfer = true
		err := w.Grids.AddMissingEntries(ctx, target, func(visit func(model.Object) error) error {
			return s.EachMissing(ctx, loss, func(o model.Object) error {
				added++
				return visit(o)
			})
		}, func(count int) {
			w.recovery.added += count
			w.progress.add(count)
		})
		if err != nil {
			w.recovery.survey = w.surveyAfter(err)
			return nil, err
		}
	}
	if added > 0 {
		if s, err = w.survey(ctx); err != nil {
			return nil, err
		}
		w.recovery.survey = s
	}
	for _, loss := range s.Losses {
		if loss.Damaged {
			continue
		}
		if loss.Loss.Conflicts, err = s.SaveConflicts(ctx, loss); err != nil {
			return nil, err
		}
	}
	return s.Losses, nil
}

// surveyAfter is called after an import has failed with err. It returns the cached comparison of the site with its
// backups, for the retry to reuse. It returns nil if err is a conflict, because the unit may then have changed, or a
// backup may be damaged.
func (w *worker) surveyAfter(err error) *backup.LossComparison {
	if model.CodeOf(err) == model.CodeConflict {
		return nil
	}
	return w.recovery.survey
}

// endRecovery ends the recovery, and records its outcome for each backup. tried holds the backups with lost entries at
// the start of the step, and remaining holds those that still have some.
func (w *worker) endRecovery(ctx context.Context, f *facts, tried, remaining []backup.Backup) error {
	return w.advance(ctx, f, func(_ *facts, next *storage.ObjectRestore) ([]model.Event, error) {
		for _, b := range slices.Concat(tried, remaining) {
			next.Losses = append(slices.DeleteFunc(next.Losses, func(known model.ObjectBackup) bool { return known.ID == b.ID }), records.RedactBackup(b))
		}
		for _, b := range next.Losses {
			b.Loss.Closed = !slices.ContainsFunc(remaining, func(open backup.Backup) bool { return open.ID == b.ID })
		}
		next.Added = w.recovery.added
		kind, message := model.EventNormal, "the site has no open loss"
		if len(remaining) > 0 {
			kind, message = model.EventWarning, fmt.Sprintf("the site's objects conflict with those of backup %s, so that loss stays open", remaining[0].ID)
		}
		records.SetStep(next, model.RestoreDone, message)
		return []model.Event{records.NewEvent(next, kind, model.ReasonRestoreDone, "the recovery has ended: "+message)}, nil
	})
}
