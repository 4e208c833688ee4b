// Package operate holds the commands that act on clusters and rollouts: create, clusters, label, rollout,
// cordon, uncordon, drain and rehearse. It may use cli, many, revisiontext, show, progress and apply.
package operate

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.createCommand(), p.clustersCommand(), p.labelCommand(), p.rolloutCommand(), p.cordonCommand(), p.uncordonCommand(), p.drainCommand(), p.rehearseCommand()}
}
