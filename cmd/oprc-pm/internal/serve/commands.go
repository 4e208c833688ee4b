// Package serve holds the commands that run until they are stopped: server, dev, agent, gitops and crm-sim.
// It tunes the runtime for them, and internal/node assembles the node. It may use cli, progress and
// apply.
package serve

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.serverCommand(), p.devCommand(), p.agentCommand(), p.gitopsCommand(), p.crmSimCommand()}
}
