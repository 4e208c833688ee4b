package main

import "github.com/spf13/cobra"

// adminCommands returns the top-level commands of this package.
func (p commands) adminCommands() []*cobra.Command {
	return []*cobra.Command{p.clusterCommand(), p.checkCommand(), p.auditCommand(), p.debugCommand(), p.webhookCommand()}
}
