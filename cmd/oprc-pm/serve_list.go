package main

import "github.com/spf13/cobra"

// serveCommands returns the top-level commands of this package.
func (p commands) serveCommands() []*cobra.Command {
	return []*cobra.Command{p.serverCommand(), p.devCommand(), p.gitopsCommand(), p.crmSimCommand()}
}
