package kube

import (
	"context"
	"errors"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/oprc/oprc-pm/model"
)

// Our Role can't create a pod, so each helper is a Deployment: an isolated data grid, a watcher, or the pull of an image.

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

// beside limits the spec of a pod to the machine of another pod, if that has one.
func beside(p *pod, spec map[string]any) map[string]any {
	if p.Spec.NodeName != "" {
		term := map[string]any{"matchFields": []any{map[string]any{"key": "metadata.name", "operator": "In", "values": []any{p.Spec.NodeName}}}}
		spec["affinity"] = map[string]any{"nodeAffinity": map[string]any{"requiredDuringSchedulingIgnoredDuringExecution": map[string]any{"nodeSelectorTerms": []any{term}}}}
	}
	return spec
}

// asOwner returns the reference with which Kubernetes deletes an object together with the unit.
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

// deleteDeployment also succeeds if the Deployment is gone.
func (n *Namespace) deleteDeployment(ctx context.Context, name string) error {
	err := n.failed("delete", deployments, n.of(deployments).Delete(ctx, name, metav1.DeleteOptions{}))
	if errors.Is(err, ErrNotFound) {
		return nil
	}
	return err
}

// patienceForHelper outlasts a short cut of the uplink, and the start after a power cut.
const patienceForHelper = 45 * time.Second

// helperFailure returns why a helper's pod does not start, once that has lasted. A slow pull is no failure.
func (n *Namespace) helperFailure(d *deployment, own []pod) string {
	t := explain(d, own)
	if t.Reason == "" || t.Reason == model.ReasonNeverReady || n.waits.lasted(t.Reason+d.Metadata.UID) < patienceForHelper {
		return ""
	}
	return shorten(oneLine(t.Message))
}
