package documents

import (
	"reflect"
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
	// isIndependent means that the change need not wait for the earlier changes with the same type of command.
	isIndependent bool
}

// maxConcurrentChanges limits how many changes of one request are committed concurrently.
const maxConcurrentChanges = 256

// concurrentPrefix returns how many of the first changes may be committed concurrently. It is at least one.
func concurrentPrefix(changes []change) int {
	n, first := 1, reflect.TypeOf(changes[0].command)
	for n < min(len(changes), maxConcurrentChanges) && changes[n].isIndependent && reflect.TypeOf(changes[n].command) == first {
		n++
	}
	return n
}

// versionCheck says which objects get a command, and which of those must still have the version that was read.
type versionCheck int

const (
	// trialRun is for trying the commands without committing them. It checks no versions. It includes the unchanged
	// objects, so that the state machine also checks that the caller may write to their projects.
	trialRun versionCheck = iota
	// checkNoVersions writes unconditionally. It is the last resort if status updates keep changing the versions.
	checkNoVersions
	// checkClustersAndDeployments checks the versions of clusters and deployments, so that a concurrent cordon, pause
	// or rollback is not overwritten.
	checkClustersAndDeployments
	// checkAllVersions checks the version of every object. It is for changes that the user has previewed.
	checkAllVersions
)

// changes returns the commands to commit, in order. Packages and deployments are validated by their combined result,
// and stored atomically. If they are too large for one command, they are divided by package, and if necessary further
// by inParts. Deletions come last, except those of deployments whose class an updated package drops.
func (f *prediction) changes(g versionCheck) []change {
	var clusters, changes, states, early, late []change
	var together []storage.Command
	held := 0
	flush := func() {
		if len(together) > 0 {
			changes = append(changes, change{what: namesOf(together), resource: access.Deployments, command: plans.AsOne(together)})
		}
		together, held = nil, 0
	}
	for _, group := range f.groups() {
		group = slices.DeleteFunc(group, func(one *predictedObject) bool {
			return one.command == nil || g != trialRun && one.outcome == storage.Unchanged
		})
		if len(group) == 0 {
			continue
		}
		commands := make([]storage.Command, len(group))
		for i, one := range group {
			commands[i] = one.withPrecondition(g)
		}
		switch first := group[0]; {
		case first.isEarly:
			early = append(early, first.change(access.Deployments, commands[0]))
		case first.deletion != "":
			late = append(late, first.change(access.Deployments, commands[0]))
		case first.kind == manifest.KindCluster:
			clusters = append(clusters, first.change(access.Clusters, commands[0]))
		case first.kind == manifest.KindRuntimeState:
			states = append(states, first.change(access.RuntimeStates, commands[0]))
		default:
			for _, part := range inParts(commands, func(i int) storage.Outcome { return group[i].outcome }) {
				if held+plans.SizeOf(part...) > plans.MaxAtomicWriteBytes {
					flush()
				}
				together, held = append(together, part...), held+plans.SizeOf(part...)
			}
		}
	}
	flush()
	return slices.Concat(clusters, early, changes, states, late)
}

// change returns the change that stores or deletes only this object.
func (f *predictedObject) change(resource access.Resource, command storage.Command) change {
	return change{what: f.id(), resource: resource, command: command, isIndependent: f.deletion != "" && !f.hasDependants}
}

func namesOf(puts []storage.Command) string {
	names := make([]string, len(puts))
	for i, command := range puts {
		switch c := command.(type) {
		case storage.PutPackage:
			names[i] = "package/" + c.Name
		case storage.PutVersion:
			names[i] = "version/" + c.Package + "@" + c.Version
		default:
			names[i] = "deployment/" + web.DocumentNameOf(command)
		}
	}
	return model.NameList(names)
}

// groups returns the objects in order, in lists that should be stored atomically. A package, its versions and its
// deployments form one list. If a package is not in the manifest, its deployments that belong to rollout groups also form one list.
// Every other object is in a list of its own.
func (f *prediction) groups() [][]*predictedObject {
	var groups [][]*predictedObject
	at := map[string]int{}
	for i := range f.objects {
		one := &f.objects[i]
		switch c := one.command.(type) {
		case storage.PutPackage:
			at[c.Name] = len(groups)
		case storage.PutVersion:
			if group, described := at[c.Package]; described {
				groups[group] = append(groups[group], one)
				continue
			}
			at[c.Package] = len(groups)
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

// withPrecondition returns the object's command with the version check that g asks for.
func (f *predictedObject) withPrecondition(g versionCheck) storage.Command {
	hasSwitches := f.kind == manifest.KindCluster || f.kind == manifest.KindDeployment
	dependsOnStored := f.before != 0 && (hasSwitches || f.isCopy)
	if g < checkClustersAndDeployments || g == checkClustersAndDeployments && !dependsOnStored {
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

// refused prefixes the message of a rejection with the object's kind and name. The rejection of a storage.Together
// command already has that prefix, so all rejections then look alike.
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
	refused, name := *web.AsModelError(err), web.DocumentNameOf(c.command)
	refused.Document, refused.Message = kind+"/"+name, model.About(kind, name)+": "+refused.Message
	return &refused
}
