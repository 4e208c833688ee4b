// Package access holds the commands about users and their permissions: access, token, login, logout,
// context and project. It may use cli.
package access

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.accessCommand(), p.tokenCommand(), p.loginCommand(), p.logoutCommand(), p.ContextCommand(), p.projectCommand()}
}
