package main

import "github.com/spf13/cobra"

// operateCommands returns the top-level commands of this package.
func (p commands) operateCommands() []*cobra.Command {
	return []*cobra.Command{p.createCommand(), p.clustersCommand(), p.rolloutCommand(), p.cordonCommand(), p.uncordonCommand(), p.drainCommand(), p.rehearseCommand()}
}
