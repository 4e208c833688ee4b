package plan

import (
	"cmp"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// withFullNames replaces the short names of Secrets with their full names in Kubernetes, which include the project. It
// modifies the elements of functions, but allocates new lists of names, because the old lists are shared with the input
// deployment or package.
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

// SecretsOf returns the full names of the Secrets that a deployment uses in any cluster, sorted. The package is not
// needed if the deployment lists its functions, as the deployment in a revision does.
func SecretsOf(d *model.Deployment, p *model.Package) []string {
	class, _ := d.ClassIn(p)
	functions, _ := resolveFunctions(d, p, class) // without functions there are no secrets
	return secretsOf(d, functions)
}

func secretsOf(d *model.Deployment, functions []model.FunctionDeploymentSpec) (names []string) {
	add := func(functions []model.FunctionDeploymentSpec) {
		for i := range functions {
			for _, name := range slices.Concat(functions[i].Secrets, functions[i].PullSecrets) {
				names = append(names, model.SecretName(d.Project, name))
			}
		}
	}
	add(functions)
	for _, override := range d.EnvOverrides {
		add(override.Apply(functions))
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// projectOfSecrets returns the deployment's project if the deployment uses Secrets, whose full names depend on the
// project. Otherwise it returns "".
func projectOfSecrets(d *model.Deployment, functions []model.FunctionDeploymentSpec) string {
	if len(secretsOf(d, functions)) == 0 {
		return ""
	}
	return cmp.Or(d.Project, model.DefaultProject)
}

// checkSecrets returns an error if a unit's function can never get its Secrets: a name is invalid, or the function is a
// WebAssembly module. It checks the names although the API does too, because a stored deployment or package may not
// have been validated.
func checkSecrets(units []model.DeploymentUnit, project string) error {
	prefix := len(model.SecretName(project, ""))
	for i := range units {
		for _, f := range units[i].Functions {
			for _, name := range slices.Concat(f.Secrets, f.PullSecrets) {
				if !model.IsSecretName(name[prefix:]) {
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
