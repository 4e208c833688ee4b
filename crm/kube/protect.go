package kube

import (
	"context"
	"errors"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
)

const (
	// softManager is a separate field manager for the settings that let functions start and stop
	// gracefully.
	softManager = "oprc-pm-keep"
	// probeSeconds is the interval of a function's readiness probe. stopSeconds is how long a
	// terminating function keeps running, because callers learn of the termination late.
	probeSeconds, stopSeconds = 1, 5
	// shortGrace is the termination grace period of a data grid, in seconds. With the default, an obsolete data grid
	// would keep serving for 30 seconds.
	shortGrace = 1
)

// Protect is called once a unit has started. It pauses the data grid's Deployment, so that no later change stops the
// data grid. It gives the functions readiness probes and preStop hooks, so that they are replaced without failed
// invocations. The CRM often rewrites a new unit's Deployments right after creating them, which starts a second data
// grid pod. So Protect also stops what is left of the first pod.
func (n *Namespace) Protect(ctx context.Context, s *State) error {
	u := s.seen
	if u == nil {
		return errBeingDeleted
	}
	if err := n.pauseGrid(ctx, u); err != nil {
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
		if err := n.addProbeAndPreStop(ctx, d, d.Spec.Template.Spec.function().Ports[0].ContainerPort); err != nil {
			return err
		}
	}
	// A function that got its probe just now gets new pods. So the unit counts as protected only if the probes were
	// already there; otherwise the next ObserveUnit decides.
	s.Protected = s.softened && u.grid() != nil && u.grid().Spec.Paused
	return nil
}

// pauseGrid pauses the Deployment of a unit's data grid, so that its pod survives whatever the CRM writes. The
// Deployment must not be paused before it has a pod, or it would never get one. Nor may it be paused while one pod
// replaces another: Kubernetes would still stop the old pod, or keep both.
func (n *Namespace) pauseGrid(ctx context.Context, u *unit) error {
	grid := u.grid()
	switch {
	case !u.wantsGrid():
		return nil
	case grid == nil:
		return notYet("the unit has no data grid yet")
	case grid.Spec.Paused:
		return nil
	case grid.Spec.Replicas == 0, grid.Status.Replicas == 0 && find(grid.Status.Conditions, "ReplicaFailure").Status == "True":
		// There is no pod and none is coming, so there is no pod to protect. Leave the Deployment unpaused: the coming
		// change may even be what lets a pod start.
		return nil
	case !grid.settled():
		return notYet("the unit's data grid is being created or replaced")
	}
	err := n.apply(ctx, manager, grid, true, map[string]any{"paused": true})
	grid.Spec.Paused = err == nil
	return err
}

// endSurplus shortens the grace period of a unit's terminating data grid pods, which would otherwise keep serving next
// to the running one.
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
		// Several pods that are not terminating mean that somebody paused the Deployment while one pod was replacing
		// another.
		return notYet("%d data grids of the unit run side by side", stay)
	}
	return n.endLingering(ctx, grids)
}

// staying counts the pods that are not terminating.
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

// endLingering shortens the grace period of pods that are already terminating. It deletes no other pod, because the
// ReplicaSet would replace that pod with an empty data grid.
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

// addProbeAndPreStop adds two settings to a function's pods: a readiness probe, so that an old pod stays until its
// successor listens, and a pause before they stop. It keeps settings that others have made. d may be nil, because a
// function may have no Deployment.
func (n *Namespace) addProbeAndPreStop(ctx context.Context, d *deployment, port int64) error {
	if d == nil {
		return nil
	}
	c := d.Spec.Template.Spec.function()
	fields := map[string]any{"name": "function"}
	changed := false
	if c.ReadinessProbe == nil || c.ReadinessProbe.isOurs() {
		fields["readinessProbe"] = map[string]any{"tcpSocket": map[string]any{"port": port}, "periodSeconds": int64(probeSeconds)}
		changed = c.ReadinessProbe == nil || c.ReadinessProbe.TCPSocket.Port != any(float64(port))
	}
	sleep, _ := c.Lifecycle.PreStop["sleep"].(map[string]any)
	if len(c.Lifecycle.PreStop) == 0 || sleep["seconds"] == any(float64(stopSeconds)) {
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

// refusesSleep reports whether err shows that Kubernetes is older than 1.30. 1.29 drops the sleep
// and then reports a missing handler (422); earlier versions don't know the field (500).
func refusesSleep(err error) bool {
	refusal, ok := errors.AsType[*apierrors.StatusError](err)
	return ok && blamesPreStop(refusal.Error())
}

// isOurs reports whether a probe looks like the one that addProbeAndPreStop sets.
func (p *probe) isOurs() bool { return p.TCPSocket != nil && p.PeriodSeconds == probeSeconds }
