package kube

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"

	"github.com/oprc/oprc-pm/model"
)

// The CRM knows nothing about secrets, so a change of a function with secrets takes two writes to its Deployment: we
// write the secrets, and the CRM writes the rest. The Deployment stays paused from our write until the CRM's, because a
// pod must never start with only one of the two changes.

const (
	// secretsManager is the field manager that owns a function's secrets, and the field paused while they change.
	secretsManager = "oprc-pm-secrets"
	// pausedLabel marks a Deployment that is paused for a change of its secrets. Its value is the name of the unit's
	// ClassRuntime (the CRM's custom resource).
	pausedLabel = "oprc-pm/awaits-crm"
	// secretsAnnotation on a ClassRuntime holds the names of its functions' secrets, for which its spec has no field.
	// RecreateMissing needs them even if the caller no longer knows the unit's spec.
	secretsAnnotation = "oprc-pm/secrets" //nolint:gosec // the name of an annotation
)

// secretNames are the Secrets of one function.
type secretNames struct {
	Variables []string `json:"secrets,omitempty"`
	Pull      []string `json:"pull_secrets,omitempty"`
}

func secretsOf(f model.FunctionDeploymentSpec) secretNames {
	return secretNames{Variables: f.Secrets, Pull: f.PullSecrets}
}

func (s secretNames) equal(other secretNames) bool {
	// Kubernetes keeps the order of envFrom, but merges imagePullSecrets by name.
	return slices.Equal(s.Variables, other.Variables) && slices.Equal(slices.Sorted(slices.Values(s.Pull)), slices.Sorted(slices.Values(other.Pull)))
}

// ownSecret returns the name in a reference to a Secret, or "" if we did not set the reference.
func ownSecret(reference any) string {
	members, _ := reference.(map[string]any)
	if name, _ := members["name"].(string); strings.HasPrefix(name, model.SecretPrefix) {
		return name
	}
	return ""
}

// secrets returns the Secrets that we gave to the function of a pod.
func (s *podSpec) secrets() (names secretNames) {
	for _, source := range s.function().EnvFrom {
		if name := ownSecret(source["secretRef"]); name != "" {
			names.Variables = append(names.Variables, name)
		}
	}
	for _, reference := range s.ImagePullSecrets {
		if name := ownSecret(reference); name != "" {
			names.Pull = append(names.Pull, name)
		}
	}
	return names
}

// secretFields returns the fields of a container and of its pod that give a function its secrets. now is the function's
// current container.
func secretFields(f model.FunctionDeploymentSpec, now *container) (container, pod map[string]any) {
	container = map[string]any{"name": "function"}
	pod = map[string]any{"containers": []any{container}}
	// envFrom can only be written as a whole, so we must repeat the entries that other writers have added.
	var sources, pulls []any
	for _, source := range now.EnvFrom {
		if ownSecret(source["secretRef"]) == "" {
			sources = append(sources, source)
		}
	}
	for _, name := range f.Secrets {
		sources = append(sources, map[string]any{"secretRef": map[string]any{"name": name}})
	}
	for _, name := range f.PullSecrets {
		pulls = append(pulls, map[string]any{"name": name})
	}
	if len(sources)+len(now.EnvFrom) > 0 {
		container["envFrom"] = append([]any{}, sources...)
	}
	if len(pulls) > 0 {
		pod["imagePullSecrets"] = pulls
	}
	return container, pod
}

// readSecrets fills in the names of the Secrets of a ClassRuntime's functions from secretsAnnotation.
func (r *classRuntime) readSecrets() {
	var noted map[string]secretNames
	if text := r.Metadata.Annotations[secretsAnnotation]; text == "" || json.Unmarshal([]byte(text), &noted) != nil {
		return
	}
	for i := range r.Spec.Functions {
		f := &r.Spec.Functions[i]
		f.Secrets, f.PullSecrets = noted[f.FunctionKey].Variables, noted[f.FunctionKey].Pull
	}
}

// splitSecrets returns functions as the spec of a ClassRuntime holds them, and the patch of its
// metadata that holds their secrets.
func splitSecrets(functions []model.FunctionDeploymentSpec) (spec []model.FunctionDeploymentSpec, metadata map[string]any) {
	spec, noted := slices.Clone(functions), map[string]secretNames{}
	for i := range spec {
		if f := &spec[i]; f.HasSecrets() {
			noted[f.FunctionKey] = secretsOf(*f)
			f.Secrets, f.PullSecrets = nil, nil
		}
	}
	var value any // null removes the annotation
	if len(noted) > 0 {
		text, _ := json.Marshal(noted) //nolint:errchkjson // strings always encode
		value = string(text)
	}
	return spec, map[string]any{"annotations": map[string]any{secretsAnnotation: value}}
}

// PrepareSecrets is called before a unit with secrets is first deployed, and the unit must not be
// deployed if it fails. It creates the Deployments of the functions that have secrets, paused, for
// the CRM to fill in. SyncSecrets starts them.
func (n *Namespace) PrepareSecrets(ctx context.Context, planned *model.DeploymentUnit) error {
	if _, err := n.changeable(ctx, planned.ID); !errors.Is(err, ErrNotFound) {
		return err // Change deals with an existing unit
	}
	if err := n.refuseKnative(ctx, planned); err != nil {
		return err
	}
	name := runtimeName(planned.ID)
	u := &unit{base: baseName(name)}
	u.runtime.Metadata.Name, u.runtime.Spec.Functions = name, asWritten(planned.Functions)
	return n.prepareFunctions(ctx, u, u.runtime.Spec.Functions)
}

// prepareFunctions creates the missing Deployments of functions with secrets. It must precede each
// change of a ClassRuntime's spec, because the CRM then creates whatever is missing.
func (n *Namespace) prepareFunctions(ctx context.Context, u *unit, functions []model.FunctionDeploymentSpec) error {
	for i, f := range functions {
		if !f.HasSecrets() || module(f) != "" || u.container(i) != nil || f.ProvisionConfig == nil || f.ProvisionConfig.ContainerImage == nil {
			continue
		}
		name := functionName(u.base, i, len(functions))
		labels := map[string]any{"app": name, ownerLabel: u.runtime.Metadata.Name}
		fields, pod := secretFields(f, &container{})
		// Set the real image. Kubernetes derives imagePullPolicy from the first image, so a placeholder could give the
		// wrong policy.
		fields["image"] = *f.ProvisionConfig.ContainerImage
		// Apply without force, so that we can't overwrite an image that the CRM has just written.
		err := n.make(ctx, secretsManager, name, false, map[string]any{
			"metadata": map[string]any{"name": name, "labels": map[string]any{pausedLabel: u.runtime.Metadata.Name}},
			"spec": map[string]any{
				"paused": true, "selector": map[string]any{"matchLabels": labels},
				"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": pod},
			},
		})
		if errors.Is(err, ErrConflict) {
			return notYet("the Deployment %s exists already, so it cannot be created with its secrets", name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// applySecrets gives the Deployment of a function its secrets, and pauses or resumes it.
func (n *Namespace) applySecrets(ctx context.Context, u *unit, d *deployment, f model.FunctionDeploymentSpec, pause bool) error {
	_, pod := secretFields(f, d.Spec.Template.Spec.function())
	meta, spec := map[string]any{}, map[string]any{"template": map[string]any{"spec": pod}}
	if pause {
		meta["labels"], spec["paused"] = map[string]any{pausedLabel: u.runtime.Metadata.Name}, true
	}
	return n.applyWith(ctx, secretsManager, d, true, meta, spec)
}

// hasSecretsOf reports whether a Deployment has exactly the secrets of a function.
func (d *deployment) hasSecretsOf(f model.FunctionDeploymentSpec) bool {
	return d.Spec.Template.Spec.secrets().equal(secretsOf(f))
}

func (d *deployment) pausedForSecrets() bool { return d.Metadata.Labels[pausedLabel] != "" }

// lostItsSecrets reports whether the CRM has recreated the Deployment of function i without its secrets. That happens
// if the CRM notices before we do that a unit's Deployments are gone. Such a Deployment has no readiness probe either.
// A Deployment that lacks the secrets but has a probe was edited or rolled back by hand, and Change corrects it.
func (u *unit) lostItsSecrets(i int) bool {
	d := u.function(i)
	return d != nil && u.runtime.Spec.Functions[i].HasSecrets() && !d.pausedForSecrets() &&
		d.hasSecretsOf(model.FunctionDeploymentSpec{}) && d.Spec.Template.Spec.function().ReadinessProbe == nil
}

// SyncSecrets resumes each function that is paused for its secrets, once the CRM has written its Deployment. If the CRM
// has recreated a Deployment without secrets, SyncSecrets deletes it instead of updating it: in a rolling update, the
// pods without secrets would keep answering for as long as a missing Secret keeps the new pods from starting.
// RecreateMissing then has that Deployment recreated. functions is the desired spec.
func (n *Namespace) SyncSecrets(ctx context.Context, id string, functions []model.FunctionDeploymentSpec) error {
	u, err := n.changeable(ctx, id)
	if err != nil {
		return err
	}
	if functions = u.asWritten(functions); !sameGrid(u.runtime.Spec.Functions, functions) {
		functions = u.runtime.Spec.Functions
	}
	for i, f := range functions {
		switch d := u.function(i); {
		case u.lostItsSecrets(i):
			err = n.remove(ctx, d)
		case d != nil && d.pausedForSecrets() && u.carries(d, f):
			err = n.resume(ctx, u, i, f)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

func (n *Namespace) resume(ctx context.Context, u *unit, i int, f model.FunctionDeploymentSpec) error {
	// The CRM creates the ClassRuntime of a new unit without secretsAnnotation, so add it now.
	if noted := &u.runtime.Spec.Functions[i]; !secretsOf(*noted).equal(secretsOf(f)) {
		noted.Secrets, noted.PullSecrets = f.Secrets, f.PullSecrets
		_, meta := splitSecrets(u.runtime.Spec.Functions)
		if err := n.merge(ctx, u.runtime.Metadata.Name, map[string]any{"metadata": meta}); err != nil {
			return err
		}
	}
	if err := n.addProbeAndPreStop(ctx, u.function(i), port(f)); err != nil {
		return err
	}
	return n.applySecrets(ctx, u, u.function(i), f, false)
}

// remove deletes a Deployment, unless it is gone or another one has taken its name.
func (n *Namespace) remove(ctx context.Context, d *deployment) error {
	uid := types.UID(d.Metadata.UID)
	err := n.failed("delete", deployments, n.of(deployments).Delete(ctx, d.Metadata.Name, metav1.DeleteOptions{Preconditions: &metav1.Preconditions{UID: &uid}}))
	if errors.Is(err, ErrNotFound) || errors.Is(err, ErrConflict) {
		return nil
	}
	return err
}
