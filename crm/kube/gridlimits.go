package kube

import (
	"cmp"
	"context"
	"errors"

	"github.com/oprc/oprc-pm/model"
)

const (
	// limitsManager is the field manager that owns the resources of a data grid's container. The CRM has no fields for
	// them.
	limitsManager = "oprc-pm-limits"
	// These small requests are set with the limits, because Kubernetes otherwise reserves the full limits. A small
	// machine would then have no room for the temporary second data grid that runs while a backup is restored.
	gridCPURequest, gridMemoryRequest = "10m", "64Mi"
)

// limitGrid sets the CPU and memory limits on the Deployment of a data grid that has not started. settings may be nil.
// If Kubernetes refuses the limits and the CPU limit is only our default, it retries without that limit.
func (n *Namespace) limitGrid(ctx context.Context, name string, settings *model.UnitODGM) error {
	if settings == nil || settings.CPULimit == nil && settings.MemoryLimit == nil {
		return nil
	}
	spec := limitedSpec(settings.CPULimit, settings.MemoryLimit)
	err := n.make(ctx, limitsManager, name, true, map[string]any{"metadata": map[string]any{"name": name}, "spec": spec})
	if settings.CPULimitIsDefault && (errors.Is(err, ErrForbidden) || errors.Is(err, ErrInvalid)) {
		return n.limitGrid(ctx, name, &model.UnitODGM{MemoryLimit: settings.MemoryLimit})
	}
	return err
}

// DropCPULimit removes the default CPU limit from a data grid whose State has CPULimitRefused, because the class must
// run even without the limit. It returns ErrNotYet after the change, while the new pod starts.
func (n *Namespace) DropCPULimit(ctx context.Context, s *State, settings *model.UnitODGM) error {
	err := n.apply(ctx, limitsManager, s.seen.grid(), true, limitedSpec(nil, settings.MemoryLimit))
	return cmp.Or(err, notYet("its data grid can't start with the default odgm.cpu_limit, and gets a pod without it"))
}

// isRefusedForCPU reports whether the Deployment of a data grid gets no pod because of its CPU limit.
func (d *deployment) isRefusedForCPU() bool {
	failure := find(d.Status.Conditions, "ReplicaFailure")
	return failure.Status == "True" && blamesCPU(failure.Message) && d.Spec.Template.Spec.gridCPULimit() != ""
}

func (s *podSpec) gridCPULimit() model.Quantity {
	return model.Quantity(cmp.Or(s.named(gridContainer), &container{}).Resources.Limits["cpu"])
}

// MayExceedCPU reports whether the data grid has a pod whose CPU limit is missing or higher than limit. Even if we set
// no limit, a LimitRange may have given the pod one that is low enough.
func (g Grid) MayExceedCPU(limit model.Quantity) bool {
	most, _ := model.ParseQuantity(limit) // it is valid
	has, err := model.ParseQuantity(g.CPULimit)
	return g.Pod != "" && (err != nil || has > most)
}

// limitedSpec returns the fields of a Deployment's spec that limit its data grid. Either limit may be nil.
func limitedSpec(cpu, memory *model.Quantity) map[string]any {
	limits, requests := map[string]any{}, map[string]any{}
	add := func(resource string, limit *model.Quantity, request model.Quantity) {
		if limit == nil {
			return
		}
		most, _ := model.ParseQuantity(*limit) // both are valid
		if least, _ := model.ParseQuantity(request); most < least {
			request = *limit
		}
		limits[resource], requests[resource] = string(*limit), string(request)
	}
	add("cpu", cpu, gridCPURequest)
	add("memory", memory, gridMemoryRequest)
	container := map[string]any{"name": gridContainer, "resources": map[string]any{"limits": limits, "requests": requests}}
	return map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}}
}

// exceededMemory returns advice to raise the memory limit if the data grid has one and its last process ran out of
// memory. Otherwise it returns "".
func (p *pod) exceededMemory() string {
	c := p.statusOf(gridContainer)
	ended := cmp.Or(c.State.Terminated, c.LastState.Terminated)
	limit := cmp.Or(p.Spec.named(gridContainer), &container{}).Resources.Limits["memory"]
	if ended == nil || ended.Reason != outOfMemory || limit == "" {
		return ""
	}
	return "raise odgm.memory_limit above " + boundedName(limit)
}
