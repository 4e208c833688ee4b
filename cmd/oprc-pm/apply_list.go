package main

import "github.com/spf13/cobra"

// applyCommands returns the top-level commands of this package.
func (p commands) applyCommands() []*cobra.Command {
	return []*cobra.Command{p.applyCommand(), p.diffCommand(), p.planCommand(), p.deleteCommand(), p.exportCommand(), p.importCommand()}
}
