// Package show holds the commands that read documents: get, describe and completion. Its table
// of kinds says how each resource is named, filtered and printed. It may use cli.
package show

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.getCommand(), p.describeCommand(), p.completionCommand()}
}
