// Package remove holds the command delete. It may use cli, show, progress and apply.
package remove

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{commands{env}.deleteCommand()}
}
