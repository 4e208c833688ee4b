package kube

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

const (
	// restartedAt is the template annotation whose change makes a Deployment replace its pods, as in kubectl rollout
	// restart. The field manager restartManager owns it.
	restartedAt    = "kubectl.kubernetes.io/restartedAt"
	restartManager = "oprc-pm-restart"
)

// Restart replaces the pod of a data grid on a volume. The new pod gets the data grid image and environment variables
// that the CRM uses now. known is the image that PrepareRestart has returned, or "".
func (n *Namespace) Restart(ctx context.Context, id, known string) error {
	u, err := n.rewritten(ctx, id, known)
	if err != nil {
		return err
	}
	own, err := n.gridPods(ctx, u.base)
	if err != nil {
		return err
	}
	grid, running := u.grid(), gridOf(own)
	if err := n.markRestart(ctx, grid); err != nil {
		return err
	}
	note := imageNote{Proven: grid.imageNote().Proven}
	if note.Proven == "" && running.Ready && running.Image != grid.gridImage() {
		note.Proven = running.Image
	}
	if note != grid.imageNote() {
		if err := n.setImage(ctx, grid, grid.gridImage(), note); err != nil {
			return err
		}
	}
	return n.replaceGridPod(ctx, grid)
}

// rewritten makes the CRM rewrite the paused Deployment of a data grid, and returns the updated unit. That is the only
// way to learn which data grid image and settings the CRM uses now. It skips the rewrite if the Deployment's image
// already equals the parameter known.
func (n *Namespace) rewritten(ctx context.Context, id, known string) (*unit, error) {
	u, err := n.restartable(ctx, id)
	if err == nil {
		err = n.pauseGrid(ctx, u)
	}
	if err != nil || u.grid().gridImage() == known {
		return u, err
	}
	if err := n.prepareFunctions(ctx, u, u.runtime.Spec.Functions); err != nil {
		return nil, err
	}
	before := u.runtime.Metadata.Generation
	err = n.merge(ctx, u.runtime.Metadata.Name, map[string]any{"spec": map[string]any{"addons": askAgain(u.runtime.Spec.Addons)}})
	for err == nil && u.runtime.Status.ObservedGeneration <= before {
		if !wait.For(ctx, 4*endPollInterval) {
			return nil, notYet("the CRM has not processed the change of ClassRuntime %s yet", u.runtime.Metadata.Name)
		}
		u, err = n.restartable(ctx, id)
	}
	return u, err
}

// replaceGridPod resumes the Deployment of a data grid whose template has changed.
func (n *Namespace) replaceGridPod(ctx context.Context, grid *deployment) error {
	if err := n.deleteEndedPods(ctx, grid); err != nil {
		return err
	}
	if err := n.pullOnlyIfAbsent(ctx, grid, grid.Spec.Template.Spec.grid()); err != nil {
		return err
	}
	note := noteOf(grid.Metadata)
	if err := n.addGuard(ctx, grid, note.Volume, note.Defaults); err != nil {
		return err
	}
	return n.apply(ctx, manager, grid, true, map[string]any{})
}

// deleteEndedPods deletes the terminated pods that an eviction or a shutdown has left behind. Call it before a
// Deployment's pod is replaced. With the strategy Recreate, Kubernetes reconciles a Deployment again when its last pod
// is gone, and it counts terminated pods too. So if they remained, Kubernetes would stop the running pod, and start no
// new one for minutes.
func (n *Namespace) deleteEndedPods(ctx context.Context, d *deployment) error {
	for deleted := podsPerPage; deleted == podsPerPage; {
		left, err := n.pageOfPods(ctx, d.selector(), endedPods)
		if err != nil {
			return err
		}
		deleted = 0
		for _, p := range slices.DeleteFunc(left, func(p pod) bool { return !p.ended() || p.Metadata.deleting() }) {
			if err := n.end(ctx, p.Metadata); err == nil {
				deleted++
			} else if !errors.Is(err, ErrNotFound) {
				return err
			}
		}
	}
	return nil
}

// markRestart changes the template of a Deployment, so that its pods are replaced.
func (n *Namespace) markRestart(ctx context.Context, d *deployment) error {
	d.Metadata.ResourceVersion = "" // its status may change all the time
	mark := map[string]any{restartedAt: time.Now().UTC().Format(time.RFC3339Nano)}
	return n.apply(ctx, restartManager, d, true, map[string]any{"template": map[string]any{"metadata": map[string]any{"annotations": mark}}})
}

// restartable reads a unit and checks that its data grid can stop without losing objects.
func (n *Namespace) restartable(ctx context.Context, id string) (*unit, error) {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return nil, err
	}
	grid := u.grid()
	if grid == nil || grid.waits() || grid.Spec.Replicas == 0 {
		return nil, notYet("the unit has no data grid now")
	}
	name := grid.Spec.Template.Spec.claim()
	if name == "" {
		return nil, invalid("the data grid has no volume, so a restart would lose its objects")
	}
	_, err = n.liveClaim(ctx, model.BaseClaim(name))
	return u, err
}
