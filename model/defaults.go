package model

import "slices"

// SetDefaults fills in omitted fields, in place: enums, the package of embedded deployments, and
// empty lists and maps where the encoded document always has one.
func (p *Package) SetDefaults() {
	setEmpty(&p.Metadata.Tags)
	setEmpty(&p.Dependencies)
	setEmpty(&p.Classes)
	setEmpty(&p.Functions)
	setEmpty(&p.Deployments)
	for i := range p.Classes {
		p.Classes[i].setDefaults()
	}
	for i := range p.Functions {
		p.Functions[i].setDefaults()
	}
	for i := range p.Deployments {
		p.Deployments[i].setPackage(p.Name)
		p.Deployments[i].SetDefaults()
	}
}

func (c *Class) setDefaults() {
	setEmpty(&c.FunctionBindings)
	for i := range c.FunctionBindings {
		b := &c.FunctionBindings[i]
		setEmpty(&b.Parameters)
		if b.AccessModifier == "" {
			b.AccessModifier = AccessPublic
		}
	}
	if c.StateSpec != nil && c.StateSpec.ConsistencyModel == "" {
		c.StateSpec.ConsistencyModel = ConsistencyNone
	}
}

func (f *Function) setDefaults() {
	if f.FunctionType == "" {
		f.FunctionType = FunctionCustom
	}
	if f.Config == nil {
		f.Config = map[string]string{}
	}
	dropEmpty(&f.Secrets)
	dropEmpty(&f.PullSecrets)
}

// SetDefaults fills in omitted fields, in place. Fields that depend on the package or on clusters
// (functions, collections, node ids) are left to the planner, so the document keeps the desired
// state as the user wrote it.
func (d *Deployment) SetDefaults() {
	setEmpty(&d.Functions)
	for i := range d.Functions {
		dropEmpty(&d.Functions[i].Secrets)
		dropEmpty(&d.Functions[i].PullSecrets)
	}
	if d.ODGM != nil && d.ODGM.Volume != nil && d.ODGM.Volume.Sync == SyncAlways {
		d.ODGM.Volume.Sync = ""
	}
	if class := d.PinnedClass(); class != nil {
		class.setDefaults()
	} else if d.Rollout != nil && d.Rollout.ReturnTo == 0 {
		d.MarkReturn(0) // a user who removes return_to ends the whole pin
	}
}

// SetDefaults fills in omitted fields. A runtime state has no defaults today.
func (s *RuntimeState) SetDefaults() {}

// SetDefaults fills in omitted fields, in place.
func (c *Cluster) SetDefaults() {
	switch {
	case c.Protocol != "":
	case c.Kubernetes != nil: // access to Kubernetes requires gRPC
		c.Protocol = ProtocolGRPC
	default:
		c.Protocol = ProtocolHTTP
		if !c.Detects(DetectedProtocol) {
			c.Detected = append(slices.Clone(c.Detected), DetectedProtocol)
		}
	}
	if c.Weight == nil && IsSiteURL(c.BaseURL) { // a site may be stolen, so it gets only what is meant for it
		c.Weight = new(uint32)
	}
	if c.Auth != nil && c.Auth.Type == "" {
		c.Auth.Type = ClusterAuthNone
	}
}

// setPackage sets the package of a deployment that has none.
func (d *Deployment) setPackage(name string) {
	if d.PackageName == "" {
		d.PackageName = name
	}
}

// setEmpty replaces a nil list with an empty one.
func setEmpty[T any](list *[]T) {
	if *list == nil {
		*list = []T{}
	}
}

// dropEmpty replaces an empty list with nil, so that a function equals its stored form, which omits
// the list.
func dropEmpty(list *[]string) {
	if *list != nil && len(*list) == 0 {
		*list = nil
	}
}
