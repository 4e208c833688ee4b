package kube

import (
	"context"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/model"
)

// Our Role does not allow creating pods, so each helper pod is run by a Deployment. There are three kinds of helper:
// the temporary data grid that restores a backup, the pod that rolls back a failed upgrade of an agent, and the pod
// that pre-pulls an image.

// podTemplate returns the whole spec of a Deployment's pods.
func (n *Namespace) podTemplate(ctx context.Context, name string) (map[string]any, error) {
	d, err := get[struct {
		Spec struct {
			Template struct {
				Spec map[string]any `json:"spec"`
			} `json:"template"`
		} `json:"spec"`
	}](ctx, n, deployments, name)
	return d.Spec.Template.Spec, err
}

// beside adds a node affinity to spec, so that its pod runs on the same machine as p. It changes nothing if p is not
// scheduled.
func beside(p *pod, spec map[string]any) map[string]any {
	if p.Spec.NodeName != "" {
		term := map[string]any{"matchFields": []any{map[string]any{"key": "metadata.name", "operator": "In", "values": []any{p.Spec.NodeName}}}}
		spec["affinity"] = map[string]any{"nodeAffinity": map[string]any{"requiredDuringSchedulingIgnoredDuringExecution": map[string]any{"nodeSelectorTerms": []any{term}}}}
	}
	return spec
}

// asOwner returns an owner reference to the unit's ClassRuntime, so that Kubernetes deletes an object together with the
// unit.
func (u *unit) asOwner() map[string]any {
	return map[string]any{"apiVersion": classRuntimes.Group + "/" + classRuntimes.Version, "kind": "ClassRuntime", "name": u.runtime.Metadata.Name, "uid": u.runtime.Metadata.UID}
}

// makeHelper creates or changes a Deployment of one pod.
func (n *Namespace) makeHelper(ctx context.Context, name string, labels, owner, pod map[string]any) error {
	return n.make(ctx, manager, name, true, map[string]any{
		"metadata": map[string]any{"name": name, "labels": labels, "ownerReferences": []any{owner}},
		"spec": map[string]any{
			"strategy": map[string]any{"type": "Recreate"}, "selector": map[string]any{"matchLabels": labels},
			"template": map[string]any{"metadata": map[string]any{"labels": labels}, "spec": pod},
		},
	})
}

// deleteDeployment deletes a Deployment by name. It is no error if the Deployment does not exist.
func (n *Namespace) deleteDeployment(ctx context.Context, name string) error {
	err := n.failed("delete", deployments, n.of(deployments).Delete(ctx, name, metav1.DeleteOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// helperFailureDelay is how long the problem of a helper pod must last before it counts as a failure. It is longer than
// a brief outage of a site's uplink, and longer than a site takes to start after a power cut.
const helperFailureDelay = 45 * time.Second

// helperFailure returns why a helper's pod does not start, once the problem has lasted for helperFailureDelay.
// Otherwise it returns "". A slow image pull is no failure.
func (n *Namespace) helperFailure(d *deployment, own []pod) string {
	t := explain(d, own)
	if t.Reason == "" || t.Reason == model.ReasonNeverReady || n.waits.lasted(t.Reason+d.Metadata.UID) < helperFailureDelay {
		return ""
	}
	return shorten(oneLine(t.Message))
}
