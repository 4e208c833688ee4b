package main

import "github.com/spf13/cobra"

// certsCommands returns the top-level commands of this package.
func (p commands) certsCommands() []*cobra.Command {
	return []*cobra.Command{p.tlsCommand()}
}
