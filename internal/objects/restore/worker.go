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
	// lookEvery is how often a worker records its progress, and looks for a reason to stop.
	lookEvery = time.Second
	// retryPause follows an attempt that has to wait or has failed, and stuckPause does so once the restore is stuck.
	retryPause, stuckPause = 500 * time.Millisecond, 10 * time.Second
	// longestPause limits the pause after a transfer that has failed. It doubles, because each one may carry all
	// objects over a slow link.
	longestPause = 5 * time.Minute
)

var errOffline = model.Errorf(model.CodeUnavailable, "the cluster is offline")

// worker takes the steps of one restore. Only run uses its fields, except progress.
type worker struct {
	*Restorer
	term             uint64
	id, key, cluster string
	// turn is one of turns, or nil.
	turns objects.Turns
	turn  *objects.Turn

	progress progress
	// failedTransfers counts the transfers that have failed in this step. hasMoved means that the
	// present attempt has begun one.
	failedTransfers int
	hasMoved        bool
	filling         filling
	mending         mending
	// saved is a backup of replaced objects that their claim does not name yet. unreadableSince is when the
	// attempts to read them began to fail.
	saved           string
	unreadableSince time.Time
}

func (w *worker) run(ctx context.Context) {
	defer w.endTurn()
	w.Changed(w.key)
	for step := model.RestoreStep(""); ctx.Err() == nil; {
		f, err := w.read(ctx, storage.ReadOptions{})
		if err != nil {
			wait.For(ctx, lookEvery)
			continue
		}
		if f.ID != w.id || f.Step.HasEnded() {
			return
		}
		if f.Step != step {
			step, w.failedTransfers = f.Step, 0
			w.mending, w.unreadableSince = mending{}, time.Time{}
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

// attempt works on the recorded step, and pauses if that has to wait. It stops early if the step is overtaken.
func (w *worker) attempt(ctx context.Context, f *facts) {
	ctx, stop := context.WithCancel(ctx)
	var watching sync.WaitGroup
	defer watching.Wait()
	defer stop()
	watching.Go(func() {
		for wait.For(ctx, lookEvery) && w.report(ctx, f) {
		}
		stop()
	})
	w.hasMoved = false
	err := w.take(ctx, f)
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
	if w.hasMoved && !errors.Is(err, kube.ErrNotYet) {
		pause = max(pause, wait.Backoff(w.failedTransfers, time.Second, longestPause))
		w.failedTransfers++
	}
	if pause >= stuckPause {
		w.endTurn()
	}
	if w.report(ctx, f) {
		wait.For(ctx, pause)
	}
}

// take works on the recorded step until it has recorded the next one, or returns why it can't.
func (w *worker) take(ctx context.Context, f *facts) error {
	switch objection := f.objection(); {
	case f.Step == model.RestoreMending && f.ending() != "":
		return w.record(ctx, f, model.RestoreCanceled, f.ending())
	case !f.hasCluster && !f.SwitchedAt.IsZero():
		return w.record(ctx, f, model.RestoreDone, "the replaced objects were not saved, because the cluster was deleted")
	case !f.hasCluster:
		return w.record(ctx, f, model.RestoreCanceled, "the cluster was deleted")
	case f.Step == model.RestoreFilling && objection != "":
		return w.record(ctx, f, model.RestoreCanceling, objection)
	case w.Offline(w.cluster):
		w.endTurn()
		w.unreadableSince = time.Time{}
		return errOffline
	case f.Step == model.RestoreMending:
		return w.mend(ctx, f)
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

// cancel cleans up, and records the end. A record from a backup of the state may not know of its switch, so the
// cluster has the last word.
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

// takeTurn waits until this worker may move objects. It keeps the turn between its transfers, so that a restore
// that has begun ends before others begin.
func (w *worker) takeTurn(ctx context.Context) error {
	if w.turn != nil {
		return nil
	}
	if w.turns.AreTaken() {
		w.progress.restart("waiting for other restores to end")
	}
	w.turn = w.turns.Take(ctx)
	return context.Cause(ctx)
}

func (w *worker) endTurn() {
	if w.turn != nil {
		w.turn.End()
		w.turn = nil
	}
}

// transfer moves objects to or from an isolated data grid. what is the message meanwhile.
func (w *worker) transfer(ctx context.Context, grid model.RunningGrid, what string, move func(*grids.Map) error) error {
	if err := w.takeTurn(ctx); err != nil {
		return err
	}
	grid.Cluster = w.cluster
	m, err := w.Grids.Isolated(ctx, w.key, grid, w.stepAside())
	if err != nil {
		return err
	}
	defer m.Close()
	w.progress.restart(what)
	w.hasMoved = true
	return move(m)
}

// stepAside returns the objects.Output.Slow of the present turn.
func (w *worker) stepAside() func() {
	turn := w.turn
	return func() { turn.StepAside() }
}
