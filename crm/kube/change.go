package kube

import (
	"context"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// manager is the name of the field manager under which this package changes Kubernetes objects.
const manager = "oprc-pm"

// Change replaces a unit's functions in place. The data grid keeps running, and each function's pods are replaced as
// soon as their successors are ready. The number, order and keys of the functions and the addresses of WebAssembly
// modules must stay the same, because they are part of the data grid's configuration. If a function's secrets change,
// its Deployment stays paused until SyncSecrets is called.
//
// If the data grid is starting or being replaced, Change returns ErrNotYet.
func (n *Namespace) Change(ctx context.Context, id string, functions []model.FunctionDeploymentSpec) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	wanted := u.asWritten(functions)
	if !sameGrid(u.runtime.Spec.Functions, wanted) {
		return invalid("an in-place change cannot add, remove, rename or reorder functions, or move modules")
	}
	for i, f := range wanted {
		if f.HasSecrets() && u.service(i) != nil {
			return invalid("function %s runs on Knative, where it cannot get secrets; for a new unit with Deployments, set env_templates: {CLUSTER: k8s_deployment}", f.FunctionKey)
		}
	}
	// The CRM rewrites its Deployments on every change of the ClassRuntime (its custom resource for the unit), and
	// gives the data grid a different pod template each time. So pause the data grid's Deployment first, or its pod
	// would be replaced.
	if err := n.pauseGrid(ctx, u); err != nil {
		return err
	}
	awaitsCRM := false
	for i, f := range wanted {
		d := u.function(i)
		if d != nil && (d.pausedForSecrets() || !d.hasSecretsOf(f)) {
			awaitsCRM = awaitsCRM || !d.Spec.Template.Spec.function().runs(f)
		}
		if d != nil && !d.hasSecretsOf(f) {
			if err := n.applySecrets(ctx, u, d, f, true); err != nil {
				return err
			}
		}
		if err := n.addProbeAndPreStop(ctx, d, port(f)); err != nil {
			return err
		}
		if d != nil && model.MeansLatest(d.Spec.Template.Spec.function().Image) && !model.MeansLatest(image(f)) {
			if err := n.pullOnlyIfAbsent(ctx, d, d.Spec.Template.Spec.function()); err != nil {
				return err
			}
		}
	}
	same := sameFunctions(u.runtime.Spec.Functions, wanted)
	if same && (!awaitsCRM || u.runtime.Status.ObservedGeneration != u.runtime.Metadata.Generation) {
		return nil
	}
	if err := n.prepareFunctions(ctx, u, wanted); err != nil {
		return err
	}
	if same {
		// The ClassRuntime is already correct, but somebody has edited a function's Deployment. If that Deployment is
		// paused for a change of secrets, it is resumed only once it matches the ClassRuntime. So make the CRM write it
		// again.
		return n.merge(ctx, u.runtime.Metadata.Name, map[string]any{"spec": map[string]any{"addons": askAgain(u.runtime.Spec.Addons)}})
	}
	spec, meta := splitSecrets(wanted)
	change := map[string]any{"spec": map[string]any{"functions": spec}}
	if slices.ContainsFunc(slices.Concat(wanted, u.runtime.Spec.Functions), func(f model.FunctionDeploymentSpec) bool { return f.HasSecrets() }) {
		change["metadata"] = meta
	}
	return n.merge(ctx, u.runtime.Metadata.Name, change)
}
