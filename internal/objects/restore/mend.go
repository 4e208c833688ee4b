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

// A mend brings back the open losses of a site. If the site has no own entry, it restores the newest one with the steps
// of any restore, and then comes here again. It imports all others. Only a backup closes a loss, see package backup.

// patienceForDecision is how long the leader may take to judge a former volume, before the mend counts as failing.
const patienceForDecision = 5 * time.Minute

var errUndecided = model.Errorf(model.CodeUnavailable, "it is not known yet what the former volume had; oprc-pm objects backups says whether backups fail")

// mending is how far this leader has come with the step. A failed attempt does not repeat the backup.
type mending struct {
	survey *backup.Survey
	added  int
}

// mend takes the step Mending.
func (w *worker) mend(ctx context.Context, f *facts) error {
	unit, awaited, err := f.unitToMend()
	if awaited != "" {
		w.endTurn()
		w.progress.begin()
		w.progress.restart(awaited)
		wait.For(ctx, 2*lookEvery) // so long that the message is recorded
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
		return w.endMend(ctx, f, nil, nil)
	}
	if w.mending.survey == nil {
		if w.mending.survey, err = w.survey(ctx); err != nil {
			w.mending.survey = nil
			return err
		}
	}
	if s := w.mending.survey; len(s.Losses) > 0 && !s.Losses[0].Damaged && f.SwitchedAt.IsZero() {
		if hasOwn, err := s.HasOwnEntries(ctx); err != nil {
			return err
		} else if !hasOwn {
			return w.beginRestore(ctx, f, unit, s.Losses[0])
		}
	}
	remaining, err := w.importLosses(ctx)
	if err != nil {
		return err
	}
	return w.endMend(ctx, f, open, remaining)
}

// unitToMend returns the unit of a site that is ready for a mend. Otherwise awaited says what comes first.
func (f *facts) unitToMend() (unit model.UnitStatus, awaited string, _ error) {
	unit, err := records.UnitToRestore(f.units)
	switch {
	case err != nil, unit.Phase != model.UnitRunning && !unit.Disk.ServesObjects, unit.SiteReplaced < f.Wish:
		return unit, "waiting for the unit to run", nil //nolint:nilerr // The error only says that no unit is there yet.
	case f.SwitchedAt.After(time.UnixMilli(unit.SiteReplaced)) && unit.LiveClaim() != f.Claim:
		return unit, "waiting for the data grid on the new claim", nil
	case !unit.StartedEmpty || f.deployment.EffectiveBackup() == nil:
		return unit, "", nil
	case time.Since(time.UnixMilli(unit.EmptiedAt)) < patienceForDecision:
		return unit, "comparing the new volume with the former one", nil
	}
	return unit, "", errUndecided
}

func (w *worker) survey(ctx context.Context) (*backup.Survey, error) {
	if err := w.takeTurn(ctx); err != nil {
		return nil, err
	}
	w.progress.restart("backing up the present objects")
	w.hasMoved = true
	survey, err := w.Archive.Survey(wait.OnProgress(ctx, w.progress.move), w.key, w.cluster, func(s *backup.Subject) backup.Export {
		return func(ctx context.Context, to objects.Output) (int, error) {
			to.Slow = w.stepAside()
			return w.Grids.ExportScheduled(ctx, &s.Deployment, s.Units, w.cluster, to)
		}
	})
	if err == nil {
		w.Made(w.key, survey.Present.ObjectBackup)
	}
	return survey, err
}

// beginRestore goes on with the step Filling.
func (w *worker) beginRestore(ctx context.Context, f *facts, unit model.UnitStatus, loss backup.Backup) error {
	claims, err := w.Clusters.ClaimsForRestore(ctx, unit)
	if err != nil {
		return err
	}
	return w.advance(ctx, f, func(_ *facts, next *storage.ObjectRestore) ([]model.Event, error) {
		records.Enter(next, model.RestoreFilling, "")
		next.Losses, next.Owner = []model.ObjectBackup{records.Described(loss)}, f.presentOwner
		return nil, records.Aim(next, unit, loss, claims)
	})
}

// importLosses adds the entries that the site lacks, from the newest loss first. It returns the losses that stay open.
func (w *worker) importLosses(ctx context.Context) (_ []backup.Backup, err error) {
	s, added := w.mending.survey, 0
	if err := w.takeTurn(ctx); err != nil {
		return nil, err
	}
	target := grids.Target{Deployment: s.Deployment, Units: grids.UnitsToBackUp(s.Units, w.cluster), Cluster: w.cluster}
	for _, loss := range s.Losses {
		if loss.Damaged {
			continue
		}
		w.progress.restart("adding the missing entries of backup " + loss.ID)
		w.hasMoved = true
		err := w.Grids.Add(ctx, target, func(visit func(model.Object) error) error {
			return s.EachMissing(ctx, loss, func(o model.Object) error {
				added++
				return visit(o)
			})
		}, func(count int) {
			w.mending.added += count
			w.progress.add(count)
		})
		if err != nil {
			w.mending.survey = w.surveyAfter(err)
			return nil, err
		}
	}
	if added > 0 {
		if s, err = w.survey(ctx); err != nil {
			return nil, err
		}
		w.mending.survey = s
	}
	for _, loss := range s.Losses {
		if loss.Damaged {
			continue
		}
		if loss.Loss.Conflicts, err = s.NoteConflicts(ctx, loss); err != nil {
			return nil, err
		}
	}
	return s.Losses, nil
}

// surveyAfter returns the survey for the attempt after a failure. A conflict may mean another unit, or a damaged loss.
func (w *worker) surveyAfter(err error) *backup.Survey {
	if model.CodeOf(err) == model.CodeConflict {
		return nil
	}
	return w.mending.survey
}

// endMend records what has become of the losses. tried were open at the start of the step, and remaining still are.
func (w *worker) endMend(ctx context.Context, f *facts, tried, remaining []backup.Backup) error {
	return w.advance(ctx, f, func(_ *facts, next *storage.ObjectRestore) ([]model.Event, error) {
		for _, b := range slices.Concat(tried, remaining) {
			next.Losses = append(slices.DeleteFunc(next.Losses, func(known model.ObjectBackup) bool { return known.ID == b.ID }), records.Described(b))
		}
		for _, b := range next.Losses {
			b.Loss.Closed = !slices.ContainsFunc(remaining, func(open backup.Backup) bool { return open.ID == b.ID })
		}
		next.Added = w.mending.added
		kind, message := model.EventNormal, "the site has no open loss"
		if len(remaining) > 0 {
			kind, message = model.EventWarning, fmt.Sprintf("the site's objects conflict with those of backup %s, so that loss stays open", remaining[0].ID)
		}
		records.Enter(next, model.RestoreDone, message)
		return []model.Event{records.EventOf(next, kind, model.ReasonRestoreDone, "the mend has ended: "+message)}, nil
	})
}
