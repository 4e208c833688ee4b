// Package admin holds the commands that look after the control plane itself: cluster, with its
// members, backups and repairs, and check, export, audit, debug and webhook. It may use cli and show.
package admin

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command {
	p := commands{env}

	return []*cobra.Command{p.clusterCommand(), p.checkCommand(), p.exportCommand(), p.auditCommand(), p.debugCommand(), p.webhookCommand()}
}
