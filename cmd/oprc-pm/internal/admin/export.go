package admin

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/manifest/export"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

func (p commands) exportCommand() *cobra.Command {
	var file, from string
	var projects bool
	cmd := p.OwnerFlags(&cobra.Command{
		Use:   "export [-f FILE]",
		Short: "Write the desired state as one YAML stream",
		Long: `Write clusters, packages in dependency order, versions, deployments and runtime states as one
YAML stream. It is the desired state at one point in time, without status. You can load it
into any control plane with import or apply.

With --projects each document names its project, and the stream also contains the
projects with their limits and grants, but never tokens. Only import can load such a
stream; it restores each document to its project.

The export omits clusters from the nodes' settings, deployments that are being deleted,
unit records, revisions, events, publications and uploaded modules. To keep those, use
cluster snapshot save. Neither holds the objects of classes: objects export saves them.

If a rollout is unfinished, the export holds the version that is being rolled out, and a
warning names the deployment. See import --help for what an import does with it.`,
		Example: `  oprc-pm export > all.yaml
  oprc-pm export -f all.yaml
  oprc-pm export --projects > all.yaml
  oprc-pm export --from monday.backup`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.export(cmd.Context(), file, from, projects) },
	})
	cmd.Flags().StringVarP(&file, "filename", "f", "-", "`FILE` to write, or - for standard output")
	cmd.Flags().StringVar(&from, "from", "", "read the backup in `FILE` instead of a server")
	cmd.Flags().BoolVar(&projects, "projects", false, "include the projects, and the project of each document")
	return cmd
}

func (p commands) export(ctx context.Context, file, from string, projects bool) error {
	documents, h, err := p.documents(ctx, from, projects)
	if err != nil {
		return fmt.Errorf("export: %w", err)
	}
	if p.Project != "" {
		// A smaller export would make a later import --prune delete the rest.
		p.Errorf("warning: the export holds all projects, not only %s: --project and OPRC_PROJECT do not narrow it\n", p.Project)
	}
	if len(documents.UnfinishedRollouts) > 0 {
		p.Errorf("warning: the rollout of %s is unfinished, so the export holds a version that not all clusters run; "+
			"after an import, a deployment with a rollout policy or with objects pauses until rollout resume\n", model.NameList(documents.UnfinishedRollouts))
	}
	if len(documents.WithPublications) > 0 {
		p.Errorf("warning: the export lacks the publications of %s; in another control plane, publish their files again\n", model.NameList(documents.WithPublications))
	}
	err = p.writeExport(file, h, documents)
	return errors.Join(err, p.WarnOfModules(documents, nil), p.warnOfSites(documents), documents.Close())
}

// warnOfSites warns that an export lacks the tokens of agents.
func (p commands) warnOfSites(documents *export.Documents) error {
	sites := 0
	err := documents.Each(storage.KindCluster, func(name string, text []byte) error {
		if bytes.Contains(text, []byte(model.SiteURL(name))) {
			sites++
		}
		return nil
	})
	if sites > 0 {
		p.Errorf("warning: the export has %s with an agent, but no token: in another control plane, each must join again; cluster snapshot save and restore carry the tokens\n",
			model.Counted(sites, "cluster"))
	}
	return err
}

func (p commands) writeExport(file string, h backup.Header, documents *export.Documents) error {
	write := func(w io.Writer) error { return export.Write(w, h, documents) }
	if p.IsOutput(file) {
		return write(p.Out)
	}
	if err := namedfile.Write(file, 0o600, write); err != nil {
		return fmt.Errorf("export: %w", err)
	}
	p.WarnOfSuffix(file)
	p.Printf("exported %s to %s\n", model.Counted(documents.Len(), "document"), file)
	return nil
}

// documents reads the desired state from a backup or a server. The caller closes the result.
func (p commands) documents(ctx context.Context, from string, projects bool) (documents *export.Documents, h backup.Header, err error) {
	err = p.WithBackup(ctx, from, func(source io.Reader) error {
		documents, h, err = export.ReadBackup(source, projects)
		return err
	})
	return documents, h, err
}
