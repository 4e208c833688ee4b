package admin

import (
	"context"
	"fmt"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) pruneModulesCommand() *cobra.Command {
	var dryRun bool
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "prune-modules",
		Short: "Remove the modules that nothing names, on all nodes",
		Long: `Remove the WebAssembly modules that no package, deployment, revision or script names, on
all nodes. A module stays for a day after its last upload, because the document that names
it may still come. Backups keep their own copies.

If a node does not answer, the others go on, and the command fails. Repeat it later.`,
		Example: `  oprc-pm cluster prune-modules --dry-run
  oprc-pm cluster prune-modules`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.pruneModules(cmd.Context(), dryRun) },
	})
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "list the modules, and remove none")
	return cmd
}

func (p commands) pruneModules(ctx context.Context, dryRun bool) error {
	body := map[string]any{"dry_run": dryRun}
	return postToNodes(ctx, p, "prune-modules", "", body, "may still have its modules", func(m storage.Member, pruned model.PrunedModules) {
		verb, spared := "removed", ""
		if dryRun {
			verb = "would remove"
		}
		if pruned.Spared > 0 {
			spared = fmt.Sprintf(", and keeps %d more until they are a day old", pruned.Spared)
		}
		p.Printf("node/%s %s %s (%s)%s\n", m.Name, verb, model.Counted(len(pruned.Modules), "module"), humanize.IBytes(uint64(pruned.Bytes)), spared)
		for _, id := range pruned.Modules {
			p.Printf("  %s\n", id)
		}
	})
}
