package plan

import (
	"crypto/sha256"
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// wordedFor finds the user's setting for a place. It looks under the cluster's name, then under the
// target that it stands in for, then under a targeted environment that contains it.
func wordedFor[T any](w *work, p selection, said map[string]T) (found T, given bool) {
	if len(said) == 0 {
		return found, false
	}
	if found, given = said[w.clusters[p.cluster].Name]; given {
		return found, true
	}
	if found, given = said[p.standsFor]; given {
		return found, true
	}
	for g := range w.groups {
		if found, given = said[w.groups[g].environment]; given && w.groups[g].has(p.cluster) {
			return found, true
		}
	}
	return found, false
}

// override gives a unit the functions that the deployment specifies for its place. It returns their
// digest for the unit's id, or "" if they are the same as for all units.
func (w *work) override(p selection, unit *model.DeploymentUnit, resolved []model.FunctionDeploymentSpec, least uint32) (digest string, notes []string) {
	own, given := wordedFor(w, p, w.d.EnvOverrides)
	if !given {
		return "", nil
	}
	functions, notes := unitFunctions(own.Apply(resolved), w.d.Replicas, least)
	if functions = withFullNames(functions, w.d.Project); reflect.DeepEqual(functions, unit.Functions) {
		return "", nil
	}
	unit.Functions = functions
	for i := range notes {
		notes[i] = unit.TargetCluster + ": " + notes[i]
	}
	return shortHash(sha256.Sum256(encode(functions, w.d.Key))), notes
}

// rewordOverrides is reword for the per-cluster overrides.
func rewordOverrides(overrides, before map[string]model.EnvOverride) map[string]model.EnvOverride {
	if len(overrides) == 0 || len(before) == 0 {
		return overrides
	}
	worded := make(map[string]model.EnvOverride, len(overrides))
	for env, override := range overrides {
		was := before[env]
		override.ProvisionConfig = rewordProvision(override.ProvisionConfig, was.ProvisionConfig)
		override.Functions = slices.Clone(override.Functions)
		for i := range override.Functions {
			f := &override.Functions[i]
			at := slices.IndexFunc(was.Functions, func(o model.FunctionOverride) bool { return o.FunctionKey == f.FunctionKey })
			if at >= 0 {
				f.ProvisionConfig = rewordProvision(f.ProvisionConfig, was.Functions[at].ProvisionConfig)
			}
		}
		worded[env] = override
	}
	return worded
}
