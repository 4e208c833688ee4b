package kube

import (
	"cmp"
	"context"

	"github.com/oprc/oprc-pm/model"
)

const (
	// limitsManager owns the resources of a data grid's container. The CRM has no fields for them.
	limitsManager = "oprc-pm-limits"
	// Without requests, Kubernetes reserves the whole limits. A small machine then has no room for the data grid of a restore.
	gridCPURequest, gridMemoryRequest = "10m", "64Mi"
)

// limitGrid gives the limits to the Deployment of a data grid that has not started. settings may be nil.
func (n *Namespace) limitGrid(ctx context.Context, name string, settings *model.UnitODGM) error {
	if !settings.HasLimits() {
		return nil
	}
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
	add("cpu", settings.CPULimit, gridCPURequest)
	add("memory", settings.MemoryLimit, gridMemoryRequest)
	container := map[string]any{"name": gridContainer, "resources": map[string]any{"limits": limits, "requests": requests}}
	return n.make(ctx, limitsManager, name, true, map[string]any{
		"metadata": map[string]any{"name": name},
		"spec":     map[string]any{"template": map[string]any{"spec": map[string]any{"containers": []any{container}}}},
	})
}

// exceededMemory returns the advice for a data grid with a limit whose last process ran out of memory, or "".
func (p *pod) exceededMemory() string {
	c := p.statusOf(gridContainer)
	ended := cmp.Or(c.State.Terminated, c.LastState.Terminated)
	limit := cmp.Or(p.Spec.named(gridContainer), &container{}).Resources.Limits["memory"]
	if ended == nil || ended.Reason != outOfMemory || limit == "" {
		return ""
	}
	return "raise odgm.memory_limit above " + boundedName(limit)
}
