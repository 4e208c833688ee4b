package plan

import (
	"cmp"
	"regexp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// withFullNames replaces the short names of Secrets by those in Kubernetes. It modifies functions,
// but not the lists of names, which belong to the documents.
func withFullNames(functions []model.FunctionDeploymentSpec, project string) []model.FunctionDeploymentSpec {
	full := func(names []string) (list []string) {
		for _, name := range names {
			list = append(list, model.SecretName(project, name))
		}
		return list
	}
	for i := range functions {
		f := &functions[i]
		f.Secrets, f.PullSecrets = full(f.Secrets), full(f.PullSecrets)
	}
	return functions
}

// projectOfSecrets returns the deployment's project if it decides which Secrets are used, else "".
func projectOfSecrets(d *model.Deployment, functions []model.FunctionDeploymentSpec) string {
	uses := model.DeploymentUnit{Functions: functions}.HasSecrets()
	for _, override := range d.EnvOverrides {
		uses = uses || model.DeploymentUnit{Functions: override.Apply(functions)}.HasSecrets()
	}
	if !uses {
		return ""
	}
	return cmp.Or(d.Project, model.DefaultProject)
}

var secretName = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?$`)

// checkSecrets returns an error if a unit names a Secret that its function can't get in any
// cluster. It checks the names again, because a stored document may not have been validated.
func checkSecrets(units []model.DeploymentUnit, project string) error {
	prefix := len(model.SecretName(project, ""))
	for i := range units {
		for _, f := range units[i].Functions {
			for _, name := range slices.Concat(f.Secrets, f.PullSecrets) {
				if !secretName.MatchString(name[prefix:]) {
					return Errorf(ReasonInvalidSecrets, "function %s: %.80q is not a valid name for a secret", f.FunctionKey, name[prefix:])
				}
			}
			if p := f.ProvisionConfig; f.HasSecrets() && p != nil && p.WasmModuleURL != nil {
				return Errorf(ReasonInvalidSecrets, "function %s is a WASM module in cluster %s, and only a container can have secrets or pull_secrets",
					f.FunctionKey, units[i].TargetCluster)
			}
		}
	}
	return nil
}
