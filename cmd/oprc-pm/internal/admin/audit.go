package admin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func (p commands) auditCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:     "audit",
		Short:   "Work with the audit log",
		Example: `  oprc-pm audit check /var/log/oprc-pm`,
	})
	cmd.AddCommand(p.auditCheckCommand())
	return cmd
}

func (p commands) auditCheckCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "check DIR",
		Short: "Verify that an audit log has not been altered",
		Long: `Read the files that a node writes to audit.dir, and report the first line that was
altered, removed or moved. The node can keep running.

With --server or --data-dir the log is also compared with the hashes that the control
plane keeps. This detects a log that was completely rewritten or cut off at the end.

The command exits with 1 if it finds such a line.`,
		Example: `  oprc-pm audit check /var/log/oprc-pm
  oprc-pm audit check /var/log/oprc-pm --server https://n2.example.com:8443
  oprc-pm audit check /var/log/oprc-pm -o json`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		ask := p.OwnDir != "" || cmd.Flags().Changed("server")
		return p.auditCheck(cmd.Context(), args[0], output, ask)
	}
	p.OutputFlag(cmd, &output)
	return p.OwnerFlags(cmd)
}

// knownHeads returns the hashes that the control plane keeps for the audit log in dir.
func (p commands) knownHeads(ctx context.Context, dir string) (heads []audit.Head, err error) {
	node, err := audit.NodeOf(dir)
	if err != nil {
		return nil, err
	}
	var hashes []storage.AuditHash
	if err := p.Ask(ctx, http.MethodGet, client.APIPath("audit", "hashes"), nil, &hashes); err != nil {
		return nil, err
	}
	for _, h := range hashes {
		if h.Node == node {
			heads = append(heads, audit.Head{Sequence: h.Sequence, Hash: h.Hash})
		}
	}
	if len(heads) == 0 {
		p.Errorf("The control plane has no hash of the audit log of node %q yet; it gets one every hour.\n", node)
	}
	return heads, nil
}

func (p commands) auditCheck(ctx context.Context, dir, output string, ask bool) error {
	var known []audit.Head
	if ask {
		var err error
		if known, err = p.knownHeads(ctx, dir); err != nil {
			return fmt.Errorf("check audit record: %w", err)
		}
	}
	report, err := audit.Check(dir, known)
	if err != nil {
		return fmt.Errorf("check audit record: %w", err)
	}
	err = p.PrintReport(output, report, func() { p.printAudit(report) })
	return cmp.Or(err, cli.ExitIf(report.Finding != nil, cli.ExitFailure))
}

func (p commands) printAudit(r audit.Report) {
	if f := r.Finding; f != nil {
		p.Printf("%s:%d: %s: %s\n", f.File, f.Line, f.Kind, f.Text)
		return
	}
	p.Printf("%s in %s of node %s are as they were written: number %d to %d\n",
		model.Counted(r.Lines, "line"), model.Counted(r.Files, "file"), r.Node, r.First.Sequence, r.Last.Sequence)
	if r.Lost > 0 {
		p.Printf("the node itself could not write %s\n", model.Counted(int(r.Lost), "record")) //nolint:gosec // a count
	}
}
