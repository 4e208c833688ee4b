package apply

import (
	"cmp"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
)

// bind records the functions that the classes of a package bind.
func (i *images) bind(pkg *model.Package) {
	position := make(map[string]int, len(pkg.Functions))
	for n := range pkg.Functions {
		position[pkg.Functions[n].Key] = n
	}
	for _, class := range pkg.Classes {
		var positions []int
		for _, binding := range class.FunctionBindings {
			if n, exists := position[binding.FunctionKey]; exists {
				positions = append(positions, n)
			}
		}
		slices.Sort(positions)
		var bound []model.FunctionDeploymentSpec
		for _, n := range slices.Compact(positions) {
			bound = append(bound, pkg.Functions[n].Spec())
		}
		i.bound[pkg.Name+"/"+class.Key] = bound
	}
}

// warnOfLostImages warns wherever a deployment runs something else than --image says. The flag does
// not replace such an image, because a cluster may need its own, for example from a mirror.
func (p commands) warnOfLostImages(i *images, deployments ...model.Deployment) {
	for n := range deployments {
		d := &deployments[n]
		functions := d.Functions
		if len(functions) == 0 {
			functions = i.bound[d.PackageName+"/"+d.ClassKey]
		}
		own := i.others(functions)
		if len(own) > 0 {
			p.Warn("deployment/"+d.Key, "is not in the files, and its own functions win over --image: "+model.NameList(own))
		}
		for _, env := range slices.Sorted(maps.Keys(d.EnvOverrides)) {
			override := d.EnvOverrides[env]
			others := slices.DeleteFunc(i.others(override.Apply(functions)), func(text string) bool { return slices.Contains(own, text) })
			if len(others) > 0 {
				p.Warn("deployment/"+d.Key, "env_overrides."+env+" wins over --image: "+model.NameList(others))
			}
		}
	}
}

// others says what the functions run that should have got an image from --image, and have another.
func (i *images) others(functions []model.FunctionDeploymentSpec) (texts []string) {
	for _, f := range functions {
		wanted := cmp.Or(i.of[f.FunctionKey], i.every)
		if wanted == "" || f.ProvisionConfig == nil || !slices.Contains(i.functions, f.FunctionKey) {
			continue
		}
		// A module is no rival: --image is only for containers.
		if runs := cli.Optional(f.ProvisionConfig.ContainerImage); runs != "" && runs != wanted {
			texts = append(texts, f.FunctionKey+" runs "+runs)
		}
	}
	return texts
}
