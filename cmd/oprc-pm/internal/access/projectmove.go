package access

import (
	"fmt"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
)

func (p commands) projectMoveCommand() *cobra.Command {
	var to string
	var dryRun bool
	cmd := &cobra.Command{
		Use:   "move PACKAGE... --to PROJECT",
		Short: "Move packages to another project",
		Long: `Move packages to another project, with their deployments and everything that belongs to
those. Running units don't change, except that functions with secrets are rolled out with
the Secrets of the new project. Packages that depend on each other must move together,
because a package can depend only on packages in its own project or in shared.`,
		Example: `  oprc-pm project move thumbs --to web
  oprc-pm project move base site --to web --dry-run`,
		Args: cli.UsageArgs(cobra.MinimumNArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if to == "" {
			return cli.Usagef("--to must name a project")
		}
		path := client.APIPath("projects", to, "packages")
		if dryRun {
			path += "?dry_run=true"
		}
		var moved struct {
			Status, Would         string
			Packages, Deployments []string
			Secrets               map[string][]string
		}
		if err := p.Ask(cmd.Context(), http.MethodPost, path, map[string]any{"packages": args}, &moved); err != nil {
			return fmt.Errorf("project move: %w", err)
		}
		does := "moved to project " + to
		switch {
		case moved.Status == "unchanged" || moved.Would == "nothing":
			does = "in project " + to + " already"
		case dryRun:
			does = "would move to project " + to
		}
		for _, name := range moved.Packages {
			p.Printf("package/%s %s\n", name, does)
		}
		for _, key := range moved.Deployments {
			p.Printf("deployment/%s %s\n", key, does)
			if names := moved.Secrets[key]; len(names) > 0 {
				p.Printf("  its Secrets there: %s\n", cli.Cell(strings.Join(names, ", ")))
			}
		}
		if len(moved.Secrets) > 0 {
			p.Printf("Other Secrets start a rollout. Create them in each cluster; until they exist, the old pods go on.\n")
		}
		return nil
	}
	p.OwnerFlags(cmd)
	cmd.Flags().StringVar(&to, "to", "", "the `PROJECT` to move them to")
	cmd.Flags().BoolVar(&dryRun, "dry-run", false, "show what would move, and change nothing")
	return cmd
}
