package kube

import (
	"context"
	"slices"
	"strings"
)

// unit holds the Kubernetes objects of one unit, as they were read.
type unit struct {
	runtime classRuntime
	// base is the prefix of the names of the unit's objects.
	base string
	// namespace is the name of the unit's namespace, for use in messages.
	namespace   string
	deployments []deployment
	// services are the unit's Knative services. They are read only if a function has no Deployment.
	services []knativeService
}

// unit reads a unit. It returns ErrNotFound if the unit does not exist.
func (n *Namespace) unit(ctx context.Context, id string) (*unit, error) {
	name := runtimeName(id)
	if name == "" {
		return nil, invalid("%q cannot be the id of a unit", id)
	}
	u := &unit{base: baseName(name), namespace: n.name}
	var err error
	if u.runtime, err = get[classRuntime](ctx, n, classRuntimes, name); err != nil {
		return nil, err
	}
	u.runtime.readSecrets()
	if u.deployments, err = list[deployment](ctx, n, deployments, ownerLabel, name); err != nil {
		return nil, err
	}
	if u.lacksFunction() {
		u.services, err = n.knative(ctx, u.base)
	}
	return u, err
}

// changeable reads a unit for a call that will change it. It fails if the unit is being deleted: the call is too late
// for that unit, and too early for a new unit that will get the same id.
func (n *Namespace) changeable(ctx context.Context, id string) (*unit, error) {
	u, err := n.unit(ctx, id)
	if err == nil && u.runtime.Metadata.deleting() {
		return nil, errBeingDeleted
	}
	return u, err
}

// deployment returns a Deployment by name, or nil.
func (u *unit) deployment(name string) *deployment {
	for i := range u.deployments {
		if u.deployments[i].Metadata.Name == name {
			return &u.deployments[i]
		}
	}
	return nil
}

func (u *unit) grid() *deployment { return u.deployment(gridName(u.base)) }

// function returns the Deployment of the function at a position, or nil.
func (u *unit) function(i int) *deployment {
	return u.deployment(functionName(u.base, i, len(u.runtime.Spec.Functions)))
}

// service returns the Knative service of the function at a position, or nil.
func (u *unit) service(i int) *knativeService {
	for j := range u.services {
		if u.services[j].Metadata.Name == functionName(u.base, i, len(u.runtime.Spec.Functions)) {
			return &u.services[j]
		}
	}
	return nil
}

// container returns the container of the function at a position, or nil while
// there is none.
func (u *unit) container(i int) *container {
	if d := u.function(i); d != nil {
		return d.Spec.Template.Spec.function()
	}
	if s := u.service(i); s != nil {
		return s.Spec.Template.Spec.function()
	}
	return nil
}

// lacksFunction reports whether an object that the CRM should have created for a function is
// missing.
func (u *unit) lacksFunction() bool {
	for i, f := range u.runtime.Spec.Functions {
		if module(f) == "" && u.container(i) == nil {
			return true
		}
	}
	return false
}

// wantsGrid reports whether the CRM creates a data grid for the unit. The add-ons in the unit's ClassRuntime can
// disable the data grid. The CRM's own settings can too; in that case, the functions that it has created lack the
// environment variable ODGM_ENABLED.
func (u *unit) wantsGrid() bool {
	isGrid := func(addon string) bool { return strings.EqualFold(addon, "odgm") }
	if u.runtime.Spec.Addons != nil && !slices.ContainsFunc(u.runtime.Spec.Addons, isGrid) {
		return false
	}
	for i := range u.runtime.Spec.Functions {
		if c := u.container(i); c != nil {
			_, told := c.variable("ODGM_ENABLED")
			return told
		}
	}
	return true
}

func (c *container) variable(name string) (value string, there bool) {
	for _, v := range c.Env {
		if v.Name == name {
			return v.Value, true
		}
	}
	return "", false
}
