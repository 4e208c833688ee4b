package main

import "github.com/spf13/cobra"

// accessCommands returns the top-level commands of this package.
func (p commands) accessCommands() []*cobra.Command {
	return []*cobra.Command{p.accessCommand(), p.tokenCommand(), p.loginCommand(), p.logoutCommand(), p.ContextCommand(), p.projectCommand()}
}
