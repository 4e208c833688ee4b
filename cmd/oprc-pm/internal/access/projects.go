package access

import (
	"fmt"
	"net/http"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) projectCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "project",
		Short: "Manage projects, which give each team a part of the platform",
		Long: `A project gives a team its own part of the platform. Each package is in one project,
with everything that belongs to it. A role in a project lets you see and change the
resources in that project, and nothing else.`,
		Example: `  oprc-pm project create web
  oprc-pm token create web-ci --role developer --project web > web.token`,
	})
	cmd.AddCommand(p.projectCreateCommand(), p.projectListCommand(), p.projectSetCommand(), p.projectMoveCommand(), p.projectDeleteCommand())
	return cmd
}

func (p commands) projectCreateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a project",
		Long: `Create a project. If this is the only project in which you have a role, everything that
you create goes into it. Otherwise choose it with --project NAME.

A project named shared is special: anyone who can read any project can read it, and
packages of all projects can depend on its packages.`,
		Example: `  oprc-pm project create web`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := p.Ask(cmd.Context(), http.MethodPost, client.APIPath("projects"), map[string]any{"name": args[0]}, nil); err != nil {
			return fmt.Errorf("project create: %w", err)
		}
		p.Printf("project/%s created\n", args[0])
		return nil
	}
	return p.OwnerFlags(cmd)
}

func (p commands) projectListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "list",
		Short:   "List projects, and how full they are",
		Long:    `List the projects that you can read, with their usage. A limit is shown after a slash.`,
		Example: `  oprc-pm project list`,
	}
	return cli.ListCommand(p.Env, cmd, client.APIPath("projects"), []string{"NAME", "PACKAGES", "DEPLOYMENTS", "SIZE", "AGE", "BY"}, p.projectRow)
}

// projectRow returns the table row of a project.
func (p commands) projectRow(project model.Project) []string {
	used, limits := cli.Optional(project.Usage), cli.Optional(project.Limits)
	made := cli.Cell(cli.Age(p.Now(), &project.CreatedAt))
	return []string{
		project.Name, full(used.Packages, limits.Packages, cli.UintText), full(used.Deployments, limits.Deployments, cli.UintText),
		full(used.Bytes, limits.Bytes, humanize.IBytes), made, cli.Cell(project.CreatedBy),
	}
}

// full formats a usage, followed by its limit if there is one.
func full(used, limit uint64, text func(uint64) string) string {
	if limit == 0 {
		return text(used)
	}
	return text(used) + " / " + text(limit)
}

func (p commands) projectDeleteCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "delete NAME",
		Short: "Delete an empty project",
		Long: `Delete a project and the tokens that were created for it. First delete its packages and
deployments, and revoke all other roles in it.`,
		Example: `  oprc-pm project delete web`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := p.Ask(cmd.Context(), http.MethodDelete, client.APIPath("projects", args[0]), nil, nil); err != nil {
			return fmt.Errorf("project delete: %w", err)
		}
		p.Printf("project/%s deleted\n", args[0])
		return nil
	}
	return p.OwnerFlags(cmd)
}
