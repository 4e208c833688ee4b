package apply

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) importCommand() *cobra.Command {
	var file string
	var prune, take bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "import -f FILE",
		Short: "Load an export into the control plane",
		Long: `Load what export wrote: clusters, packages, deployments and runtime states, including
pauses and cordons. Everything is validated before anything is sent. Resources that
already match stay unchanged, so you can repeat an interrupted import.

A new deployment takes over the units that already run. If they differ from its document,
and it has a rollout policy or objects, it pauses with the warning ClustersDiffer, and none
of its pods changes. Apply the files that match what runs, or run rollout resume to roll
the document out. Other new deployments are changed at once. A deployment that the control
plane already has changes as with apply.

If the stream comes from export --projects, each document is restored to its project.
The projects are created with their limits and grants, which requires the admin role.

With --prune, deployments, packages and API-managed clusters that are not in the stream
are deleted afterwards. Runtime states, projects and grants are never pruned. If the
stream has projects, other projects are not touched. An export ends with the number of
its documents. If that line is missing, the file may be truncated and --prune refuses it.`,
		Example: `  oprc-pm import -f all.yaml
  oprc-pm export --server http://old:8080 | oprc-pm import --server http://new:8080 -f -
  oprc-pm import -f all.yaml --prune`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.importAll(cmd.Context(), file, prune, take) },
	})
	cmd.Flags().StringVarP(&file, "filename", "f", "", "`FILE` that export wrote, or - for standard input")
	cmd.Flags().BoolVar(&prune, "prune", false, "delete resources that are not in the stream")
	TakeOverFlag(cmd, &take)
	return cmd
}

func (p commands) importAll(ctx context.Context, file string, prune, take bool) (err error) {
	if file == "" {
		return cli.Usagef("-f FILE is missing; - reads standard input")
	}
	set, err := LoadDocuments(ctx, p.Env, Source{Files: []string{file}, Strict: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, set.Close()) }()
	// These mistakes may have been in the store for a long time.
	if err := p.tellMistakes(set.functions.Problems(), false); err != nil {
		return err
	}
	switch {
	case set.Doubt != "" && prune:
		return cli.Usagef("%s; --prune would delete what is missing in it, so nothing was changed. Export again, or end it with the line\n%s\nif it is complete",
			set.Doubt, export.ClosingLine(set.Len()))
	case set.Doubt != "":
		p.Errorf("warning: %s; what it holds is stored\n", set.Doubt)
	}
	if len(set.Projects) > 0 && p.Project != "" {
		return cli.Usagef("the file names the project of each document: leave out --project %s, or OPRC_PROJECT", p.Project)
	}
	c, err := p.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	if err := TellNamed(ctx, p.Env, c, set.functions, false); err != nil {
		return err
	}
	if err := p.WarnOfModules(set.Documents, func(id string) bool {
		_, stored, _ := c.ModuleStatus(ctx, id) // a module that the server can't confirm counts as missing
		return stored
	}); err != nil {
		return err
	}
	described, err := p.beginProjects(ctx, set.Projects)
	if err != nil {
		return err
	}
	placed := len(set.Projects) > 0
	if placed {
		if err := p.movePlaced(ctx, set.places); err != nil {
			return err
		}
	}
	if err := eachBatch(set.Documents, func(part Manifests) error {
		part.Force, part.TakeOver, part.placed = true, take || prune, placed
		_, err := Send(ctx, p.Env, c, part)
		return err
	}); err != nil {
		return err
	}
	if len(set.Names(storage.KindDeployment)) > 0 {
		p.Errorf("%s\n", cli.WhereClustersDiffer)
	}
	if err := described.bound(ctx); err != nil || !prune {
		return err
	}
	return p.prune(ctx, c, set.Documents)
}

// prune deletes everything that is not in set, dependents before their dependencies.
func (p commands) prune(ctx context.Context, c *client.Client, set *export.Documents) error {
	var present export.Documents
	err := p.WithBackup(ctx, "", func(source io.Reader) error {
		_, err := export.EachAsked(source, func(a export.Asked) error {
			if !p.prunes(set, a) {
				return nil
			}
			return present.Add(a.Kind, a.Name, a.Needs, nil)
		})
		return errors.Join(err, present.Order())
	})
	if err != nil {
		return fmt.Errorf("prune: %w", err)
	}
	remove := map[storage.Kind]func(name string) (client.WriteResult, error){
		storage.KindDeployment: func(name string) (client.WriteResult, error) {
			return c.DeleteDeployment(ctx, name, client.WriteOptions{})
		},
		storage.KindPackage: func(name string) (client.WriteResult, error) {
			return c.DeletePackage(ctx, name, client.WriteOptions{Cascade: true})
		},
		storage.KindCluster: func(name string) (client.WriteResult, error) {
			return c.DeleteCluster(ctx, name, client.WriteOptions{})
		},
	}
	for _, kind := range slices.Backward(export.Kinds) {
		if remove[kind] == nil {
			continue // runtime states stay
		}
		wanted := set.Names(kind)
		slices.Sort(wanted)
		for _, name := range slices.Backward(present.Names(kind)) {
			if _, found := slices.BinarySearch(wanted, name); found {
				continue
			}
			switch _, err := remove[kind](name); {
			case client.NotFound(err):
			case err != nil:
				return fmt.Errorf("prune %s: %w", export.Label(kind, name), err)
			default:
				p.Printf("%s deleted\n", export.Label(kind, name))
			}
		}
	}
	return nil
}
