package benchcmd

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// benchExperiment is a bench subcommand that runs one experiment. T is the type of its options.
type benchExperiment[T bench.Experiment] struct {
	use, short, long, example string
	options, smoke            T
	// flags declares the flags for the options.
	flags func(cmd *cobra.Command, o *T)
}

// command builds the subcommand.
func (e benchExperiment[T]) command(p commands) *cobra.Command {
	var flags benchFlags
	o := e.options
	cmd := &cobra.Command{
		Use: e.use, Short: e.short, Long: e.long, Example: e.example,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := p.prepareBench(&flags, o); err != nil {
				return err
			}
			if cmd.Flags().Changed("server") {
				token, err := p.Token()
				if err != nil {
					return err
				}
				flags.host.Token = token
			}
			report, err := bench.Perform(cmd.Context(), flags.host, o)
			return p.finishBench(&flags, report, err)
		},
	}
	if e.flags != nil {
		e.flags(cmd, &o)
	}
	cmd.Flags().BoolFunc("smoke", "quick check that everything works; the results are not meaningful (later flags override its settings)", func(string) error {
		if cmd.Flags().Changed("server") { // the smoke settings would drop it
			return errors.New("give --smoke before --server")
		}
		o = e.smoke
		return nil
	})
	p.benchOutputFlags(cmd, &flags, "")
	return cmd
}

// benchExperimentCommands returns the bench subcommands that run experiments rather than a plain
// load.
func (p commands) benchExperimentCommands() []*cobra.Command {
	return []*cobra.Command{p.benchFailoverCommand(), p.benchWatchCommand(), p.benchIdleCommand(), p.benchMemoryCommand(), p.benchBinaryCommand(), p.benchScaleCommand(), p.benchReadsCommand(), p.benchMixedCommand(), p.benchTokensCommand(), p.benchSnapshotCommand(), p.benchDeployCommand()}
}
