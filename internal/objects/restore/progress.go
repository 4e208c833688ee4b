package restore

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects/backup"
	"github.com/oprc/oprc-pm/internal/objects/restore/records"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// stuckAfter is how long attempts may fail or wait without progress until the restore is reported as stuck.
const stuckAfter = time.Minute

// progress is the status of a worker's current step, which the worker copies to the restore's record.
type progress struct {
	// mu guards the fields below.
	mu      sync.Mutex
	message string
	objects int
	// farthest holds the highest object count that each transfer has reached, keyed by its status message. Only a
	// higher count is progress.
	farthest map[string]int
	// failingSince is when an attempt first failed or had to wait since the last progress, or zero.
	failingSince time.Time
}

// begin resets the progress for a new step.
func (p *progress) begin() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.message, p.objects, p.farthest, p.failingSince = "", 0, map[string]int{}, time.Time{}
}

// restart sets the status message and resets the object count, as when a transfer begins.
func (p *progress) restart(message string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.message, p.objects = message, 0
}

func (p *progress) add(objects int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.objects += objects; p.objects > p.farthest[p.message] {
		p.farthest[p.message], p.failingSince = p.objects, time.Time{}
	}
}

// move records progress that can't be counted in objects, so that the restore is not reported as stuck.
func (p *progress) move() {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failingSince = time.Time{}
}

// fail records why an attempt has ended, and reports whether the message differs from the previous one.
func (p *progress) fail(message string) (isNew bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isNew = p.message != message
	if p.message, p.objects = message, 0; p.failingSince.IsZero() {
		p.failingSince = time.Now()
	}
	return isNew
}

func (p *progress) state() (message string, objects int, isStuck bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.message, p.objects, !p.failingSince.IsZero() && time.Since(p.failingSince) >= stuckAfter
}

// explain describes an error in a form that users with the viewer role may see.
func (w *worker) explain(err error) string {
	if old, is := errors.AsType[unsavedError](err); is {
		return w.explain(old.error) + "; " + old.advice
	}
	if known, is := errors.AsType[*kube.Error](err); is {
		return crm.Printable(known.Message)
	}
	return backup.ViewerMessage(err)
}

// report stores the worker's progress in the restore's record. began is the replicated state as it was at the start of
// the running attempt. report returns false if that state has since changed in a way that must stop the attempt.
func (w *worker) report(ctx context.Context, began *facts) (goesOn bool) {
	f, err := w.read(ctx, storage.ReadOptions{Consistency: storage.Stale})
	switch {
	case err != nil:
		return true
	case f.ID != w.id || f.Step != began.Step:
		return false
	case f.Step == model.RestoreFilling && f.objection() != began.objection(), f.ending() != began.ending():
		return false
	}
	next := f.ObjectRestore
	message, objects, isStuck := w.progress.state()
	if next.Objects, next.Stuck = objects, isStuck; f.Step != model.RestoreCanceling { // that step keeps its reason
		next.Message = message
	}
	if next.Message == f.Message && next.Objects == f.Objects && next.Stuck == f.Stuck {
		return true
	}
	var events []model.Event
	if isStuck && !f.Stuck {
		events = append(events, records.NewEvent(&next, model.EventWarning, model.ReasonRestoreStuck, "the restore is stuck, and keeps trying: "+message))
	}
	_ = w.store(ctx, &f.ObjectRestore, next, events...) // the next report tries again
	return true
}

// advance applies change to the restore's record, and stores the record with the events that change returns. It does
// nothing if the record has moved on from began.Step.
func (w *worker) advance(ctx context.Context, began *facts, change func(now *facts, next *storage.ObjectRestore) ([]model.Event, error)) error {
	f, err := w.read(ctx, storage.ReadOptions{Consistency: storage.Stale})
	if err != nil || f.ID != w.id || f.Step != began.Step {
		return err // a user has canceled it meanwhile
	}
	next := f.ObjectRestore
	events, err := change(&f, &next)
	if err != nil {
		return err
	}
	return w.store(ctx, &f.ObjectRestore, next, events...)
}

// record moves the restore to its next step.
func (w *worker) record(ctx context.Context, began *facts, step model.RestoreStep, message string) error {
	return w.advance(ctx, began, func(f *facts, next *storage.ObjectRestore) (events []model.Event, _ error) {
		records.SetStep(next, step, message)
		switch step {
		case model.RestoreSwitching:
			next.VolumeID = w.filling.volumeID
		case model.RestoreSaving:
			next.SwitchedAt = time.Now().UTC()
			if f.presentRestored != f.Restored {
				// The control plane was restored from a backup that contained this record, so the data grid may have
				// moved to the restored volume long ago. Use the time of the request instead of the current time, so
				// that the backups of objects made since then still count as the latest.
				next.SwitchedAt = f.RequestedAt
			}
			events = append(events, records.NewEvent(next, model.EventNormal, model.ReasonRestoreSwitched, "the data grid moves to claim "+f.Claim+", which has the objects of backup "+f.Backup.ID))
		case model.RestoreDone, model.RestoreMending:
			kind := model.EventNormal
			next.SavedAs = w.saved
			if w.saved == "" {
				kind = model.EventWarning
			}
			events = append(events, records.NewEvent(next, kind, model.ReasonRestoreDone, "backup "+f.Backup.ID+" is restored; "+message))
		case model.RestoreCanceled:
			events = append(events, records.CanceledEvent(next, cmp.Or(message, f.Message)))
		default:
		}
		return events, nil
	})
}

func (w *worker) store(ctx context.Context, old *storage.ObjectRestore, next storage.ObjectRestore, events ...model.Event) error {
	command, err := old.Replace(next, events...)
	if err == nil {
		err = w.apply(ctx, w.term, command)
	}
	if next.Step != old.Step || next.Stuck != old.Stuck {
		w.OnChange(w.key) // also after an error, which leaves the outcome open
	}
	return err
}
