package model

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// PinnedClass returns the class that a rollback restored, or nil if the deployment follows the class of
// its package. Rollbacks of release 0.9 pinned only the functions.
func (d *Deployment) PinnedClass() *Class {
	if d.Rollout == nil || d.Rollout.ReturnTo == 0 {
		return nil
	}
	return d.Rollout.PinnedClass
}

// ClassIn returns the class that the deployment runs: the pinned one, or else that of its package p.
func (d *Deployment) ClassIn(p *Package) (Class, bool) {
	if pinned := d.PinnedClass(); pinned != nil {
		return *pinned, true
	}
	at := slices.IndexFunc(p.Classes, func(c Class) bool { return c.Key == d.ClassKey })
	if at < 0 {
		return Class{}, false
	}
	return p.Classes[at], true
}

// KeepPinnedClass copies the pinned class of the stored document, if d keeps the rest of that rollback.
// Clients that do not know the field drop the class from the documents that they read and write again.
func (d *Deployment) KeepPinnedClass(stored *Deployment) {
	if !d.MayLackPinnedClass() || d.PinnedTo() != stored.PinnedTo() {
		return
	}
	sameClass := d.PackageName == stored.PackageName && d.ClassKey == stored.ClassKey
	if sameClass && slices.EqualFunc(d.Functions, stored.Functions, sameFunctionSpec) {
		d.ChangeRollout(func(r *Rollout) { r.PinnedClass = stored.PinnedClass() })
	}
}

// MayLackPinnedClass reports whether the document has the mark of a rollback, but no class.
func (d *Deployment) MayLackPinnedClass() bool { return d.PinnedTo() != 0 && d.PinnedClass() == nil }

// pinnedClass checks rollout.pinned_class like a class of a package. Its functions need not be in the package.
func (c *checker) pinnedClass(d *Deployment) {
	if d.Rollout == nil || d.Rollout.PinnedClass == nil {
		return
	}
	class := d.Rollout.PinnedClass
	c.enter("pinned_class")
	defer c.leave()
	if class.Key != d.ClassKey {
		c.reportAt("key", "must be the deployment's class_key, got %s; remove pinned_class and return_to to follow the package", decode.Quote(class.Key))
	}
	c.classContent(class, &seen{unknown: true})
}

// MethodsWithout returns the names of the class's bindings that none of the functions serves.
func (c Class) MethodsWithout(functions []FunctionDeploymentSpec) (names []string) {
	served := make(map[string]bool, len(functions))
	for i := range functions {
		served[functions[i].FunctionKey] = true
	}
	for _, b := range c.FunctionBindings {
		if !served[b.FunctionKey] {
			names = append(names, b.Name)
		}
	}
	return names
}

// Planned returns the class without the members that planning ignores. Revisions store this form.
func (c Class) Planned() Class {
	c.Description = nil
	if s := c.StateSpec; s != nil {
		c.StateSpec = &StateSpecification{ConsistencyModel: s.ConsistencyModel, Persistent: s.Persistent}
	}
	return c
}

// IsPersistent reports whether the class asks for a volume. One that does not may still get a volume by default.
func (c Class) IsPersistent() bool { return c.PersistentOr(false) }

// PersistentOr returns state_spec.persistent, or byDefault if the class leaves it out.
func (c Class) PersistentOr(byDefault bool) bool {
	if c.LeavesOutPersistent() {
		return byDefault
	}
	return *c.StateSpec.Persistent
}

// LeavesOutPersistent reports whether the class says neither true nor false in state_spec.persistent.
func (c Class) LeavesOutPersistent() bool { return c.StateSpec == nil || c.StateSpec.Persistent == nil }

func (c Class) consistency() ConsistencyModel {
	if c.StateSpec == nil {
		return ConsistencyNone
	}
	return cmp.Or(c.StateSpec.ConsistencyModel, ConsistencyNone)
}

// keepsStateLike compares the class of a revision that has one with another class of its deployment.
func (r Revision) keepsStateLike(other Class) bool {
	sameStorage := r.Class.PersistentOr(r.VolumeByDefault) == other.PersistentOr(r.VolumeByDefault)
	return sameStorage && r.Class.consistency() == other.consistency()
}

// IsPlannedAs reports whether a plan with this template and class belongs to the revision. The template
// does not cover state_spec, and adding it would give every deployment a new revision at the upgrade.
func (r Revision) IsPlannedAs(template string, class Class) bool {
	return r.Template == template && (r.Class == nil || r.keepsStateLike(class))
}

// HasContentOf reports whether two revisions give the same units for the same places. In a group, that must hold
// for all members.
func (r Revision) HasContentOf(other *Revision) bool {
	if r.SharesGroupWith(other) {
		return r.Group.Content == other.Group.Content
	}
	return r.Template == other.Template && (other.Class == nil || r.IsPlannedAs(other.Template, *other.Class))
}

// ContentText is equal for two revisions with classes if HasContentOf holds for the deployment alone.
func (r Revision) ContentText() string {
	class := cmp.Or(r.Class, &Class{})
	return fmt.Sprintf("%s %t %s", r.Template, class.PersistentOr(r.VolumeByDefault), class.consistency())
}

// Runs reports whether the revision has this class, with its bindings in any order. It is false for a
// revision of release 0.9, whose class is unknown.
func (r Revision) Runs(class Class) bool {
	if r.Class == nil || !r.keepsStateLike(class) {
		return false
	}
	return maps.Equal(r.Class.Options, class.Options) && maps.EqualFunc(r.Class.bindingsByName(), class.bindingsByName(), sameBinding)
}

func (c Class) bindingsByName() map[string]FunctionBinding {
	bindings := make(map[string]FunctionBinding, len(c.FunctionBindings))
	for _, b := range c.FunctionBindings {
		bindings[b.Name] = b
	}
	return bindings
}

func sameBinding(a, b FunctionBinding) bool {
	sameCall := a.FunctionKey == b.FunctionKey && slices.Equal(a.Parameters, b.Parameters)
	return sameCall && a.AccessModifier == b.AccessModifier && a.Stateless == b.Stateless
}
