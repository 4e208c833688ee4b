package kube

import (
	"context"

	"github.com/oprc/oprc-pm/model"
)

// CountPods counts the pods of a unit's functions, by function key. It leaves out the functions that have no
// Deployment: WebAssembly modules and Knative services.
func (n *Namespace) CountPods(ctx context.Context, id string) (map[string]model.PodCount, error) {
	u, err := n.unit(ctx, id)
	if err != nil {
		return nil, err
	}
	counts := map[string]model.PodCount{}
	for i, f := range u.runtime.Spec.Functions {
		if d := u.function(i); d != nil && module(f) == "" {
			counts[f.FunctionKey] = model.PodCount{Ready: d.Status.AvailableReplicas, Desired: d.Spec.Replicas}
		}
	}
	return counts, nil
}
