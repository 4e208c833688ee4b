package main

import "github.com/spf13/cobra"

// benchcmdCommands returns the top-level commands of this package.
func (p commands) benchcmdCommands() []*cobra.Command {
	return []*cobra.Command{p.benchCommand()}
}
