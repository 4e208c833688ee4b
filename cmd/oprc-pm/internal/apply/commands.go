// Package apply holds the commands that work with files of documents: apply, diff, plan and
// import. It may use cli, show, progress and plantable.
package apply

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.applyCommand(), p.diffCommand(), p.planCommand(), p.promoteCommand(), p.importCommand()}
}
