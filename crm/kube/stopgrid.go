package kube

import (
	"context"
	"errors"
	"slices"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/internal/wait"
)

// endPollInterval and endWait are the poll interval and the timeout of the wait for Kubernetes to start
// terminating a pod.
const endPollInterval, endWait = 50 * time.Millisecond, time.Second

// StopGrid stops the data grid of a unit that is about to be deleted, and reports whether it is gone. Call it until it
// returns true, and then delete the unit. In the opposite order, the data grid would keep accepting calls for half a
// minute without functions to serve them.
//
// A pod that is deleted directly gets replaced, so normally the Deployment is scaled to zero. But then the ReplicaSet
// deletes the pod with the pod's own grace period, and a later deletion can't shorten that. This is fine if PrepareGrid
// gave the pod a short grace period. Any other pod is first detached from its ReplicaSet, and then deleted with a short
// grace period. The Deployment is paused, so it creates no new ReplicaSet.
func (n *Namespace) StopGrid(ctx context.Context, id string) (gone bool, err error) {
	u, err := n.unit(ctx, id)
	switch {
	case errors.Is(err, ErrNotFound):
		return true, nil
	case err != nil:
		return false, err
	case u.runtime.Metadata.deleting() || u.grid() == nil:
		return true, nil
	}
	grids, err := n.gridPods(ctx, u.base)
	if err != nil || len(grids) == 0 {
		return err == nil, err
	}
	if onLostMachines(grids) {
		return false, lostMachine(grids)
	}
	grid, prepared := u.grid(), endsSoon(grids)
	switch {
	case prepared && grid.Spec.Replicas > 0:
		err = n.apply(ctx, manager, grid, true, map[string]any{"paused": true, "replicas": int64(0)})
	case !prepared && !grid.Spec.Paused:
		err = n.apply(ctx, manager, grid, true, map[string]any{"paused": true})
	}
	for began := time.Now(); err == nil && time.Since(began) < endWait; {
		if !prepared {
			err = n.release(ctx, grids)
		} else if staying(grids) == 0 {
			return false, n.endLingering(ctx, grids)
		}
		if err != nil || !wait.For(ctx, endPollInterval) {
			break
		}
		if grids, err = n.gridPods(ctx, u.base); len(grids) == 0 {
			return err == nil, err
		}
	}
	return false, err
}

// IsUntouched reports whether a unit exists, and neither StopGrid nor TakeVolume has begun to stop its data grid.
func (n *Namespace) IsUntouched(ctx context.Context, id string) (bool, error) {
	u, err := n.unit(ctx, id)
	switch {
	case errors.Is(err, ErrNotFound):
		return false, nil
	case err != nil, u.runtime.Metadata.deleting():
		return false, err
	case u.grid() == nil:
		return true, nil
	}
	grids, err := n.gridPods(ctx, u.base)
	isKept := func(p pod) bool { return !p.Metadata.deleting() && len(p.Metadata.OwnerReferences) > 0 }
	return u.grid().Spec.Replicas > 0 && slices.ContainsFunc(grids, isKept), err
}

// release detaches pods from their ReplicaSets, and deletes the pods that no longer have one.
func (n *Namespace) release(ctx context.Context, grids []pod) error {
	orphan := metav1.DeletePropagationOrphan
	for i := range grids {
		meta := grids[i].Metadata
		var err error
		switch {
		case meta.deleting():
		case len(meta.OwnerReferences) == 0:
			err = n.end(ctx, meta)
		default:
			err = n.of(replicaSets).Delete(ctx, meta.OwnerReferences[0].Name, metav1.DeleteOptions{PropagationPolicy: &orphan})
			err = n.failed("delete", replicaSets, err)
		}
		if err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	return nil
}

// endsSoon reports whether all the pods have the short termination grace period.
func endsSoon(pods []pod) bool {
	return !slices.ContainsFunc(pods, func(p pod) bool { return p.Spec.TerminationGracePeriodSeconds > shortGrace })
}
