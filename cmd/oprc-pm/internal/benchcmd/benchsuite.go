package benchcmd

import (
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench/suite"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

func (p commands) benchSuiteCommand() *cobra.Command {
	var flags benchFlags
	var smoke bool
	var only []string
	var seed uint64
	cmd := &cobra.Command{
		Use:   "suite",
		Short: "Measure all of the project's performance targets",
		Long: `suite runs a fixed set of measurements on its own nodes, so that reports are comparable.
It measures writes and reads against an etcd of the same size and a plain HTTP server.
It also measures a control plane that grows, is watched, loses its leader, restarts, or
is idle, and one that drives large fleets and large packages. Then it prints each of the
project's targets next to the measured value. All steps together take about 110 minutes
on two processors.

If a step fails, the other steps still run, and the suite fails at the end. A slow
result never makes it fail.

Steps: ` + strings.Join(suite.Steps(), ", ") + `.`,
		Example: `  oprc-pm bench suite --out bench/results/latest.json
  oprc-pm bench suite --only put,get
  oprc-pm bench suite --smoke`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			o := suite.DefaultOptions()
			if smoke {
				o = suite.SmokeOptions()
			}
			o.Only, o.Seed = only, seed
			if err := p.prepareBench(&flags, o); err != nil {
				return err
			}
			report, err := suite.Run(cmd.Context(), flags.host, o)
			return p.finishBench(&flags, report, err)
		},
	}
	cmd.Flags().BoolVar(&smoke, "smoke", false, "check that everything works, in about two minutes; the results are not meaningful")
	cmd.Flags().StringSliceVar(&only, "only", nil, "the steps to measure: "+strings.Join(suite.Steps(), ", "))
	cmd.Flags().Uint64Var(&seed, "seed", 0, "the seed for the documents of the step width; 0 draws a new one")
	p.benchOutputFlags(cmd, &flags, "")
	return cmd
}
