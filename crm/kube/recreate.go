package kube

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

const (
	// askedAnnotation is changed on a ClassRuntime (the CRM's custom resource for a unit) whose Kubernetes objects are
	// all missing, to make the CRM reconcile it.
	askedAnnotation = "oprc-pm/asked-again"
	// askedAddon is a dummy add-on that no CRM knows. Adding it to a ClassRuntime's spec, or removing it, makes the CRM
	// rewrite the unit's objects.
	askedAddon = "oprc-pm-asked-again"
)

// RecreateMissing makes the CRM recreate the missing parts of a unit. It does nothing if no part
// is missing, or if the CRM already has work pending for the unit.
//
// The CRM reconciles a ClassRuntime whenever it changes. But if some of its objects exist, the CRM
// creates nothing unless the spec changed. In that case RecreateMissing changes a value in the
// spec that the CRM ignores. functions is the desired spec of the unit's functions, and settings
// supplies the data grid's limits.
func (n *Namespace) RecreateMissing(ctx context.Context, id string, functions []model.FunctionDeploymentSpec, volume *model.UnitVolume, settings *model.UnitODGM) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	// The ClassRuntime of a new unit names a function's secrets only once the function has started. Until then, take
	// them from the caller's spec.
	known := slices.Clone(u.runtime.Spec.Functions)
	if functions = u.asWritten(functions); sameGrid(known, functions) {
		for i := range known {
			if !known[i].HasSecrets() {
				known[i] = functions[i]
			}
		}
	}
	if err := n.prepareFunctions(ctx, u, known); err != nil {
		return err
	}
	grid := u.grid()
	if grid != nil && (grid.mayWaitForEver() || grid.Spec.Replicas == 0) {
		pods, err := n.gridPods(ctx, u.base)
		if err != nil || len(pods) > 0 {
			return err
		}
		// The data grid's Deployment is paused or scaled to 0, and has no pod that we must protect. Drop those
		// settings, so that it starts a new pod.
		return n.apply(ctx, manager, grid, true, map[string]any{})
	}
	complete := !u.lacksFunction() && (grid != nil || !u.wantsGrid())
	if complete || u.runtime.Status.ObservedGeneration != u.runtime.Metadata.Generation {
		return nil
	}
	if grid != nil {
		if err := n.pauseGrid(ctx, u); err != nil {
			return err
		}
	} else if err := n.awaitEnd(ctx, u); err != nil {
		return err
	} else if u.wantsGrid() && u.runtime.Spec.Class != "" {
		if err := n.prepareAgain(ctx, u, volume, settings, known); err != nil {
			return err
		}
	}
	name, phase := u.runtime.Metadata.Name, u.runtime.Status.Phase
	if len(u.deployments)+len(u.services) == 0 && phase != "applying" && phase != "progressing" {
		asked := map[string]any{askedAnnotation: u.runtime.Metadata.ResourceVersion}
		return n.merge(ctx, name, map[string]any{"metadata": map[string]any{"annotations": asked}})
	}
	return n.merge(ctx, name, map[string]any{"spec": map[string]any{"addons": askAgain(u.runtime.Spec.Addons)}})
}

// prepareAgain does the work of PrepareGrid for a unit whose data grid Deployment was deleted. A missing
// PersistentVolumeClaim is no error here; the status of the new pod reports it.
func (n *Namespace) prepareAgain(ctx context.Context, u *unit, volume *model.UnitVolume, settings *model.UnitODGM, functions []model.FunctionDeploymentSpec) error {
	name := ""
	if volume != nil {
		c, err := n.findClaim(ctx, volume.Claim)
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
		name = cmp.Or(c.Metadata.Name, volume.Claim)
	}
	if err := n.prepare(ctx, u.runtime.Metadata.Name, u.runtime.Spec.Class, name, settings, functions); volume != nil || settings.HasLimits() || !errors.Is(err, ErrForbidden) {
		return err
	}
	return nil
}

// awaitEnd returns ErrNotYet while the pod of a deleted data grid Deployment is still terminating, because that pod
// keeps serving for a while. If a second pod started next to it, callers would keep calling the first one forever, even
// after it is gone.
func (n *Namespace) awaitEnd(ctx context.Context, u *unit) error {
	if !u.wantsGrid() {
		return nil
	}
	grids, err := n.gridPods(ctx, u.base)
	if err != nil {
		return err
	}
	if len(grids) == staying(grids) {
		return nil
	}
	if err := n.endLingering(ctx, grids); err != nil {
		return err
	}
	return notYet("the deleted data grid is still stopping")
}

// askAgain adds askedAddon to a list of add-ons, or removes it. The result differs but means the same, so it makes the
// CRM reconcile.
func askAgain(addons []string) []string {
	if addons == nil {
		// This is the CRM's default for a missing list.
		addons = []string{"odgm"}
	}
	if i := slices.Index(addons, askedAddon); i >= 0 {
		return slices.Delete(slices.Clone(addons), i, i+1)
	}
	return append(slices.Clone(addons), askedAddon)
}
