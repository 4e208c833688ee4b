package cli

import (
	"time"

	"github.com/spf13/cobra"
)

// OutputFlag declares -o with the formats of a list.
func (p *Env) OutputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", OutputTable, "table, wide, json or yaml")
	FixedCompletion(cmd, "output", outputFormats...)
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
func FixedCompletion(cmd *cobra.Command, flag string, values ...string) {
	FlagCompletion(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

// FlagCompletion completes the values of a flag, which must be declared already.
func FlagCompletion(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // the flag is not declared: a bug in the caller
	}
}
