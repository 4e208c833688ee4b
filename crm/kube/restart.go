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
	// restartedAt is the annotation that replaces pods, the same one that kubectl rollout restart
	// uses. restartManager owns it.
	restartedAt    = "kubectl.kubernetes.io/restartedAt"
	restartManager = "oprc-pm-restart"
)

// Restart replaces the pod of a data grid on a volume. It first makes the CRM rewrite the
// Deployment, so that the new pod gets the CRM's current image and variables.
func (n *Namespace) Restart(ctx context.Context, id string) error {
	u, err := n.restartable(ctx, id)
	if err == nil {
		err = n.hold(ctx, u)
	}
	if err == nil {
		err = n.prepareFunctions(ctx, u, u.runtime.Spec.Functions)
	}
	if err != nil {
		return err
	}
	before := u.runtime.Metadata.Generation
	if err := n.merge(ctx, u.runtime.Metadata.Name, map[string]any{"spec": map[string]any{"addons": askAgain(u.runtime.Spec.Addons)}}); err != nil {
		return err
	}
	for u.runtime.Status.ObservedGeneration <= before {
		if !wait.For(ctx, 4*endLook) {
			return notYet("the CRM has not processed the change of ClassRuntime %s yet", u.runtime.Metadata.Name)
		}
		if u, err = n.restartable(ctx, id); err != nil {
			return err
		}
	}
	grid := u.grid()
	if err := n.markRestart(ctx, grid); err != nil {
		return err
	}
	return n.replaceGridPod(ctx, grid)
}

// replaceGridPod resumes the Deployment of a data grid whose template has changed.
func (n *Namespace) replaceGridPod(ctx context.Context, grid *deployment) error {
	if err := n.deleteEndedPods(ctx, grid); err != nil {
		return err
	}
	if err := n.pullOnlyIfAbsent(ctx, grid, grid.Spec.Template.Spec.grid()); err != nil {
		return err
	}
	if err := n.addGuard(ctx, grid, noteOf(grid.Metadata).Volume); err != nil {
		return err
	}
	return n.apply(ctx, manager, grid, true, map[string]any{})
}

// deleteEndedPods deletes the pods of a data grid that an eviction or a shutdown has left, before its pod is
// replaced. With the strategy Recreate, Kubernetes looks at a Deployment again when its last pod is gone, and it counts
// those pods too. So it would stop the data grid, and start no new one for minutes.
func (n *Namespace) deleteEndedPods(ctx context.Context, grid *deployment) error {
	for deleted := podsPerPage; deleted == podsPerPage; {
		left, err := n.pageOfPods(ctx, "app="+grid.Metadata.Name, endedPods)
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

// Renew resumes the Deployment of an outdated data grid. Protect pauses it again.
func (n *Namespace) Renew(ctx context.Context, id string) error {
	u, err := n.restartable(ctx, id)
	if err != nil {
		return err
	}
	return n.replaceGridPod(ctx, u.grid())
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

// outdated reports whether a paused data grid on a volume should run a different image than it
// does. Other differences don't count, because the CRM writes the same variables in a different
// order each time.
func (d *deployment) outdated(pods []pod) bool {
	template := pod{Spec: d.Spec.Template.Spec}
	return d.Spec.Paused && template.Spec.claim() != "" && d.Status.UpdatedReplicas == 0 &&
		len(pods) == 1 && !pods[0].Metadata.deleting() && pods[0].image(gridContainer) != template.image(gridContainer)
}
