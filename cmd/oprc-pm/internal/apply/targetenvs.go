package apply

import (
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/rehearse"
)

// StateTargets returns the targets in the initial state of a rehearsal.
func StateTargets(state *rehearse.State) (*manifest.Targets, error) {
	clusters, err := state.Clusters()
	var names manifest.Targets
	for i := range clusters {
		names.Add(clusters[i].Name, clusters[i].Environments)
	}
	return &names, err
}

// WarnOfTargets warns about clusters that are neither known nor in the set. It is for commands that
// ask no server, whose response would carry the warning. It also adds the set's clusters to known.
func WarnOfTargets(env *cli.Env, set Manifests, known *manifest.Targets) {
	for i := range set.Clusters {
		known.Add(set.Clusters[i].Name, set.Clusters[i].Environments)
	}
	for i := range set.Deployments {
		if text := known.Warning(set.Deployments[i].TargetEnvs); text != "" {
			env.Warn("deployment/"+set.Deployments[i].Key, text)
		}
		env.Warn("deployment/"+set.Deployments[i].Key, manifest.UnusedNameWarnings(&set.Deployments[i], known.IsCluster)...)
	}
	env.EndWarnings()
}
