package kube

import (
	"cmp"
	"context"
	"errors"
	"strings"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/oprc/oprc-pm/model"
)

const (
	// classLabel holds the unit's class on all objects of its data grid.
	classLabel = "oaas.io/class"
	// These are the names that the CRM gives to the containers of a data grid and of a function.
	gridContainer, functionContainer = "odgm", "function"
	// placeholder is the image in a data grid's Deployment that we have created and the CRM has not filled in yet. Its
	// tag is not "latest", so Kubernetes defaults the pull policy to IfNotPresent, unless the CRM sets one.
	placeholder, placeholderTag = "oprc-pm/awaits-crm", ":1"
	// waitsAnnotation is on the Deployment of a data grid that has never started.
	waitsAnnotation = "oprc-pm/awaits-functions"
	// functionStartTimeout is how long a data grid waits for functions that do not start. The wait
	// is limited because clients cannot store objects without the data grid.
	functionStartTimeout = time.Minute
)

// PrepareGrid is called before a unit is first deployed. It creates an empty, paused Deployment for the
// data grid, which the CRM then fills in. So the data grid starts only when StartGrid is called.
// Otherwise it would
//
//   - start twice, because the CRM rewrites a new Deployment a moment later;
//   - start before its functions, get the calls for which it is the nearest data grid, and fail them;
//   - get a 30-second grace period, ignore the stop signal, and keep serving for that long.
//
// The Deployment itself has no labels, or the CRM would mistake it for its own and create nothing.
// claim is the PersistentVolumeClaim to mount, or "" for objects in memory. Of settings, only the
// limits are used. Of functions, only the URLs of WebAssembly modules in an agent's cache are used.
func (n *Namespace) PrepareGrid(ctx context.Context, id, class, claim string, settings *model.UnitODGM, functions ...model.FunctionDeploymentSpec) error {
	_, err := n.unit(ctx, id)
	if !errors.Is(err, ErrNotFound) {
		return err // leave an existing Deployment unchanged
	}
	return n.prepare(ctx, runtimeName(id), class, claim, settings, functions)
}

func (n *Namespace) prepare(ctx context.Context, runtime, class, claim string, settings *model.UnitODGM, functions []model.FunctionDeploymentSpec) error {
	base := baseName(runtime)
	labels := map[string]any{"app": gridName(base), classLabel: class, ownerLabel: runtime}
	container := map[string]any{"name": gridContainer, "image": placeholder + placeholderTag}
	pod := map[string]any{"terminationGracePeriodSeconds": int64(shortGrace), "containers": []any{container}}
	spec := map[string]any{
		"paused": true, "selector": map[string]any{"matchLabels": labels},
		"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": pod},
	}
	var security map[string]any
	if claim != "" {
		var err error
		if security, err = n.volumeSecurity(ctx); err != nil {
			return err
		}
		mount(spec, pod, container, security, claim)
	}
	if err := n.make(ctx, manager, gridName(base), true, map[string]any{
		"metadata": map[string]any{"name": gridName(base), "annotations": map[string]any{waitsAnnotation: "true"}},
		"spec":     spec,
	}); err != nil {
		return err
	}
	if err := n.awaitCache(ctx, gridName(base), functions, settings.HasLimits()); err != nil {
		return err
	}
	if err := n.limitGrid(ctx, gridName(base), settings); err != nil {
		return err
	}
	// Apply the grace period and the volume mount again, under a second field manager. The main manager omits these
	// fields in its next apply, which would otherwise remove them.
	owner := softManager
	pod = map[string]any{"terminationGracePeriodSeconds": int64(shortGrace)}
	spec = map[string]any{"template": map[string]any{"spec": pod}}
	if claim != "" {
		owner, container = volumeManager, map[string]any{"name": gridContainer}
		pod["containers"] = []any{container}
		mount(spec, pod, container, security, claim)
	}
	return n.make(ctx, owner, gridName(base), true, map[string]any{"metadata": map[string]any{"name": gridName(base)}, "spec": spec})
}

// make sends a server-side apply for a Deployment, which creates the Deployment if it does not exist.
func (n *Namespace) make(ctx context.Context, manager, name string, force bool, object map[string]any) error {
	_, err := n.sendApply(ctx, manager, name, force, object)
	if apierrors.IsForbidden(err) && deniesVerb(err.Error(), "patch") {
		return n.failed("patch", deployments, err)
	}
	return n.failed("create", deployments, err)
}

// StartGrid starts the data grid that PrepareGrid has created, once the unit's functions are ready. Until then it
// returns ErrNotYet. v is nil for objects in memory.
func (n *Namespace) StartGrid(ctx context.Context, s *State, v *model.UnitVolume, defaults model.DeploymentDefaults) error {
	u := s.seen
	if u == nil {
		return errBeingDeleted
	}
	grid := u.grid()
	if grid == nil || !grid.waits() {
		return nil
	}
	ready := true
	for i, f := range u.runtime.Spec.Functions {
		d := u.function(i)
		if module(f) != "" || d == nil && u.service(i) != nil {
			continue
		}
		if err := n.addProbeAndPreStop(ctx, d, port(f)); err != nil {
			return err
		}
		ready = ready && d != nil && d.settled() && d.Status.AvailableReplicas >= min(1, d.Spec.Replicas)
	}
	rivals, err := n.rivals(ctx, u)
	if err != nil {
		return err
	}
	// Stop waiting for the functions after functionStartTimeout. But keep waiting if another unit still serves from the
	// same volume, because starting this data grid would stop that one.
	if !ready && (len(rivals) > 0 || n.waits.lasted("functions "+grid.Metadata.UID) < functionStartTimeout) {
		return notYet("the unit's data grid begins when its functions are ready")
	}
	if len(rivals) > 0 {
		replaced, err := n.podsOfDeployment(ctx, &rivals[0])
		if err := cmp.Or(err, n.keepImage(ctx, grid, replaced)); err != nil {
			return err
		}
	}
	// The guard (our sidecar that protects the volume) is added only now, because it needs environment variables that
	// the CRM has written.
	if err := n.addGuard(ctx, grid, v, defaults); err != nil {
		return err
	}
	return n.apply(ctx, manager, grid, true, map[string]any{})
}

// unwritten reports whether the CRM has yet to fill in a Deployment that was prepared for it.
func (d *deployment) unwritten() bool {
	containers := d.Spec.Template.Spec.Containers
	hasPlaceholder := len(containers) > 0 && strings.TrimSuffix(containers[0].Image, placeholderTag) == placeholder
	return hasPlaceholder || d.pausedForSecrets() && d.Metadata.Labels[ownerLabel] == ""
}

// waits reports whether a data grid's Deployment was created by PrepareGrid, and has not been started yet.
func (d *deployment) waits() bool {
	return d.Metadata.Annotations[waitsAnnotation] != "" && d.mayWaitForEver()
}
