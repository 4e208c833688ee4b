package platform

import (
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Image describes how an image behaves in a cluster. The zero value starts at once.
type Image struct {
	// WaitingReason is why the image's containers do not start, such as ImagePullBackOff or CrashLoopBackOff, and
	// Message is the accompanying message. Two reasons concern pods: with Unschedulable no node has room, and with
	// FailedCreate a quota prevents their creation.
	WaitingReason, Message string
	// BootTime is the time from the start of a container until it answers.
	BootTime time.Duration
	// Private means that the image can only be pulled with a pull secret that exists.
	Private bool
}

// Cluster is one cluster of a platform: a Kubernetes namespace with a CRM, data grids and a
// gateway.
type Cluster struct {
	platform *Platform
	// name is also the name of the namespace.
	name     string
	images   func(image string) Image
	volumes  func() VolumeFault
	missing  func(secret string) bool
	unlinked func() bool

	// Platform.mu guards the following fields. runtimes holds the ClassRuntime resource of each unit, by name.
	runtimes    map[string]*classRuntime
	deployments map[string]*deployment
	pods        map[string]*pod
	claims      map[string]*claim
	// services are the pods of the gateway and the router.
	services []*resource
	// owned holds the Deployments of each class, and callable the pods of each service.
	owned    map[string]map[string]*deployment
	callable map[string]map[string]*pod
	// staleRoutes holds the classes for which the gateway still sends its queries to a data grid that is gone.
	staleRoutes map[string]bool
	// rotations counts how often each Secret got new values.
	rotations map[string]int
	// roundRobin is the counter that spreads calls over the pods of a function.
	roundRobin int
	// downloads lists the WebAssembly modules that data grids wait for, and that have yet to be downloaded.
	downloads []Download
	changes   changeLog
}

// AddCluster adds a cluster, or returns the existing one with that name, as when its CRM restarts. The four functions
// return the currently injected faults: how an image behaves, the fault of the volumes, whether a Secret is missing,
// and whether the cluster is cut off from replication with other clusters. They are called with the platform locked.
func (p *Platform) AddCluster(name string, images func(image string) Image, volumes func() VolumeFault, missing func(secret string) bool, unlinked func() bool) *Cluster {
	p.enter()
	defer p.mu.Unlock()
	if c := p.clusters[name]; c != nil {
		c.images, c.volumes, c.missing, c.unlinked = images, volumes, missing, unlinked
		return c
	}
	c := &Cluster{
		platform: p, name: name, images: images, volumes: volumes, missing: missing, unlinked: unlinked, claims: map[string]*claim{}, rotations: map[string]int{},
		runtimes: map[string]*classRuntime{}, deployments: map[string]*deployment{}, pods: map[string]*pod{}, staleRoutes: map[string]bool{},
		owned: map[string]map[string]*deployment{}, callable: map[string]map[string]*pod{}, services: newServices(),
	}
	p.clusters[name] = c
	return c
}

// Unit is a unit as the CRM of a cluster sees it.
type Unit struct {
	// Unit is the deployed unit, with the currently desired functions.
	Unit     model.DeploymentUnit
	Accepted time.Time
	// Message is the CRM's status message.
	Message   string
	Functions []FunctionStatus
}

// FunctionStatus is a function's status as a CRM reports it.
type FunctionStatus struct {
	FunctionKey  string `json:"function_key"`
	Service      string `json:"service"`
	Port         uint16 `json:"port"`
	PredictedURL string `json:"predicted_url"`
	Template     string `json:"template"`
	Ready        *bool  `json:"ready,omitempty"`
}

// Units returns the cluster's units, sorted by name.
func (c *Cluster) Units() []Unit {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	units := make([]Unit, 0, len(c.runtimes))
	for _, name := range slices.Sorted(maps.Keys(c.runtimes)) {
		units = append(units, c.unit(c.runtimes[name]))
	}
	return units
}

// Unit returns the unit of an id.
func (c *Cluster) Unit(id string) (Unit, error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	if r := c.runtimes[ResourceName(id)]; r != nil {
		return c.unit(r), nil
	}
	return Unit{}, notFound("deployment not found")
}

func (c *Cluster) unit(r *classRuntime) Unit {
	u := Unit{Unit: r.unit, Accepted: r.created, Message: r.message(), Functions: slices.Clone(r.functions)}
	u.Unit.Functions = r.spec.Functions
	return u
}

// Deploy accepts a unit. It changes nothing if a unit with that id exists.
func (c *Cluster) Deploy(unit model.DeploymentUnit) (created bool, err error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	name := ResourceName(unit.ID)
	if name == "" || len(name) > maxName {
		return false, badRequest("invalid deployment_id")
	}
	if present := c.runtimes[name]; present != nil {
		if text(present.labels(), idLabel) != unit.ID {
			return false, &Refusal{Status: 409, Reason: "AlreadyExists", Message: "resource name in use by a different deployment"}
		}
		return false, nil
	}
	return true, c.create(name, unit)
}

// maxName is the longest name that a resource may have.
const maxName = 253

// Delete deletes a unit. Its pods stop asynchronously.
func (c *Cluster) Delete(id string) error {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	r := c.runtimes[ResourceName(id)]
	if r == nil {
		return notFound("deployment not found")
	}
	c.deleteRuntime(r)
	return nil
}

// LoseUnit drops a unit and all its pods at once, as a rebuilt cluster would. It reports whether the
// unit existed.
func (c *Cluster) LoseUnit(id string) bool {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	r := c.runtimes[ResourceName(id)]
	if r == nil {
		return false
	}
	for _, d := range c.children(r) {
		c.deleteDeployment(d, 0)
	}
	c.removeRuntime(r)
	return true
}
