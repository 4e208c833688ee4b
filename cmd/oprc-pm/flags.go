package main

import (
	"time"

	"github.com/spf13/cobra"
)

// outputFlag declares -o with the formats of a list.
func (p *program) outputFlag(cmd *cobra.Command, output *string) {
	cmd.Flags().StringVarP(output, "output", "o", outputTable, "table, wide, json or yaml")
	fixedCompletion(cmd, "output", outputFormats...)
}

// fileFlag declares -f.
func fileFlag(cmd *cobra.Command, files *[]string) {
	cmd.Flags().StringArrayVarP(files, "filename", "f", nil, "`FILE`, directory, URL, or - for standard input; may be repeated")
}

// defaultWait is how long --wait without a duration waits.
const defaultWait = 5 * time.Minute

// waitFlag declares --wait[=DURATION].
func waitFlag(cmd *cobra.Command, wait *time.Duration, usage string) {
	cmd.Flags().DurationVar(wait, "wait", 0, usage)
	cmd.Flags().Lookup("wait").NoOptDefVal = defaultWait.String()
}

// fixedCompletion completes a flag from a list.
func fixedCompletion(cmd *cobra.Command, flag string, values ...string) {
	flagCompletion(cmd, flag, cobra.FixedCompletions(values, cobra.ShellCompDirectiveNoFileComp))
}

func flagCompletion(cmd *cobra.Command, flag string, complete cobra.CompletionFunc) {
	if err := cmd.RegisterFlagCompletionFunc(flag, complete); err != nil {
		panic(err) // the flag is not declared: a bug in the caller
	}
}
