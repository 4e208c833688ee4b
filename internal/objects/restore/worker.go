package restore

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/internal/objects/grids"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// reportInterval is how often a worker stores its progress, and checks whether it must stop.
	reportInterval = time.Second
	// retryPause is the delay after an attempt that failed or has to wait for the cluster. stuckPause replaces it once
	// the restore is stuck.
	retryPause, stuckPause = 500 * time.Millisecond, 10 * time.Second
	// maxRetryDelay limits the delay after a failed transfer. The delay doubles with each failure, because each
	// transfer may send all objects over a slow link.
	maxRetryDelay = 5 * time.Minute
)

var errOffline = model.Errorf(model.CodeUnavailable, "the cluster is offline")

// worker runs the steps of one restore. Only the goroutine of its run method uses the mutable fields, except progress.
type worker struct {
	*Restorer
	term             uint64
	id, key, cluster string
	// semaphore limits how many restores transfer objects at a time. slot is the slot that this worker holds in it, or
	// nil.
	semaphore objects.Semaphore
	slot      *objects.Permit

	progress progress
	// failedTransfers counts the transfers that have failed in this step. hasBegunTransfer means that the current
	// attempt has begun a transfer.
	failedTransfers  int
	hasBegunTransfer bool
	filling          filling
	recovery         recoveryState
	// A restore moves the data grid to a new claim (PersistentVolumeClaim), and backs up the objects on the old one.
	// saved is the id of that backup, kept here until the old claim is annotated with it. unreadableSince is when the
	// attempts to read the old claim began to fail.
	saved           string
	unreadableSince time.Time
}

func (w *worker) run(ctx context.Context) {
	defer w.releaseSlot()
	w.OnChange(w.key)
	for step := model.RestoreStep(""); ctx.Err() == nil; {
		f, err := w.read(ctx, storage.ReadOptions{})
		if err != nil {
			wait.For(ctx, reportInterval)
			continue
		}
		if f.ID != w.id || f.Step.HasEnded() {
			return
		}
		if f.Step != step {
			step, w.failedTransfers = f.Step, 0
			w.recovery, w.unreadableSince = recoveryState{}, time.Time{}
			w.progress.begin()
		}
		w.attempt(ctx, &f)
	}
}

func (w *worker) read(ctx context.Context, opts storage.ReadOptions) (f facts, err error) {
	ctx, cancel := context.WithTimeout(ctx, storeTimeout)
	defer cancel()
	return storage.Query(ctx, w.Archive.Store, opts, func(r storage.Reader) (facts, error) { return readFacts(r, w.key, w.cluster) })
}

// attempt makes one attempt at the recorded step, and pauses afterwards if the step failed or has to wait. It stops
// early if the record or the unit changes meanwhile, as when a user cancels the restore.
func (w *worker) attempt(ctx context.Context, f *facts) {
	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() {
		for wait.For(ctx, reportInterval) && w.report(ctx, f) {
		}
		stop()
	})
	w.hasBegunTransfer = false
	err := w.runStep(ctx, f)
	if refusal, is := errors.AsType[*kube.Error](err); is && errors.Is(err, kube.ErrNotSwitched) {
		err = w.record(ctx, f, model.RestoreCanceling, refusal.Message)
	}
	if err == nil || ctx.Err() != nil {
		return
	}
	pause := retryPause
	if isNew := w.progress.fail(w.explain(err)); isNew && !errors.Is(err, kube.ErrNotYet) {
		w.Archive.Logger.Warn("restore of objects failed, will retry", "deployment", w.key, "cluster", w.cluster, "step", f.Step, "err", err, "cause", errors.Unwrap(err))
	}
	if _, _, isStuck := w.progress.state(); isStuck {
		pause = stuckPause
	}
	if w.hasBegunTransfer && !errors.Is(err, kube.ErrNotYet) {
		pause = max(pause, wait.Backoff(w.failedTransfers, time.Second, maxRetryDelay))
		w.failedTransfers++
	}
	if pause >= stuckPause {
		w.releaseSlot()
	}
	if w.report(ctx, f) {
		wait.For(ctx, pause)
	}
}

// runStep works on the recorded step until it has recorded the next step, or returns why it can't.
func (w *worker) runStep(ctx context.Context, f *facts) error {
	switch objection := f.objection(); {
	case f.Step == model.RestoreMending && f.ending() != "":
		return w.record(ctx, f, model.RestoreCanceled, f.ending())
	case !f.hasCluster && !f.SwitchedAt.IsZero():
		return w.record(ctx, f, model.RestoreDone, "the replaced objects were not saved, because the cluster was deleted")
	case !f.hasCluster:
		return w.record(ctx, f, model.RestoreCanceled, "the cluster was deleted")
	case f.Step == model.RestoreFilling && objection != "":
		return w.record(ctx, f, model.RestoreCanceling, objection)
	case f.Step == model.RestoreFilling && f.Merge != nil:
		return w.merge(ctx, f)
	case w.IsOffline(w.cluster):
		w.releaseSlot()
		w.unreadableSince = time.Time{}
		return errOffline
	case f.Step == model.RestoreMending:
		return w.recoverLosses(ctx, f)
	}
	unit := model.DeploymentUnit{ID: f.Unit, DeploymentKey: w.key, PackageName: f.deployment.PackageName, ClassKey: f.deployment.ClassKey, Volume: &f.Volume}
	if f.Step == model.RestoreSaving {
		unit.ID = cmp.Or(f.newestUnit().CRMID, unit.ID) // a rollback may have replaced it
	}
	site, err := w.Clusters.Restoration(w.cluster, kube.RestoreTarget{ID: w.id, Claim: f.Claim, Unit: unit})
	if err != nil {
		return err
	}
	switch f.Step {
	case model.RestoreFilling:
		return w.fill(ctx, f, site)
	case model.RestoreSwitching:
		if err := site.Switch(ctx, f.objection()); err != nil {
			return err
		}
		return w.record(ctx, f, model.RestoreSaving, "")
	case model.RestoreSaving:
		return w.finish(ctx, f, site)
	default:
		return w.cancel(ctx, f, site)
	}
}

// cancel cleans up in the cluster, and records the end of the restore. If the data grid has already moved to the new
// claim, the restore continues instead. cancel asks the cluster about that, because the record may be outdated if the
// control plane was restored from a backup.
func (w *worker) cancel(ctx context.Context, f *facts, site *kube.Restoration) error {
	if err := site.Discard(ctx); err != nil {
		return err
	}
	if !f.SwitchedAt.IsZero() {
		return w.record(ctx, f, model.RestoreDone, notSaved(f, f.Message))
	}
	switch hasSwitched, err := site.HasSwitched(ctx); {
	case err != nil:
		return err
	case hasSwitched:
		return w.record(ctx, f, model.RestoreSwitching, "")
	}
	return w.record(ctx, f, model.RestoreCanceled, f.Message)
}

// acquireSlot waits for a slot in the semaphore that limits transfers of objects. The worker keeps the slot between its
// transfers, so that a restore that has begun ends before others begin.
func (w *worker) acquireSlot(ctx context.Context) error {
	if w.slot != nil {
		return nil
	}
	if w.semaphore.IsFull() {
		w.progress.restart("waiting for other restores to end")
	}
	w.slot = w.semaphore.Acquire(ctx)
	return context.Cause(ctx)
}

func (w *worker) releaseSlot() {
	if w.slot != nil {
		w.slot.Release()
		w.slot = nil
	}
}

// transfer connects to the temporary, isolated data grid that the restore runs on a claim, and calls move to write or
// read its objects. what is the status message during the transfer.
func (w *worker) transfer(ctx context.Context, grid model.RunningGrid, what string, move func(*grids.Map) error) error {
	if err := w.acquireSlot(ctx); err != nil {
		return err
	}
	grid.Cluster = w.cluster
	m, err := w.Grids.OpenIsolated(ctx, w.key, grid, w.yieldSlotFunc())
	if err != nil {
		return err
	}
	defer m.Close()
	w.progress.restart(what)
	w.hasBegunTransfer = true
	return move(m)
}

// yieldSlotFunc returns a callback for objects.Output.OnSlow. The callback lets another restore use this worker's slot
// while this one waits for a slow site.
func (w *worker) yieldSlotFunc() func() {
	turn := w.slot
	return func() { turn.YieldSlot() }
}
