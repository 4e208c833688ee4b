package kube

import (
	"context"
	"errors"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// softManager owns how functions come and go, apart from the rest.
	softManager = "oprc-pm-keep"
	// probeSeconds is how often a function is asked whether it listens, and
	// stopSeconds how long one goes on that is to end: callers learn of it late.
	probeSeconds, stopSeconds = 1, 5
	// shortGrace ends a data grid that no longer counts. By itself it answers for
	// another 30 seconds.
	shortGrace = 1
)

// Protect is for a unit that has just come up: from then on no change ends its
// data grid, and its functions come and go without failed invocations. The CRM
// often makes a new unit twice; what is left of the first data grid is ended.
func (n *Namespace) Protect(ctx context.Context, id string) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	if err := n.hold(ctx, u); err != nil {
		return err
	}
	if err := n.endSurplus(ctx, u); err != nil {
		return err
	}
	for i := range u.runtime.Spec.Functions {
		d := u.function(i)
		if d == nil || len(d.Spec.Template.Spec.function().Ports) == 0 {
			continue
		}
		if err := n.soften(ctx, d, d.Spec.Template.Spec.function().Ports[0].ContainerPort); err != nil {
			return err
		}
	}
	return nil
}

// hold keeps the pod of a unit's data grid whatever the CRM writes into its
// Deployment, by pausing that. It must not be paused before it has a pod, since
// none would come, nor while one replaces another: Kubernetes would still end the
// old one, or leave both.
func (n *Namespace) hold(ctx context.Context, u *unit) error {
	grid := u.grid()
	switch {
	case !u.wantsGrid():
		return nil
	case grid == nil:
		return notYet("the unit has no data grid yet")
	case grid.Spec.Paused:
		return nil
	case grid.Spec.Replicas == 0, grid.Status.Replicas == 0 && find(grid.Status.Conditions, "ReplicaFailure").Status == "True":
		// There is none, nor will there be: nothing to keep, and perhaps the change
		// is what makes room for it.
		return nil
	case !grid.settled():
		return notYet("the unit's data grid is being made or replaced")
	}
	return n.apply(ctx, manager, grid, true, map[string]any{"paused": true})
}

// endSurplus ends data grids that are about to end, and would go on answering,
// beside the one that runs.
func (n *Namespace) endSurplus(ctx context.Context, u *unit) error {
	if !u.wantsGrid() {
		return nil
	}
	grids, err := n.gridPods(ctx, u.base)
	if err != nil {
		return err
	}
	switch stay := staying(grids); {
	case stay == 0:
		return notYet("the unit has no data grid yet")
	case stay > 1:
		// Somebody paused the Deployment in the middle of a replacement.
		return notYet("%d data grids of the unit run side by side", stay)
	}
	return n.endLingering(ctx, grids)
}

// staying counts the pods that are not about to end.
func staying(pods []pod) int {
	count := 0
	for i := range pods {
		if !pods[i].Metadata.deleting() {
			count++
		}
	}
	return count
}

func (n *Namespace) gridPods(ctx context.Context, base string) ([]pod, error) {
	return list[pod](ctx, n, pods, "app", gridName(base))
}

// endLingering ends those pods soon that are about to end anyway. Any other one
// would be replaced by its ReplicaSet, with an empty one.
func (n *Namespace) endLingering(ctx context.Context, pods []pod) error {
	for i := range pods {
		meta := pods[i].Metadata
		if !meta.deleting() || meta.DeletionGracePeriodSeconds <= shortGrace {
			continue
		}
		if err := n.end(ctx, meta); err != nil && !errors.Is(err, ErrNotFound) {
			return err
		}
	}
	return nil
}

func (n *Namespace) end(ctx context.Context, meta metadata) error {
	grace, uid := int64(shortGrace), types.UID(meta.UID)
	err := n.of(pods).Delete(ctx, meta.Name, metav1.DeleteOptions{
		GracePeriodSeconds: &grace, Preconditions: &metav1.Preconditions{UID: &uid},
	})
	return n.failed("delete", pods, err)
}

// soften gives a function's pods a readiness probe, so that an old one stays until
// its successor listens, and a pause before they end. What somebody else has set
// there stays. d may be nil: a function may have no Deployment.
func (n *Namespace) soften(ctx context.Context, d *deployment, port int64) error {
	if d == nil {
		return nil
	}
	c := d.Spec.Template.Spec.function()
	fields := map[string]any{"name": "function"}
	changed := false
	if c.ReadinessProbe == nil || c.ReadinessProbe.isOurs() {
		fields["readinessProbe"] = map[string]any{"tcpSocket": map[string]any{"port": port}, "periodSeconds": int64(probeSeconds)}
		changed = c.ReadinessProbe == nil || c.ReadinessProbe.TCPSocket.Port != any(port)
	}
	sleep, _ := c.Lifecycle.PreStop["sleep"].(map[string]any)
	if len(c.Lifecycle.PreStop) == 0 || sleep["seconds"] == any(int64(stopSeconds)) {
		fields["lifecycle"] = map[string]any{"preStop": map[string]any{"sleep": map[string]any{"seconds": int64(stopSeconds)}}}
		changed = changed || len(c.Lifecycle.PreStop) == 0
	}
	if !changed {
		return nil
	}
	spec := map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{fields}}}}
	err := n.apply(ctx, softManager, d, false, spec)
	if refusesSleep(err) {
		delete(fields, "lifecycle")
		err = n.apply(ctx, softManager, d, false, spec)
	}
	return err
}

// refusesSleep tells that Kubernetes is older than 1.30. 1.29 drops the sleep and then misses a
// handler (422); earlier ones don't know the field (500).
func refusesSleep(err error) bool {
	refusal, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && strings.Contains(refusal.Error(), "lifecycle.preStop")
}

// isOurs tells whether a probe looks like the one that soften sets.
func (p *probe) isOurs() bool { return p.TCPSocket != nil && p.PeriodSeconds == probeSeconds }
