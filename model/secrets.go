package model

import (
	"cmp"
	"slices"
)

// SecretPrefix begins the name of every Secret that a function can use.
const SecretPrefix = "oaas."

// ReasonSecretsNeedAccess is the reason of ConditionPlanned when a unit with secrets waits for
// access to the Kubernetes of its cluster, and of ConditionProgressing once nothing else is left.
const ReasonSecretsNeedAccess = "SecretsNeedAccess"

// SecretName returns the name in Kubernetes of the Secret that a document in a project calls name.
// All projects share a namespace, often with the control plane, so a free choice of names would give
// every developer the keys of the others. A project's name has no dot, so prefixes never overlap.
func SecretName(project, name string) string {
	return SecretPrefix + cmp.Or(project, DefaultProject) + "." + name
}

// HasSecrets reports whether the function names a Secret of either kind.
func (f *FunctionDeploymentSpec) HasSecrets() bool { return len(f.Secrets)+len(f.PullSecrets) > 0 }

// HasSecrets reports whether any function of the unit names a Secret.
func (u DeploymentUnit) HasSecrets() bool {
	return slices.ContainsFunc(u.Functions, func(f FunctionDeploymentSpec) bool { return f.HasSecrets() })
}

// withSecrets returns names followed by more, each name once. If two Secrets have the same key,
// Kubernetes takes the value of the later one. The arguments are not modified.
func withSecrets(names, more []string) []string {
	if len(more) == 0 {
		return names
	}
	return append(slices.DeleteFunc(slices.Clone(names), func(name string) bool { return slices.Contains(more, name) }), more...)
}
