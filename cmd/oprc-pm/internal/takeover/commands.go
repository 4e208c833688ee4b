// Package takeover holds the command that takes a running platform over from its own package
// manager, and hands it back. It may use cli.
package takeover

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{commands{env}.takeoverCommand()}
}
