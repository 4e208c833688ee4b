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
	"github.com/oprc/oprc-pm/internal/client/plans"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) importCommand() *cobra.Command {
	var file string
	var prune bool
	var o plans.ApplyOptions
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "import -f FILE",
		Short: "Load an export into the control plane",
		Long: `Load what export wrote: clusters, packages, versions, deployments and runtime states, with
pins, pauses and cordons. The server judges all documents before it stores the first. Resources
that already match are not written, so you can repeat an interrupted import. It refuses the
same mistakes as apply, except those that an export already had where it was made, and it
refuses every unknown field.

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
		RunE: func(cmd *cobra.Command, _ []string) error { return p.importAll(cmd.Context(), file, prune, o) },
	})
	cmd.Flags().StringVarP(&file, "filename", "f", "", "`FILE` that export wrote, or - for standard input")
	cmd.Flags().BoolVar(&prune, "prune", false, "delete resources that are not in the stream")
	TakeOverFlag(cmd, &o.TakeOver)
	cli.AllowFlag(cmd, &o.Allowed)
	return cmd
}

func (p commands) importAll(ctx context.Context, file string, prune bool, o plans.ApplyOptions) (err error) {
	if file == "" {
		return cli.Usagef("-f FILE is missing; - reads standard input")
	}
	set, err := LoadDocuments(ctx, p.Env, Source{Files: []string{file}, Strict: true})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, set.Close()) }()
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
	if len(set.Projects) > 0 {
		set.projects = set.named
		if err := p.movePlaced(ctx, set.projects); err != nil {
			return err
		}
	}
	var deletions []manifest.Deletion
	var clusters []string
	if prune {
		if deletions, clusters, err = p.missingIn(ctx, set.Documents); err != nil {
			return fmt.Errorf("prune: %w", err)
		}
	}
	o.Force, o.TakeOver = true, o.TakeOver || prune
	// A batch has one project, so with several a package can go only after the others have ceased to depend on it.
	var afterwards []manifest.Deletion
	if at := slices.IndexFunc(deletions, func(d manifest.Deletion) bool { return d.Kind == manifest.KindPackage }); at >= 0 && len(set.Projects) > 0 {
		deletions, afterwards = deletions[:at], deletions[at:]
	}
	s := p.newSubmission(c, set, deletions, o)
	s.form = manifest.Batch{OverwriteManualState: true, FromExport: set.isExport}
	_, err = s.apply(ctx)
	if err == nil && len(afterwards) > 0 {
		err = p.submit(ctx, c, Manifests{}, afterwards, o, func(s *submission) error {
			_, err := s.apply(ctx)
			return err
		})
	}
	if err != nil {
		return err
	}
	if len(set.Entries(storage.KindDeployment)) > 0 {
		p.Errorf("%s\n", cli.WhereClustersDiffer)
	}
	if err := described.bound(ctx); err != nil {
		return err
	}
	return p.pruneClusters(ctx, c, clusters)
}

// missingIn returns the stored resources that are not in set, dependents before their dependencies.
func (p commands) missingIn(ctx context.Context, set *export.Documents) (deletions []manifest.Deletion, clusters []string, _ error) {
	wanted := map[string]bool{}
	for _, kind := range export.Kinds {
		for _, e := range set.Entries(kind) {
			wanted[export.Label(kind, e.Name)] = true
		}
	}
	var missing export.Documents
	err := p.WithBackup(ctx, "", func(source io.Reader) error {
		_, err := export.EachUserDocument(source, func(a export.UserDocument) error {
			if wanted[export.Label(a.Kind, a.Name)] || a.Kind == storage.KindVersion || !p.prunes(set, a) {
				return nil
			}
			return missing.Add(a.Kind, a.Name, a.RequiredPackages, nil)
		})
		return errors.Join(err, missing.Order())
	})
	for _, e := range slices.Backward(missing.Entries(storage.KindDeployment)) {
		deletions = append(deletions, manifest.Deletion{Kind: manifest.KindDeployment, Name: e.Name, Package: e.RequiredPackages[0]})
	}
	for _, e := range slices.Backward(missing.Entries(storage.KindPackage)) {
		deletions = append(deletions, manifest.Deletion{Kind: manifest.KindPackage, Name: e.Name, Cascade: true})
	}
	return deletions, missing.Names(storage.KindCluster), err
}

// pruneClusters deletes clusters. That is no part of the set, because it depends on units that the set only begins to delete.
func (p commands) pruneClusters(ctx context.Context, c *client.Client, names []string) error {
	for _, name := range slices.Backward(names) {
		switch _, err := c.DeleteCluster(ctx, name, client.WriteOptions{}); {
		case client.IsNotFound(err):
		case err != nil:
			return fmt.Errorf("prune cluster/%s: %w", name, err)
		default:
			p.Printf("cluster/%s deleted\n", name)
		}
	}
	return nil
}
