package benchcmd

import (
	"cmp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/config"
)

// finishBench prints and writes the results, even if the run ended with an error.
func (p commands) finishBench(flags *benchFlags, report *bench.Report, err error) error {
	if report == nil || len(report.Runs)+len(report.Failures) == 0 {
		return err
	}
	report.Command = benchCommandLine(p.Args)
	writeErr := p.printReport(flags.output, report)
	if flags.out != "" && writeErr == nil {
		if writeErr = report.WriteFile(flags.out); writeErr == nil {
			writeErr = report.WriteHTMLFile(bench.HTMLPath(flags.out))
		}
	}
	return cmp.Or(err, writeErr)
}

// printReport prints a report in the requested format.
func (p commands) printReport(output string, report *bench.Report) error {
	if output == cli.OutputJSON {
		return report.WriteJSON(p.Out)
	}
	return report.WriteTable(p.Out)
}

// benchCommandLine returns the command line without the arguments that only give file locations.
func benchCommandLine(args []string) string {
	line := "oprc-pm"
	for i := 0; i < len(args); i++ {
		name, _, joined := strings.Cut(args[i], "=")
		switch name {
		case "--out", "--output", "-o", "--dir", "--etcd-binary", "--cpuprofile":
			if !joined {
				i++
			}
		default:
			line += " " + args[i]
		}
	}
	return config.MaskURLs(line)
}

func (p commands) benchReportCommand() *cobra.Command {
	var output, page string
	cmd := &cobra.Command{
		Use:   "report FILE.json",
		Short: "Print a saved report, or convert it to HTML",
		Long: `report prints a report that was saved with --out. With --html it writes a single HTML
file with tables and plots, which works offline.`,
		Example: `  oprc-pm bench report bench/results/latest.json
  oprc-pm bench report bench/results/latest.json --html latest.html`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkOutput(output); err != nil {
				return err
			}
			report, err := bench.ReadReport(args[0])
			if err != nil {
				return err
			}
			if page != "" {
				return report.WriteHTMLFile(page)
			}
			return p.printReport(output, report)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", cli.OutputTable, "table or json")
	cmd.Flags().StringVar(&page, "html", "", "write an HTML page to this `FILE` instead")
	return cmd
}

func (p commands) benchCompareCommand() *cobra.Command {
	var output string
	cmd := &cobra.Command{
		Use:   "compare A.json B.json",
		Short: "Print the ratios of two reports",
		Long: `compare prints the ratio B/A for everything that is in both reports: operations per
second and latencies of every load, the results of every experiment, and the promises.
If the turns of A and B overlap, the difference is not significant, and compare says so.`,
		Example: `  oprc-pm bench compare before.json after.json`,
		Args:    cli.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(_ *cobra.Command, args []string) error {
			if err := checkOutput(output); err != nil {
				return err
			}
			a, err := bench.ReadReport(args[0])
			if err != nil {
				return err
			}
			b, err := bench.ReadReport(args[1])
			if err != nil {
				return err
			}
			comparison, err := bench.Compare(a, b)
			if err != nil {
				return err
			}
			if output == cli.OutputJSON {
				return comparison.WriteJSON(p.Out)
			}
			return comparison.WriteTable(p.Out)
		},
	}
	cmd.Flags().StringVarP(&output, "output", "o", cli.OutputTable, "table or json")
	return cmd
}

func checkOutput(output string) error {
	if output != cli.OutputTable && output != cli.OutputJSON {
		return cli.Usagef("--output %q is neither %s nor %s", output, cli.OutputTable, cli.OutputJSON)
	}
	return nil
}
