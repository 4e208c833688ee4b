package main

import "github.com/spf13/cobra"

// takeoverCommands returns the top-level commands of this package.
func (p commands) takeoverCommands() []*cobra.Command {
	return []*cobra.Command{p.takeoverCommand()}
}
