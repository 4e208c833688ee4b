package platform

import (
	"cmp"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// classRuntime is a ClassRuntime, the Kubernetes resource of a unit, together with the CRM's view
// of it.
type classRuntime struct {
	resource
	// unit is what was deployed.
	unit model.DeploymentUnit
	spec runtimeSpec
	// deleted is when its deletion was requested, or zero.
	deleted time.Time

	// nextReconcile is when the CRM next reconciles the ClassRuntime. Zero means only after its next change.
	nextReconcile time.Time
	// phase is the result of the CRM's last reconcile, and observed is the generation of the ClassRuntime that it
	// reconciled.
	phase    string
	observed uint64
	// available means that the CRM has reported the class as available. The CRM never retracts that.
	available     bool
	functions     []FunctionStatus
	lastReconcile time.Time
}

// runtimeSpec is the part of a ClassRuntime's spec that the simulated CRM uses.
type runtimeSpec struct {
	PackageClassKey  string                         `json:"package_class_key,omitempty"`
	SelectedTemplate string                         `json:"selected_template,omitempty"`
	Addons           []string                       `json:"addons,omitempty"`
	ODGM             *gridSpec                      `json:"odgm_config,omitempty"`
	Functions        []model.FunctionDeploymentSpec `json:"functions,omitempty"`
	Telemetry        *model.TelemetryConfig         `json:"telemetry,omitempty"`
}

type gridSpec struct {
	Collections    []string                           `json:"collections,omitempty"`
	PartitionCount *uint32                            `json:"partition_count,omitempty"`
	ReplicaCount   *uint32                            `json:"replica_count,omitempty"`
	ShardType      *string                            `json:"shard_type,omitempty"`
	Invocations    *invocationsSpec                   `json:"invocations,omitempty"`
	Log            *string                            `json:"log,omitempty"`
	Options        map[string]string                  `json:"options,omitempty"`
	ZenohMode      *string                            `json:"zenoh_mode,omitempty"`
	EnvNodeIDs     map[string][]uint64                `json:"env_node_ids,omitempty"`
	NodeID         *uint64                            `json:"node_id,omitempty"`
	Assignments    map[string][]model.ShardAssignment `json:"collection_assignments,omitempty"`
}

type invocationsSpec struct {
	Routes map[string]routeSpec `json:"fn_routes,omitempty"`
}

type routeSpec struct {
	URL         string `json:"url"`
	Stateless   bool   `json:"stateless"`
	Standby     bool   `json:"standby"`
	FunctionKey string `json:"function_key,omitempty"`
}

// create creates the ClassRuntime of a unit.
func (c *Cluster) create(name string, unit model.DeploymentUnit) error {
	spec := specOf(name, unit)
	if spec.ODGM != nil && c.volumes() == OldPlatformRelease {
		spec.ODGM.ZenohMode = nil
	}
	labels := tree{idLabel: name}
	if err := checkLabels(classRuntimes, name, labels); err != nil {
		return err
	}
	body := tree{"metadata": tree{"labels": labels, "finalizers": []any{"oaas.io/finalizer"}}, "spec": mustTree(spec)}
	r := &classRuntime{resource: c.platform.newResource(classRuntimes, name, body), unit: unit}
	r.owners["unknown"] = body // the create call names no manager
	if err := decode(body["spec"], &r.spec); err != nil {
		return invalid("ClassRuntime.oaas.io %q is invalid: %v", name, err)
	}
	c.runtimes[name] = r
	c.notice(r)
	return nil
}

// specOf returns the spec that a CRM derives from a unit.
func specOf(name string, unit model.DeploymentUnit) runtimeSpec {
	spec := runtimeSpec{
		PackageClassKey: unit.PackageName + "." + unit.ClassKey, SelectedTemplate: unit.SelectedTemplate, Telemetry: unit.Telemetry,
	}
	for _, f := range unit.Functions {
		if p := f.ProvisionConfig; p != nil && (p.ContainerImage != nil || p.WasmModuleURL != nil) {
			spec.Functions = append(spec.Functions, f)
		}
	}
	one, mst := uint32(1), typeMST
	if unit.ODGM == nil {
		if len(unit.Functions) > 0 {
			spec.ODGM = &gridSpec{Collections: []string{name}, PartitionCount: &one, ReplicaCount: &one, ShardType: &mst}
		}
		return spec
	}
	grid := unit.ODGM
	spec.ODGM = &gridSpec{
		Collections: grid.Collections, PartitionCount: grid.PartitionCount, ReplicaCount: grid.ReplicaCount, ShardType: grid.ShardType,
		Log: grid.Log, Options: grid.Options, ZenohMode: grid.ZenohMode, EnvNodeIDs: grid.EnvNodeIDs, Assignments: grid.CollectionAssignments,
	}
	if grid.NodeID != 0 {
		spec.ODGM.NodeID = &grid.NodeID
	}
	if grid.Invocations != nil {
		spec.ODGM.Invocations = &invocationsSpec{Routes: map[string]routeSpec{}}
	}
	for binding, route := range grid.Invocations {
		url := ""
		if i := slices.IndexFunc(unit.Functions, func(f model.FunctionDeploymentSpec) bool { return f.FunctionKey == route.FunctionKey }); i >= 0 {
			url = "http://" + functionService(name, i, len(unit.Functions)) + ":80/"
		}
		spec.ODGM.Invocations.Routes[binding] = routeSpec{URL: url, Stateless: route.Stateless, FunctionKey: route.FunctionKey}
	}
	return spec
}

// message returns the CRM's summary of the state.
func (r *classRuntime) message() string {
	switch {
	case r.available:
		return "Available"
	case r.phase != "":
		return "Progressing"
	}
	return "found"
}

func (c *Cluster) deleteRuntime(r *classRuntime) {
	if r.deleted.IsZero() {
		r.deleted = c.platform.time
		c.touch(&r.resource)
		c.notice(r)
	}
}

// removeRuntime removes a ClassRuntime. Like the Kubernetes garbage collector, it then deletes the Deployments that
// name the ClassRuntime as their owner.
func (c *Cluster) removeRuntime(r *classRuntime) {
	delete(c.runtimes, r.name)
	for _, name := range c.names(deployments) {
		if d := c.deployments[name]; at(d.body, "metadata", "ownerReferences", r.uid) != nil {
			c.deleteDeployment(d, -1)
		}
	}
}

// notice schedules a reconcile of a changed class.
func (c *Cluster) notice(r *classRuntime) {
	c.scheduleReconcile(r, c.platform.time.Add(c.platform.real(c.platform.cfg.Delays.FirstReconcile)))
}

func (c *Cluster) scheduleReconcile(r *classRuntime, due time.Time) {
	if !r.nextReconcile.IsZero() && !due.Before(r.nextReconcile) {
		return
	}
	r.nextReconcile = due
	c.platform.at(due, func() {
		if c.runtimes[r.name] == r && r.nextReconcile.Equal(due) {
			r.nextReconcile = time.Time{}
			c.reconcile(r)
		}
	})
}

// Phases of a class.
const (
	phaseApplying    = "applying"
	phaseProgressing = "progressing"
	phaseAvailable   = "available"
)

// reconcile is the CRM's reconcile of a class. It considers only Deployments, never pods.
func (c *Cluster) reconcile(r *classRuntime) {
	p := c.platform
	if !r.deleted.IsZero() {
		for _, d := range c.children(r) {
			c.deleteDeployment(d, -1)
		}
		c.removeRuntime(r)
		return
	}
	again := func() { c.scheduleReconcile(r, p.again(p.cfg.Delays.Requeue)) }
	phase, apply := c.evaluate(r)
	if apply {
		first := r.phase == "" && p.cfg.ApplyTwice
		err := c.applyWorkloads(r)
		if err == nil && first {
			err = c.applyWorkloads(r)
		}
		if err != nil {
			again() // the reported state of the class does not change
			return
		}
	}
	r.phase, r.observed, r.lastReconcile = phase, r.generation, p.time
	r.available = r.available || phase == phaseAvailable
	r.functions = c.functionStatus(r)
	c.touch(&r.resource)
	if phase != phaseAvailable {
		again()
	}
}

// evaluate returns the phase of a ClassRuntime, and whether the CRM must apply its Deployments. It also deletes the
// Deployments of functions that the class no longer has.
func (c *Cluster) evaluate(r *classRuntime) (phase string, apply bool) {
	children := c.children(r)
	switch {
	case c.platform.cfg.DisableCRMStateMachine:
		return phaseProgressing, true
	case r.observed != 0 && r.observed != r.generation:
		return phaseApplying, true
	case len(children) == 0:
		// If the ClassRuntime has no Deployments, apply them once, but not again while it is in the phase applying or
		// progressing.
		return phaseApplying, r.phase != phaseApplying && r.phase != phaseProgressing
	}
	phase = phaseAvailable
	for _, d := range children {
		if d.available(c) == 0 {
			phase = phaseProgressing
		}
	}
	wanted := map[string]bool{}
	for i := range r.spec.Functions {
		wanted[functionService(r.name, i, len(r.spec.Functions))] = true
	}
	for _, d := range children {
		if !wanted[d.name] && !strings.HasSuffix(d.name, "-odgm") {
			c.deleteDeployment(d, -1)
		}
	}
	return phase, false
}

// functionStatus reports a function as ready if its Deployment has any available pod, even an old
// one.
func (c *Cluster) functionStatus(r *classRuntime) []FunctionStatus {
	var list []FunctionStatus
	for i, f := range r.spec.Functions {
		service := functionService(r.name, i, len(r.spec.Functions))
		status := FunctionStatus{
			FunctionKey: f.FunctionKey, Service: service, Port: 80, PredictedURL: serviceURL(service, c.name), Template: r.spec.SelectedTemplate,
		}
		status.Template = cmp.Or(status.Template, "dev")
		if !c.platform.cfg.DisableCRMStateMachine {
			d := c.deployments[service]
			status.Ready = new(d != nil && d.available(c) > 0)
		}
		list = append(list, status)
	}
	return list
}
