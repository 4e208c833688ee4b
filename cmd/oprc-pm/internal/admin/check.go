package admin

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

func (p commands) checkCommand() *cobra.Command {
	var output string
	var positions bool
	cmd := &cobra.Command{
		Use:   "check DATA_DIR",
		Short: "Verify the data directory of a stopped node",
		Long: `Verify everything that a stopped node stores: its identity, term and vote, every log
entry, every snapshot, every page of the state file and the digest of its content.
Nothing is changed. Each problem is reported with its file and the command that
repairs it.

The command exits with 1 if it finds a problem.`,
		Example: `  oprc-pm check /var/lib/oprc-pm
  oprc-pm check /var/lib/oprc-pm -o json
  oprc-pm check /var/lib/oprc-pm --positions > n2.json`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error { return p.check(args[0], output, positions) },
	}
	cmd.Flags().BoolVar(&positions, "positions", false, "print only where the log ends, for cluster recover --compare")
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) check(dir, output string, positions bool) error {
	report, err := datadir.Check(dir)
	if err != nil {
		return fmt.Errorf("check: %w", err)
	}
	switch {
	case positions && output != cli.OutputYAML:
		err = p.PrintStructured(cli.OutputJSON, report.Position)
	case positions:
		err = p.PrintStructured(output, report.Position)
	default:
		err = p.PrintReport(output, report, func() { p.printCheck(report) })
	}
	if err == nil && len(report.Problems) > 0 {
		err = cli.ExitWith(cli.ExitFailure, cli.ErrSilent)
		if positions { // the end of the log can't be trusted
			p.complain(report)
		}
	}
	return err
}

func (p commands) complain(report datadir.CheckReport) {
	for _, problem := range report.Problems {
		p.Errorf("problem: %s: %s\n", problem.File, problem.Problem)
	}
}

func (p commands) printCheck(r datadir.CheckReport) {
	if r.ServerID != "" {
		p.Printf("server %s of cluster %s\n", r.ServerID, cmp.Or(r.ClusterID, "(none)"))
		p.Printf("log (%s) holds index %d to %d, term %d; term now %d\n", r.LogStore, r.FirstIndex, r.LastIndex, r.LastTerm, r.Term)
		p.Printf("configuration: %s\n", peersText(r.Configuration))
	}
	for _, s := range r.Snapshots {
		whole := "whole"
		if !s.Whole {
			whole = "damaged"
		}
		p.Printf("snapshot %s: index %d, term %d, %d bytes, %s\n", s.ID, s.Index, s.Term, s.Bytes, whole)
	}
	if s := r.State; s != nil {
		p.Printf("state: index %d, term %d, digest %s, %d bytes\n", s.Index, s.Term, s.Digest, s.Bytes)
	}
	for _, note := range r.Notes {
		p.Printf("note: %s\n", note)
	}
	for _, problem := range r.Problems {
		p.Printf("problem: %s: %s\n  %s\n", problem.File, problem.Problem, problem.Remedy)
	}
	if len(r.Problems) == 0 {
		p.Printf("no problem was found\n")
	}
}

func (p commands) clusterRejoinCommand() *cobra.Command {
	var force bool
	cmd := &cobra.Command{
		Use:   "rejoin",
		Short: "Move a stopped node's damaged data aside, so that it comes back empty",
		Long: `Move everything in the data directory of a stopped node into the subdirectory
aside-TIME. Nothing is deleted. When you restart the node with --join, it joins as a new
node and copies all data from the others. If it keeps its name, it replaces the old
member of that name.

If the directory lists no other voter, the command refuses, because this may be the only
copy of the data. Restore a backup, or use --force if other voters do exist.`,
		Example: `  oprc-pm cluster rejoin --data-dir /var/lib/oprc-pm`,
	}
	cmd.Flags().BoolVar(&force, "force", false, "proceed even if no other voter is known")
	rejoin := func(dir string) (datadir.SetAside, error) { return datadir.Rejoin(dir, force) }
	return p.setAsideCommand(cmd, rejoin, "start the node with --join and the address of another node, so that it does not found a cluster of its own")
}

func (p commands) clusterRebuildCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rebuild",
		Short: "Move a stopped node's damaged state file aside, so that it is rebuilt",
		Long: `Move the state file of a stopped node into the subdirectory aside-TIME of its data
directory. At the next start the node rebuilds the file from its own newest snapshot and
log. No acknowledged write is lost. The command refuses if the snapshot or the log is
damaged too.`,
		Example: `  oprc-pm cluster rebuild --data-dir /var/lib/oprc-pm`,
	}
	return p.setAsideCommand(cmd, datadir.Rebuild, "start the node")
}

// setAsideCommand fills in rejoin or rebuild. next tells the user what to do afterwards.
func (p commands) setAsideCommand(cmd *cobra.Command, do func(dir string) (datadir.SetAside, error), next string) *cobra.Command {
	var dir, output string
	cmd.Args = cli.UsageArgs(cobra.NoArgs)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if dir == "" {
			return cli.Usagef("--data-dir must be given")
		}
		result, err := do(dir)
		if errors.Is(err, datadir.ErrOnlyCopy) {
			return cli.ExitWith(cli.ExitConflict, fmt.Errorf("cluster %s: %w", cmd.Name(), err))
		}
		if err != nil {
			return cli.Damaged(fmt.Errorf("cluster %s: %w", cmd.Name(), err))
		}
		return p.PrintReport(output, result, func() { p.Printf("moved to %s: %v\n%s\n", result.To, result.Moved, next) })
	}
	cmd.Flags().StringVar(&dir, "data-dir", "", "`DIR` of the stopped node (required)")
	p.OutputFlag(cmd, &output)
	return cmd
}
