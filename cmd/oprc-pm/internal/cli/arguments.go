package cli

import (
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/oprc/oprc-pm/internal/shell"
)

// foreignCommands maps commands that users know from other tools to their equivalent here.
var foreignCommands = map[string]string{
	"oprc-pm rollback":         "use oprc-pm rollout undo NAME",
	"oprc-pm rollout rollback": "use oprc-pm rollout undo NAME",
	"oprc-pm undo":             "use oprc-pm rollout undo NAME",
	"oprc-pm scale":            "set provision_config.min_scale of the function in its file, and run oprc-pm apply -f FILE",
	"oprc-pm edit":             "save it with oprc-pm get KIND NAME -o yaml > FILE, change that, and run oprc-pm apply -f FILE",
	"oprc-pm status":           "use oprc-pm get deployments, oprc-pm rollout status NAME, or oprc-pm cluster health for the control plane",
	"oprc-pm wait":             "use oprc-pm rollout status NAME --wait, or add --wait to apply, delete or drain",
	"oprc-pm validate":         "use oprc-pm apply -f FILE --strict --dry-run=client",
	"oprc-pm top":              "oprc-pm get runtime-states shows what units use, and oprc-pm describe cluster NAME a cluster's load",
}

// dryRunHint is for --dry-run without a value, which kubectl once accepted.
const dryRunHint = "--dry-run needs a value: --dry-run=client validates the files, and --dry-run=server shows what would change"

// Group sets up a command that only has subcommands. Run alone, it shows its help. An unknown
// subcommand is a usage error.
func Group(cmd *cobra.Command) *cobra.Command {
	cmd.Args = func(cmd *cobra.Command, args []string) error {
		if len(args) == 0 {
			return nil
		}
		text := fmt.Sprintf("unknown command %q for %q", args[0], cmd.CommandPath())
		if hint, known := foreignCommands[cmd.CommandPath()+" "+args[0]]; known {
			text += ": " + hint
		} else if near := nearestCommands(cmd, args[0]); len(near) > 0 {
			text += ", did you mean " + strings.Join(near, " or ") + "?"
		}
		return Usagef("%s", text)
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return cmd.Help() }
	return cmd
}

// UsageArgs turns the errors of a cobra argument check into usage errors that show the command's
// usage line.
func UsageArgs(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(cmd *cobra.Command, args []string) error {
		if arg := takenForName(cmd, args); arg != "" {
			return Usagef("%s is read as a name; for a time to wait write --wait=%s", arg, arg)
		}
		if dryRun := cmd.Flags().Lookup("dry-run"); dryRun != nil && strings.HasPrefix(dryRun.Value.String(), "-") {
			return Usagef(dryRunHint) // it has taken the next flag for its value
		}
		if check(cmd, args) == nil {
			return nil
		}
		text := "an argument is missing"
		if len(args) > 0 && check(cmd, append(slices.Clone(args), "")) != nil {
			text = fmt.Sprintf("unexpected %q", strings.Join(args, " "))
		}
		// What follows the arguments that the command needs may be files.
		for needed := range args {
			if cmd.Flags().ShorthandLookup("f") != nil && check(cmd, args[:needed]) == nil {
				return Usagef("unexpected %q%s", strings.Join(args[needed:], " "), asFiles(args[needed:]))
			}
		}
		return Usagef("%s; use: %s (see %s --help)", text, cmd.UseLine(), cmd.CommandPath())
	}
}

// asFiles returns a hint to append if the arguments were probably meant as files.
func asFiles(args []string) string {
	quoted := make([]string, len(args))
	for i, arg := range args {
		quoted[i] = shell.Quote(arg)
	}
	return ", did you mean -f " + strings.Join(quoted, " -f ") + "?"
}

// OrFile adds that hint to the error about a name, if a file has that name.
func OrFile(err error, name string) error {
	if info, missing := os.Stat(name); missing != nil || info.IsDir() {
		return err
	}
	return fmt.Errorf("%w%s", err, asFiles([]string{name}))
}

// takenForName returns the argument that was meant as the value of --wait. A flag with an optional
// value does not consume the next word.
func takenForName(cmd *cobra.Command, args []string) string {
	wait := cmd.Flags().Lookup("wait")
	if wait == nil || !wait.Changed || wait.Value.String() != wait.NoOptDefVal {
		return ""
	}
	for _, arg := range args {
		if _, err := time.ParseDuration(arg); err == nil {
			return arg
		}
	}
	return ""
}

// FlagText returns the message for a flag error.
func FlagText(err error) string {
	if missing, is := errors.AsType[*pflag.ValueRequiredError](err); is && missing.GetSpecifiedName() == "dry-run" {
		return dryRunHint
	}
	return err.Error()
}

// nearestCommands returns the subcommands that are one slip away from a word, or else two.
func nearestCommands(cmd *cobra.Command, word string) (near []string) {
	for slips := 1; slips <= 2 && len(near) == 0; slips++ {
		cmd.SuggestionsMinimumDistance = slips
		near = cmd.SuggestionsFor(word)
	}
	return near
}
