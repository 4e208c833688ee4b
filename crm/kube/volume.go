package kube

import (
	"context"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/oprc/oprc-pm/model"
)

// A change that needs a new data grid creates a new unit, even on a volume. The new unit starts its functions next to
// the old unit. Its data grid's pod then waits for the claim (PersistentVolumeClaim), which only one pod can mount, and
// TakeVolume stops the old data grid. Kubernetes then starts the new pod by itself, so the length of the outage does
// not depend on the control plane.

const (
	// volumeManager is the field manager that owns the fields which mount a data grid's volume.
	volumeManager = "oprc-pm-volume"
	// gridGroup is the fsGroup that owns the files of a volume. Kubernetes adds it to the groups of the container.
	gridGroup = 65532
	// volumeBindTimeout is how long a pod may wait for its claim to be bound before we report that there is no volume.
	volumeBindTimeout = 2 * time.Minute
)

// volumeSecurity returns the security context with which a data grid may write to its volume.
// OpenShift refuses a group outside the project's range, and sets one itself if the pod names none.
func (n *Namespace) volumeSecurity(ctx context.Context) (map[string]any, error) {
	isOpenShift, err := n.runsOpenShift(ctx)
	security := map[string]any{"fsGroupChangePolicy": "OnRootMismatch"}
	if !isOpenShift {
		security["fsGroup"] = int64(gridGroup)
	}
	return security, err
}

// runsOpenShift reports whether the cluster is OpenShift. It checks for OpenShift's security API group, which every
// account may do.
func (n *Namespace) runsOpenShift(ctx context.Context) (bool, error) {
	return n.isOpenShift.get(ctx, func(ctx context.Context) (bool, error) {
		err := n.raw.Get().AbsPath("/apis/security.openshift.io").Timeout(callTimeout).Do(ctx).Error()
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			return false, nil
		}
		return err == nil, n.failed("get", deployments, err)
	})
}

// mount adds a claim to the spec of a data grid's Deployment.
func mount(spec, pod, container, security map[string]any, claim string) {
	spec["strategy"] = map[string]any{"type": "Recreate"}
	pod["securityContext"] = security
	pod["volumes"] = []any{map[string]any{"name": "data", "persistentVolumeClaim": map[string]any{"claimName": claim}}}
	container["volumeMounts"] = []any{map[string]any{"name": "data", "mountPath": model.VolumeMount}}
	container["env"] = []any{map[string]any{"name": releaseVariable, "value": "true"}}
}

// claim returns the claim that a data grid's pod mounts, or "".
func (s *podSpec) claim() string { return s.claimOf("data") }

func (s *podSpec) claimOf(volume string) string {
	for _, v := range s.Volumes {
		if v.Name == volume {
			return v.Claim.Name
		}
	}
	return ""
}

// rivals returns the data grid Deployments of other units that run a pod on the same volume as u.
func (n *Namespace) rivals(ctx context.Context, u *unit) ([]deployment, error) {
	own := u.grid()
	if own == nil || own.Spec.Template.Spec.claim() == "" {
		return nil, nil
	}
	grids, err := list[deployment](ctx, n, deployments, classLabel, u.runtime.Spec.Class)
	return slices.DeleteFunc(grids, func(d deployment) bool {
		return d.Metadata.Name == own.Metadata.Name || !d.Spec.Template.Spec.isOn(own.Spec.Template.Spec.claim()) ||
			d.Spec.Replicas == 0 || d.waits()
	}), err
}

// VolumeTaken reports whether the data grid of another unit uses this unit's claim.
func (n *Namespace) VolumeTaken(ctx context.Context, id string) (bool, error) {
	u, err := n.unit(ctx, id)
	if err != nil {
		return false, err
	}
	rivals, err := n.rivals(ctx, u)
	return len(rivals) > 0, err
}

// TakeVolume is called for a unit whose data grid is not ready. It stops another unit's data grid that holds the
// volume, provided that this unit's data grid will open all objects on the volume. The error describes what this unit's
// pod is waiting for: ErrNotYet resolves by itself, ErrInvalid does not, and ErrNoVolume means that the claim was not
// bound in time. nil means that the volume is not the cause.
func (n *Namespace) TakeVolume(ctx context.Context, id string, v *model.UnitVolume) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	all, err := list[pod](ctx, n, pods, classLabel, u.runtime.Spec.Class)
	if err != nil {
		return err
	}
	all = slices.DeleteFunc(all, func(p pod) bool { return !p.Spec.isOn(v.Claim) })
	if at := slices.IndexFunc(all, func(p pod) bool { return p.onLostMachine() }); at >= 0 {
		return invalid("%s", all[at].machineReason())
	}
	own := podsOf(all, gridName(u.base))
	at := slices.IndexFunc(own, func(p pod) bool { return !p.Metadata.deleting() && p.Spec.NodeName == "" })
	if at < 0 {
		return nil
	}
	c, err := n.liveClaim(ctx, v.Claim)
	if err != nil {
		return err
	}
	name := c.Metadata.Name
	if err := n.keepOnClaim(ctx, id, own, name); err != nil {
		return err
	}
	if err := n.spareIfFull(ctx, all); err != nil {
		return err
	}
	if err := n.endRivals(ctx, u, v); err != nil {
		return err
	}
	scheduled := find(own[at].Status.Conditions, "PodScheduled")
	switch inUse, unbound, volume := scheduling(scheduled.Message); {
	case len(all) > 1, inUse && c.bound():
		return notYet("its data grid starts when the previous one has released the volume")
	case c.bound() && unbound:
		return notYet("claim %s is bound, and its data grid waits for the scheduler to try again", name)
	case c.bound(), scheduled.Reason == "Unschedulable" && !volume:
		return nil
	case c.hasSource():
		// Never time out here. Filling the claim from its source may take hours, and after ErrNoVolume the class might
		// start empty in memory instead.
		return notYet("claim %[1]s waits for the volume that it names as its source, see kubectl -n %[2]s describe pvc %[1]s", name, n.name)
	case n.waits.lasted("volume "+own[at].Metadata.UID+c.Metadata.UID) < volumeBindTimeout:
		return notYet("claim %s waits for a volume of storage class %q", name, c.class())
	}
	return noVolume("storage class %q gave no %s volume within %v, see kubectl -n %s describe pvc %s", c.class(), onePod, volumeBindTimeout, n.name, name)
}

// endRivals stops the data grids of other units on a unit's claim. It returns ErrNotYet instead if one of them has
// shards that a data grid with the volume settings v would not open. For that check it reads the annotation that
// describes each unit (Note) from its Deployment, not the caller's records.
func (n *Namespace) endRivals(ctx context.Context, u *unit, v *model.UnitVolume) error {
	rivals, err := n.rivals(ctx, u)
	if err != nil {
		return err
	}
	for i := range rivals {
		if note := noteOf(rivals[i].Metadata); note.Volume != nil && !v.Covers(note.Volume) {
			return notYet("unit %s has the volume, with shards that this unit would not open", note.Unit)
		}
		if err := n.apply(ctx, manager, &rivals[i], true, map[string]any{"paused": true, "replicas": int64(0)}); err != nil {
			return err
		}
	}
	return nil
}

// onLostMachine reports whether the kubelet of a pod has stopped reporting. The node controller
// then sets Ready to False and leaves the rest as the kubelet last reported it.
func (p *pod) onLostMachine() bool {
	return find(p.Status.Conditions, "Ready").Status == "False" && find(p.Status.Conditions, "ContainersReady").Status == "True" &&
		find(p.Status.Conditions, "Ready").Reason != "ReadinessGatesNotReady"
}

func (p *pod) machineReason() string {
	reason := "machine " + p.Spec.NodeName + " does not answer"
	if p.Spec.claim() != "" {
		reason += ", and keeps the volume until it returns, is deleted or has the taint node.kubernetes.io/out-of-service"
	}
	return reason
}
