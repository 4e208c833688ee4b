package documents

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/plans"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// change is a command that makes one part of the predicted changes.
type change struct {
	what     string
	resource access.Resource
	command  storage.Command
}

// guard says which objects the changes cover, and which of those must still have the version that was read.
type guard int

const (
	// trial covers also the unchanged objects, because the store judges their projects.
	trial guard = iota
	// guardNone is the last resort if status updates keep changing the versions.
	guardNone
	// guardSwitches guards clusters and deployments, so that a cordon, a pause or a rollback is not overwritten.
	guardSwitches
	// guardAll is for changes that the user has previewed.
	guardAll
)

// changes returns the commands, in order. Packages and deployments are validated by their combined
// result and stored atomically. If they are too large for that, they are divided between packages, or
// else as inParts says. Deletions come last, except those that make way for a package.
func (f *prediction) changes(g guard) []change {
	var clusters, changes, states, early, late []change
	var together []storage.Command
	held := 0
	flush := func() {
		if len(together) > 0 {
			changes = append(changes, change{namesOf(together), access.Deployments, asOne(together)})
		}
		together, held = nil, 0
	}
	for _, group := range f.groups() {
		group = slices.DeleteFunc(group, func(one *predictedObject) bool {
			return one.command == nil || g != trial && one.outcome == storage.Unchanged
		})
		if len(group) == 0 {
			continue
		}
		commands := make([]storage.Command, len(group))
		for i, one := range group {
			commands[i] = one.guarded(g)
		}
		switch first := group[0]; {
		case first.isEarly:
			early = append(early, change{first.id(), access.Deployments, commands[0]})
		case first.deletion != "":
			late = append(late, change{first.id(), access.Deployments, commands[0]})
		case first.kind == manifest.KindCluster:
			clusters = append(clusters, change{first.id(), access.Clusters, commands[0]})
		case first.kind == manifest.KindRuntimeState:
			states = append(states, change{first.id(), access.RuntimeStates, commands[0]})
		default:
			for _, part := range inParts(commands, func(i int) storage.Outcome { return group[i].outcome }) {
				if held+sizeOf(part...) > plans.MaxTogether {
					flush()
				}
				together, held = append(together, part...), held+sizeOf(part...)
			}
		}
	}
	flush()
	return slices.Concat(clusters, early, changes, states, late)
}

func namesOf(puts []storage.Command) string {
	names := make([]string, len(puts))
	for i, command := range puts {
		names[i] = "deployment/" + web.NameOf(command)
		if _, is := command.(storage.PutPackage); is {
			names[i] = "package/" + web.NameOf(command)
		}
	}
	return model.NameList(names)
}

// groups returns the objects in order. A package and its deployments form one group. So do the members
// of the rollout groups of a package that the manifest lacks. Every other object is a group of its own.
func (f *prediction) groups() [][]*predictedObject {
	var groups [][]*predictedObject
	at := map[string]int{}
	for i := range f.things {
		one := &f.things[i]
		switch c := one.command.(type) {
		case storage.PutPackage:
			at[c.Name] = len(groups)
		case storage.PutDeployment:
			if group, described := at[c.Package]; described { // packages come before deployments
				groups[group] = append(groups[group], one)
				continue
			}
			if isMember(c) {
				at[c.Package] = len(groups)
			}
		}
		groups = append(groups, []*predictedObject{one})
	}
	return groups
}

// guarded returns the command with the precondition that g asks for.
func (f *predictedObject) guarded(g guard) storage.Command {
	hasSwitches := f.kind == manifest.KindCluster || f.kind == manifest.KindDeployment
	if g < guardSwitches || g == guardSwitches && (!hasSwitches || f.before == 0) {
		return f.command
	}
	mode := storage.Upsert
	if f.before == 0 {
		mode = storage.Create
	}
	switch c := f.command.(type) {
	case storage.PutCluster:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.PutPackage:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.PutDeployment:
		c.Mode, c.IfMatch = mode, f.before
		return c
	case storage.DeleteDeployment:
		c.IfMatch = f.before
		return c
	case storage.UpdateRuntimeState:
		c.IfMatch = f.before
		return c
	}
	return f.command
}

// refused prefixes a rejection with the object's kind and name, as a storage.Together does.
func (c change) refused(err error) error {
	var kind string
	switch c.command.(type) {
	case storage.PutCluster:
		kind = manifest.KindCluster
	case storage.PutPackage:
		kind = manifest.KindPackage
	case storage.PutDeployment:
		kind = manifest.KindDeployment
	case storage.UpdateRuntimeState:
		kind = manifest.KindRuntimeState
	default:
		return err
	}
	refused, name := *web.AsModelError(err), web.NameOf(c.command)
	refused.Document, refused.Message = kind+"/"+name, model.About(kind, name)+": "+refused.Message
	return &refused
}
