package main

import "github.com/spf13/cobra"

// showCommands returns the top-level commands of this package.
func (p commands) showCommands() []*cobra.Command {
	return []*cobra.Command{p.getCommand(), p.describeCommand(), p.treeCommand(), p.logsCommand(), p.completionCommand()}
}
