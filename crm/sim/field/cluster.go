package field

import (
	"maps"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Image is how an image fares in a cluster. The zero value starts at once.
type Image struct {
	// Waiting is why no container of it starts, as ImagePullBackOff or CrashLoopBackOff;
	// Message are the words to it. Two are about its pods: with Unschedulable no node
	// has room for them, with FailedCreate none is made, for a quota.
	Waiting, Message string
	// Boot is the time from the start of a container until it answers.
	Boot time.Duration
}

// Cluster is one of a platform: a namespace of Kubernetes with a CRM, data grids and
// a gateway.
type Cluster struct {
	platform *Platform
	// name is that of the namespace too.
	name    string
	images  func(image string) Image
	volumes func() VolumeFault

	// What follows is the platform's mutex's.
	runtimes    map[string]*classRuntime
	deployments map[string]*deployment
	pods        map[string]*pod
	claims      map[string]*claim
	// owned are the Deployments of each class, callable the pods of each service.
	owned    map[string]map[string]*deployment
	callable map[string]map[string]*pod
	// blind are the classes whose queries the gateway sends to a data grid that is
	// gone.
	blind map[string]bool
	// turn chooses among the pods of a function.
	turn int
}

// Join adds a cluster, or returns the one that has the name, as when its CRM
// starts again. images and volumes tell how these fare; they are asked with the platform locked.
func (p *Platform) Join(name string, images func(image string) Image, volumes func() VolumeFault) *Cluster {
	p.enter()
	defer p.mu.Unlock()
	if c := p.clusters[name]; c != nil {
		c.images, c.volumes = images, volumes
		return c
	}
	c := &Cluster{
		platform: p, name: name, images: images, volumes: volumes, claims: map[string]*claim{},
		runtimes: map[string]*classRuntime{}, deployments: map[string]*deployment{}, pods: map[string]*pod{}, blind: map[string]bool{},
		owned: map[string]map[string]*deployment{}, callable: map[string]map[string]*pod{},
	}
	p.clusters[name] = c
	return c
}

// Unit is a unit as the CRM of a cluster has it.
type Unit struct {
	// Unit is what was deployed, with the functions that are wanted now.
	Unit     model.DeploymentUnit
	Accepted time.Time
	// Message is what the CRM says of it.
	Message   string
	Functions []FunctionStatus
}

// FunctionStatus is what a CRM says of a function.
type FunctionStatus struct {
	FunctionKey  string `json:"function_key"`
	Service      string `json:"service"`
	Port         uint16 `json:"port"`
	PredictedURL string `json:"predicted_url"`
	Template     string `json:"template"`
	Ready        *bool  `json:"ready,omitempty"`
}

// Units returns the units by name.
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
	if r := c.runtimes[resourceName(id)]; r != nil {
		return c.unit(r), nil
	}
	return Unit{}, notFound("deployment not found")
}

func (c *Cluster) unit(r *classRuntime) Unit {
	u := Unit{Unit: r.unit, Accepted: r.created, Message: r.message(), Functions: slices.Clone(r.functions)}
	u.Unit.Functions = r.spec.Functions
	return u
}

// Deploy accepts a unit, and changes nothing when it has one of the id.
func (c *Cluster) Deploy(unit model.DeploymentUnit) (created bool, err error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	name := resourceName(unit.ID)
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

// Delete ends a unit. What runs of it ends in its own time.
func (c *Cluster) Delete(id string) error {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	r := c.runtimes[resourceName(id)]
	if r == nil {
		return notFound("deployment not found")
	}
	c.deleteRuntime(r)
	return nil
}

// Lose drops a unit with all that runs of it at once, as a cluster that was rebuilt
// would. It tells whether the unit was there.
func (c *Cluster) Lose(id string) bool {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	r := c.runtimes[resourceName(id)]
	if r == nil {
		return false
	}
	for _, d := range c.children(r) {
		c.deleteDeployment(d, 0)
	}
	delete(c.runtimes, r.name)
	return true
}
