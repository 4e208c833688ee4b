package main

import "github.com/spf13/cobra"

// objectsCommands returns the top-level commands of this package.
func (p commands) objectsCommands() []*cobra.Command {
	return []*cobra.Command{p.invokeCommand(), p.objectsCommand()}
}
