package plan

import (
	"crypto/sha256"
	"reflect"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// settingFor looks up the value for a selected cluster in one of the deployment's per-environment maps. It looks under
// the cluster's name, then under the target that the cluster stands in for, then under a targeted environment that
// contains the cluster.
func settingFor[T any](w *work, p selection, said map[string]T) (found T, given bool) {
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

// override applies the deployment's env_overrides for a selected cluster to the functions of its unit. It returns a
// digest of the resulting functions, which becomes part of the unit's id, or "" if the overrides change nothing.
func (w *work) override(p selection, unit *model.DeploymentUnit, resolved []model.FunctionDeploymentSpec, least uint32) (digest string, notes []string) {
	own, given := settingFor(w, p, w.d.EnvOverrides)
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

// rewordOverrides returns overrides, but writes each value as in before (the last revision's overrides) if both mean
// the same, such as 1 CPU and 1000m. This keeps unit ids from changing. See reword.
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
