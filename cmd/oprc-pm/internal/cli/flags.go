package cli

import (
	"slices"
	"time"

	"github.com/spf13/cobra"
)

// OutputFlag declares -o with the formats of a list. The command, whose RunE must be set by now,
// refuses any other format before it runs.
func (p *Env) OutputFlag(cmd *cobra.Command, output *string) {
	p.UncheckedOutputFlag(cmd, output)
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if err := CheckOutput(*output); err != nil {
			return err
		}
		return run(cmd, args)
	}
}

// UncheckedOutputFlag only declares -o, for a command that calls CheckOutput after other checks.
func (p *Env) UncheckedOutputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", OutputTable, "table, wide, json or yaml")
	p.FixedCompletion(cmd, "output", outputFormats...)
}

// FileFlag declares -f.
func FileFlag(cmd *cobra.Command, files *[]string) {
	cmd.Flags().StringArrayVarP(files, "filename", "f", nil, "`FILE`, directory, URL, or - for standard input; may be repeated")
}

// DefaultWait is how long --wait without a duration waits.
const DefaultWait = 5 * time.Minute

// WaitFlag declares --wait[=DURATION].
func WaitFlag(cmd *cobra.Command, wait *time.Duration, usage string) {
	cmd.Flags().DurationVar(wait, "wait", 0, usage)
	cmd.Flags().Lookup("wait").NoOptDefVal = DefaultWait.String()
}

// FixedCompletion completes a flag from a list.
func (p *Env) FixedCompletion(cmd *cobra.Command, flag string, values ...string) {
	p.FlagCompletion(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// FlagCompletion completes the values of a flag, which must be declared already. It does nothing unless a shell is
// asking for completions, because cobra keeps each registered flag, and so the whole tree of commands, in a global map.
// A test process that runs thousands of commands would run out of memory.
func (p *Env) FlagCompletion(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if !slices.Contains(p.Args, cobra.ShellCompRequestCmd) && !slices.Contains(p.Args, cobra.ShellCompNoDescRequestCmd) {
		return
	}
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // the flag is not declared: a bug in the caller
	}
}
