package kube

import (
	"maps"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// carries reports whether a Deployment matches a function's spec. The CRM is not the only writer: an autoscaler sets
// replicas, and other tools add environment variables. So differences that such writers may have caused are ignored
// once the CRM reports that it has applied the current generation of the ClassRuntime, its custom resource for the
// unit.
func (u *unit) carries(d *deployment, f model.FunctionDeploymentSpec) bool {
	c := d.Spec.Template.Spec.function()
	if !c.runs(f) || !d.hasSecretsOf(f) || len(c.Ports) == 0 || c.Ports[0].ContainerPort != port(f) {
		return false
	}
	if u.runtime.Status.ObservedGeneration == u.runtime.Metadata.Generation {
		return true
	}
	replicas := int64(1)
	if f.ProvisionConfig.MinScale != nil {
		replicas = int64(*f.ProvisionConfig.MinScale)
	}
	requests, limits := amounts(f.ProvisionConfig)
	return d.Spec.Replicas == replicas && len(c.Resources.Requests) == len(requests) && len(c.Resources.Limits) == len(limits) &&
		!c.hasOthers(f.Config) && (d.Spec.Template.Metadata.Annotations["oaas.io/http2"] == "true") == f.ProvisionConfig.NeedHTTP2
}

// runs reports whether a container, of a Deployment or a pod, has at least the settings of a
// function.
func (c *container) runs(f model.FunctionDeploymentSpec) bool {
	if f.ProvisionConfig == nil || f.ProvisionConfig.ContainerImage == nil || c.Image != *f.ProvisionConfig.ContainerImage {
		return false
	}
	for name, value := range f.Config {
		if is, there := c.variable(name); !there || is != value {
			return false
		}
	}
	requests, limits := amounts(f.ProvisionConfig)
	return covers(c.Resources.Requests, requests) && covers(c.Resources.Limits, limits)
}

// hasOthers reports whether a container has environment variables that come neither from the function's configuration
// nor from the CRM.
func (c *container) hasOthers(config map[string]string) bool {
	for _, v := range c.Env {
		if _, own := config[v.Name]; own || strings.HasPrefix(v.Name, "ODGM_") || strings.HasPrefix(v.Name, "OPRC_") || strings.HasPrefix(v.Name, "OTEL_") {
			continue
		}
		return true
	}
	return false
}

func amounts(p *model.ProvisionConfig) (requests, limits map[string]model.Quantity) {
	pick := func(cpu, memory *model.Quantity) map[string]model.Quantity {
		some := map[string]model.Quantity{}
		if cpu != nil {
			some["cpu"] = *cpu
		}
		if memory != nil {
			some["memory"] = *memory
		}
		return some
	}
	return pick(p.CPURequest, p.MemoryRequest), pick(p.CPULimit, p.MemoryLimit)
}

// covers reports whether a container's requests or limits have all the wanted quantities. It compares amounts, not
// strings, because Kubernetes writes 0.5 as 500m.
func covers(is map[string]string, wanted map[string]model.Quantity) bool {
	for name := range maps.Keys(wanted) {
		a, errA := model.ParseQuantity(model.Quantity(is[name]))
		b, errB := model.ParseQuantity(wanted[name])
		if errA != nil || errB != nil || a != b {
			return false
		}
	}
	return true
}

// podsMatching returns the pods that match a function's spec. The other pods are being replaced, so their problems no
// longer matter.
func podsMatching(pods []pod, f model.FunctionDeploymentSpec) []pod {
	var some []pod
	for i := range pods {
		if pods[i].Spec.function().runs(f) && pods[i].Spec.secrets().equal(secretsOf(f)) {
			some = append(some, pods[i])
		}
	}
	return some
}
