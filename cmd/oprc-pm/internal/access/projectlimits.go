package access

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strconv"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// limitFlags are the limits of a project; "" leaves a limit unchanged.
type limitFlags struct{ packages, deployments, bytes string }

func (p commands) projectSetCommand() *cobra.Command {
	var f limitFlags
	cmd := &cobra.Command{
		Use:   "set NAME",
		Short: "Set the limits of a project",
		Long: `Set the limits of a project. A change that would grow the project beyond a limit is
refused. Existing deployments keep running, even if the project is already over the limit.
Limits that you don't give stay unchanged, and the value none removes a limit. You can
also limit the project named default.`,
		Example: `  oprc-pm project set web --max-packages 20 --max-deployments 50 --max-bytes 64Mi
  oprc-pm project set web --max-bytes none`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := p.setLimits(cmd.Context(), args[0], f); err != nil {
			return fmt.Errorf("project set: %w", err)
		}
		p.Printf("project/%s updated\n", args[0])
		return nil
	}
	cmd.Flags().StringVar(&f.packages, "max-packages", "", "maximum `NUMBER` of packages, or none")
	cmd.Flags().StringVar(&f.deployments, "max-deployments", "", "maximum `NUMBER` of deployments, or none")
	cmd.Flags().StringVar(&f.bytes, "max-bytes", "", "maximum total `SIZE` of the documents, such as 64Mi, or none")
	return p.OwnerFlags(cmd)
}

func (p commands) setLimits(ctx context.Context, name string, f limitFlags) error {
	if f == (limitFlags{}) {
		return cli.Usagef("say what to limit: --max-packages, --max-deployments or --max-bytes")
	}
	if err := f.set(&model.ProjectLimits{}); err != nil {
		return err
	}
	var projects []model.Project
	if err := p.Ask(ctx, http.MethodGet, client.APIPath("projects"), nil, &projects); err != nil {
		return err
	}
	project := model.Project{Name: name}
	switch i := slices.IndexFunc(projects, func(p model.Project) bool { return p.Name == name }); {
	case i >= 0:
		project = projects[i]
	case name != model.DefaultProject:
		return cli.ExitWith(cli.ExitNotFound, fmt.Errorf("project %q does not exist", name))
	}
	limits := cli.Optional(project.Limits)
	if err := f.set(&limits); err != nil {
		return err
	}
	return p.Ask(ctx, http.MethodPut, client.APIPath("projects", name), map[string]any{"limits": limits}, nil)
}

// set changes the limits that were given.
func (f limitFlags) set(limits *model.ProjectLimits) error {
	count := func(text string) (uint64, error) { return strconv.ParseUint(text, 10, 64) }
	for _, bound := range []struct {
		flag, text, wanted string
		parse              func(string) (uint64, error)
		limit              *uint64
	}{
		{"--max-packages", f.packages, "a number", count, &limits.Packages},
		{"--max-deployments", f.deployments, "a number", count, &limits.Deployments},
		{"--max-bytes", f.bytes, "a size such as 64Mi", humanize.ParseBytes, &limits.Bytes},
	} {
		switch n, err := bound.parse(bound.text); {
		case bound.text == "":
		case bound.text == "none":
			*bound.limit = 0
		case err != nil:
			return cli.Usagef("%s must be %s, or none, not %q", bound.flag, bound.wanted, bound.text)
		default:
			*bound.limit = n
		}
	}
	return nil
}
