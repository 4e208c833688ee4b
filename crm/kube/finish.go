package kube

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
)

// FinishDeletion stops what remains of a deleted unit, and reports whether nothing is left. Call it until it returns
// true.
//
// If the CRM created the data grid's Deployment itself, without PrepareGrid, the pod has the default grace period, and
// would keep serving for 30 seconds after the unit's functions are gone. So FinishDeletion deletes the pod with a short
// grace period as soon as its Deployment is gone, before Kubernetes does, because only the first deletion sets the
// grace period. If the pod were deleted any earlier, an empty pod would replace it, and writes to that pod would be
// lost.
func (n *Namespace) FinishDeletion(ctx context.Context, id string) (gone bool, err error) {
	u, err := n.remains(ctx, id)
	if err == nil && u.runtime.Metadata.Name != "" && !u.runtime.Metadata.deleting() {
		return false, nil
	}
	for began := time.Now(); err == nil && u.grid() != nil && time.Since(began) < endWait && wait.For(ctx, endPollInterval); {
		u, err = n.remains(ctx, id)
	}
	if err != nil || u.grid() != nil {
		return false, err
	}
	// This list includes pods that have ended. If StopGrid has detached such a pod from its ReplicaSet, nothing else
	// would delete it.
	grids, err := n.pageOfPods(ctx, "app="+gridName(u.base), "")
	if err != nil {
		return false, err
	}
	for i := range grids {
		if grids[i].Metadata.deleting() {
			continue
		}
		if err := n.end(ctx, grids[i].Metadata); err != nil && !errors.Is(err, ErrNotFound) {
			return false, err
		}
	}
	if err := n.endLingering(ctx, grids); err != nil || len(grids) == podsPerPage {
		return false, err
	}
	left, err := list[pod](ctx, n, pods, ownerLabel, runtimeName(id))
	if err == nil && onLostMachines(left) {
		return false, lostMachine(left)
	}
	return err == nil && u.runtime.Metadata.Name == "" && len(u.deployments)+len(left) == 0, err
}

// ErrMachineLost means that a deletion waits only for pods on machines that don't answer. Such an error also matches
// ErrNotYet.
var ErrMachineLost = errors.New("the last pods are on machines that don't answer")

// onLostMachines reports whether there are pods, and all are stopping on machines that don't answer.
func onLostMachines(pods []pod) bool {
	return len(pods) > 0 && !slices.ContainsFunc(pods, func(p pod) bool { return !p.Metadata.deleting() || !p.onLostMachine() })
}

func lostMachine(pods []pod) error {
	return &Error{Kind: ErrNotYet, Message: "its pods are stopping, but " + pods[0].machineReason(), Err: ErrMachineLost}
}

// remains reads what is left of a deleted unit. It also deletes the placeholder Deployments that we created for the
// unit and that the CRM never filled in. They have no owner reference, so Kubernetes would not delete them.
func (n *Namespace) remains(ctx context.Context, id string) (*unit, error) {
	u, err := n.unit(ctx, id)
	if !errors.Is(err, ErrNotFound) {
		return u, err
	}
	u = &unit{base: baseName(runtimeName(id))}
	if u.deployments, err = list[deployment](ctx, n, deployments, ownerLabel, runtimeName(id)); err != nil {
		return nil, err
	}
	prepared, err := list[deployment](ctx, n, deployments, pausedLabel, runtimeName(id))
	if err != nil {
		return nil, err
	}
	if grid, err := get[deployment](ctx, n, deployments, gridName(u.base)); err == nil {
		prepared = append(prepared, grid)
	} else if !errors.Is(err, ErrNotFound) && !errors.Is(err, ErrForbidden) {
		return nil, err
	}
	for i := range prepared {
		if !prepared[i].unwritten() {
			continue
		}
		if err := n.remove(ctx, &prepared[i]); err != nil && !errors.Is(err, ErrForbidden) {
			return nil, err
		}
	}
	return u, nil
}
