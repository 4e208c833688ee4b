package kube

import (
	"context"
	"errors"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

const (
	// askedAnnotation is on a ClassRuntime of which all was missing.
	askedAnnotation = "oprc-pm/asked-again"
	// askedAddon is a name among the add-ons of a ClassRuntime that no CRM knows.
	askedAddon = "oprc-pm-asked-again"
)

// Restore has the CRM make again what is missing of a unit. Nothing is done where
// nothing is missing, or the CRM has something to do for the unit anyway.
//
// The CRM looks at a resource whenever it changes, but makes nothing for one of
// which something is there unless its specification changed: then a word changes
// that means nothing to it.
func (n *Namespace) Restore(ctx context.Context, id string, volume *model.UnitVolume) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	grid := u.grid()
	if grid != nil && (grid.mayWaitForEver() || grid.Spec.Replicas == 0) {
		pods, err := n.gridPods(ctx, u.base)
		if err != nil || len(pods) > 0 {
			return err
		}
		// There is nothing to keep, and so one may come.
		return n.apply(ctx, manager, grid, true, map[string]any{})
	}
	complete := !u.lacksFunction() && (grid != nil || !u.wantsGrid())
	if complete || u.runtime.Status.ObservedGeneration != u.runtime.Metadata.Generation {
		return nil
	}
	if grid != nil {
		if err := n.hold(ctx, u); err != nil {
			return err
		}
	} else if err := n.awaitEnd(ctx, u); err != nil {
		return err
	} else if u.wantsGrid() && u.runtime.Spec.Class != "" {
		if err := n.prepare(ctx, u.runtime.Metadata.Name, u.runtime.Spec.Class, volume); err != nil && (volume != nil || !errors.Is(err, ErrForbidden)) {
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

// awaitEnd is for a unit whose data grid's Deployment was deleted: the pod goes on
// answering for a while. With a second one beside it callers would go on asking the
// first when it is gone, for good.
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
	return notYet("the data grid that was deleted is ending")
}

// askAgain returns add-ons that mean the same and are not the same.
func askAgain(addons []string) []string {
	if addons == nil {
		// What the CRM takes for no list.
		addons = []string{"odgm"}
	}
	if i := slices.Index(addons, askedAddon); i >= 0 {
		return slices.Delete(slices.Clone(addons), i, i+1)
	}
	return append(slices.Clone(addons), askedAddon)
}
