// Package certs holds the command tls, which makes certificates and keys, and keeps them in Secrets.
// It may use cli.
package certs

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	return []*cobra.Command{commands{env}.tlsCommand()}
}
