package platform

import "strings"

// Each cluster has two service pods: the gateway, through which clients reach objects, and the router, which connects
// the gateway with the data grids. They have the labels that the real platform's Helm chart gives them. They are ready
// unless a fault is injected for their image.

// GatewayPod is the name of the gateway's pod in each cluster.
const GatewayPod = "oprc-crm-gateway"

const routerPod = "oprc-crm-router"

func serviceImage(pod string) string {
	return "ghcr.io/pawissanutt/oaas-rs/" + strings.TrimPrefix(pod, "oprc-crm-") + ":latest"
}

func newServices() (services []*resource) {
	for _, name := range []string{GatewayPod, routerPod} {
		app := strings.TrimPrefix(name, "oprc-crm-")
		container := tree{"name": app, "image": serviceImage(name), "imagePullPolicy": "IfNotPresent", "ports": []any{tree{"containerPort": 8080}}}
		services = append(services, &resource{kind: pods, name: name, uid: "uid-" + name, version: 1, body: tree{
			"metadata": tree{"labels": tree{"app": app, "platform": "oaas"}},
			"spec":     tree{"containers": tree{app: container}},
		}})
	}
	return services
}

func (c *Cluster) serviceRuns(pod string) bool {
	return c.images(serviceImage(pod)).WaitingReason == ""
}

// listServices returns the pods of the gateway and the router, if they match a selector.
func (c *Cluster) listServices(s selector) (items []tree) {
	for _, service := range c.services {
		if !s.matches(service.labels()) {
			continue
		}
		shown, ready := service.render(c.name), "False"
		if c.serviceRuns(service.name) {
			ready = "True"
		}
		shown["status"] = tree{"phase": "Running", "conditions": []tree{{"type": "Ready", "status": ready}}}
		items = append(items, shown)
	}
	return items
}

// TouchServices sends the Kubernetes watches a change event for the pods of the gateway and the router.
func (c *Cluster) TouchServices() {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	for _, service := range c.services {
		c.touch(service)
	}
}

// RouterRuns reports whether the router's pod runs. Without the router, the gateway can reach no data grid.
func (c *Cluster) RouterRuns() bool {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	return c.serviceRuns(routerPod)
}
