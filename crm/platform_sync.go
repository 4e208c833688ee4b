package crm

import (
	"context"
	"errors"

	"github.com/oprc/oprc-pm/model"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/unitphase"
)

// SyncUnit implements Kubernetes.
func (c *platformClient) SyncUnit(ctx context.Context, from Origin, q unitphase.Question) (unitphase.Verdict, error) {
	f := unitphase.Facts{Question: q}
	err := c.inNamespace(ctx, CallStatus, from, func(ctx context.Context) error { return c.observe(ctx, &f) })
	busy := f.Pods.Knative
	if grid := f.Pods.Grid; err == nil && grid.Guard.Runs {
		busy = busy || c.site == nil // only an agent tells of a change in a guard's report
		// The guard is a sidecar in the data grid's pod that reports on the volume. If it does not answer, that is not
		// a failure of the unit or of its cluster. The next poll asks the guard again.
		if report, err := c.namespace.AskGuard(ctx, grid.Pod); err == nil {
			f.Guard, f.VolumeID = &report.Disk, report.VolumeID
		} else {
			busy = true
		}
	}
	for step := range unitphase.StepCount {
		call := CallChange
		if step == unitphase.VerifyGrid || step == unitphase.VerifyModules {
			call = CallObjects
		}
		if err == nil && f.Needs(step) {
			busy = true
			err = c.inNamespace(ctx, call, from, func(ctx context.Context) error { return c.take(ctx, step, &f) })
		}
	}
	v := unitphase.Decide(f)
	v.Stable = !busy && v.Phase == model.UnitRunning && !v.OldPods
	return v, err
}

// observe reads the state of a unit from Kubernetes into f, and changes nothing in the cluster.
func (c *platformClient) observe(ctx context.Context, f *unitphase.Facts) (err error) {
	if f.Wanted.ID == "" {
		if f.VolumeTaken, err = c.namespace.VolumeTaken(ctx, f.ID); err != nil {
			return err
		}
	}
	if f.Pods, err = c.namespace.ObserveUnit(ctx, f.ID, f.Wanted.Functions); err == nil && !f.Pods.Found {
		return c.fail(CallStatus, ClassNotFound, "it has no resource of that name", nil)
	}
	return err
}

// take performs one step that the unit needs, and adds the step's result to f.
func (c *platformClient) take(ctx context.Context, step unitphase.Step, f *unitphase.Facts) (err error) {
	n := c.namespace
	switch step {
	case unitphase.SyncSecrets:
		err = n.SyncSecrets(ctx, f.ID, f.Wanted.Functions)
	case unitphase.DropCPULimit:
		f.VolumeObstacle, err = asObstacle(n.DropCPULimit(ctx, &f.Pods, f.Wanted.ODGM))
	case unitphase.FallBack:
		f.VolumeObstacle, err = asObstacle(n.DowngradeGuard(ctx, &f.Pods, f.Volume()))
	case unitphase.TakeVolume:
		f.VolumeObstacle, err = asObstacle(n.TakeVolume(ctx, f.ID, f.Volume()))
	case unitphase.Begin:
		err = n.StartGrid(ctx, &f.Pods, f.Volume(), f.Note.Defaults)
	case unitphase.Restore:
		err = n.RecreateMissing(ctx, f.ID, f.Wanted.Functions, f.Volume(), f.Wanted.ODGM)
	case unitphase.Protect:
		err = n.Protect(ctx, &f.Pods)
	case unitphase.WriteNote:
		if err = n.MarkOwner(ctx, &f.Pods, f.Note); err == nil {
			err = n.WriteNote(ctx, &f.Pods, f.Note)
		}
	case unitphase.VerifyGrid:
		if f.GridObstacle, err = asObstacle(n.VerifyGrid(ctx, f.ID, &f.Pods, f.Record.Volume)); f.GridObstacle == nil && err == nil {
			f.ClaimDiffers, err = n.ClaimDiffers(ctx, f.Record.Volume)
		}
	case unitphase.EndTrial:
		hasPassed, failure := f.GridVerdict()
		if err = n.ResolveImageTrial(ctx, &f.Pods, hasPassed, failure); err != nil {
			f.GridObstacle = nil
			f.VolumeObstacle, err = asObstacle(err)
		}
	case unitphase.VerifyModules:
		if f.Modules, err = n.VerifyModules(ctx, f.ModuleQuestion()); errors.Is(err, kube.ErrNotYet) {
			f.Modules.Message = err.Error()
		}
	case unitphase.ReplaceGrid:
		err = n.ReplaceGrid(ctx, f.ID, f.Process())
	}
	if errors.Is(err, kube.ErrNotYet) {
		return nil // the next call takes the step again
	}
	return err
}

// asObstacle separates two kinds of error. An error that describes a problem of the unit is returned as the first
// result. A failure of the request itself is returned as the second.
func asObstacle(err error) (*kube.Error, error) {
	known, is := errors.AsType[*kube.Error](err)
	if is && (errors.Is(known, kube.ErrNotYet) || errors.Is(known, kube.ErrInvalid) || errors.Is(known, kube.ErrNoVolume)) {
		return known, nil
	}
	return nil, err
}
