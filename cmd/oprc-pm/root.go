package main

import (
	"context"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/access"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/admin"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/benchcmd"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/calls"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/certs"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/explain"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/objects"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/operate"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/remove"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/serve"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/takeover"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/tree"
)

const rootLong = `oprc-pm is the Package Manager of an Object-as-a-Service platform. It stores packages
and deployments, decides where each deployment runs, and keeps the clusters in that
desired state.

Exit codes: 0 success · 1 failure, or a difference (diff, plan) · 2 wrong usage or
invalid input · 3 not found · 4 conflict with the current state · 5 unavailable
or timed out · 6 a rollout waits for an approval · 65 damaged data directory ·
70 a fault stopped the node · 130 interrupted.`

// run is main without the process. It returns the exit code.
func run(ctx context.Context, args []string, in io.Reader, out, errOut io.Writer, environ []string) int {
	return cli.Run(ctx, rootCommand, args, in, out, errOut, environ)
}

const rootExample = `  # Start a node with two simulated clusters, and see what runs.
  oprc-pm dev --as platform --example
  oprc-pm get deployments
  # Store a package, deploy its classes, and wait until they run.
  oprc-pm apply -f hello.yml --wait
  # Release a version to dev, promote it, and take it back.
  oprc-pm apply -f hello.yml -f dev.yml --version 1.1.0 --wait
  oprc-pm promote hello --from hello-dev --to hello-prod --wait
  oprc-pm rollout undo hello-prod --wait
  # Check the nodes of the control plane.
  oprc-pm cluster health`

// helpGroups are the sections of the help, each with the names of its commands. All others are under otherTitle.
var helpGroups = []struct{ title, commands string }{
	{"Release classes:", "apply create delete diff explain plan promote rehearse rollout"},
	{"Call methods, and work with objects:", "invoke objects"},
	{"See what runs:", "describe get logs tree"},
	{"Connect and maintain sites:", "clusters cordon drain label uncordon"},
	{"Sign in, and give others access:", "access context login logout project token"},
	{"Operate the control plane:", "audit check cluster debug export import takeover tls webhook"},
	{"Run:", "agent crm-sim dev gitops server"},
}

const otherTitle = "Other:"

// helpGroupOf returns the title of a command's section.
func helpGroupOf(command string) string {
	for _, group := range helpGroups {
		if slices.Contains(strings.Fields(group.commands), command) {
			return group.title
		}
	}
	return otherTitle
}

// rootCommand returns the tree of all commands.
func rootCommand(env *cli.Env) *cobra.Command {
	root := cli.Group(&cobra.Command{
		Use:     "oprc-pm",
		Short:   "Package Manager of an Object-as-a-Service platform",
		Long:    rootLong,
		Example: rootExample,
		Version: cli.Version(),
	})
	root.SilenceErrors, root.SilenceUsage = true, true
	root.CompletionOptions.DisableDefaultCmd = true
	root.SetVersionTemplate("oprc-pm {{.Version}}\n")
	root.SetFlagErrorFunc(func(cmd *cobra.Command, err error) error {
		// After a misspelled command all flags are unknown, so report the command instead.
		if words := cmd.Flags().Args(); cmd.HasSubCommands() && len(words) > 0 {
			if err := cmd.ValidateArgs(words); err != nil {
				return err
			}
		}
		return cli.Usagef("%s (see %s --help)", cli.FlagText(err), cmd.CommandPath())
	})
	for _, group := range helpGroups {
		root.AddGroup(&cobra.Group{ID: group.title, Title: group.title})
	}
	root.AddGroup(&cobra.Group{ID: otherTitle, Title: otherTitle})
	root.SetHelpCommandGroupID(otherTitle)
	for _, cmd := range slices.Concat(
		show.Commands(env),
		tree.Commands(env),
		apply.Commands(env),
		remove.Commands(env),
		explain.Commands(env),
		operate.Commands(env),
		calls.Commands(env),
		objects.Commands(env),
		access.Commands(env),
		certs.Commands(env),
		admin.Commands(env),
		serve.Commands(env),
		takeover.Commands(env),
		benchcmd.Commands(env),
		[]*cobra.Command{env.VersionCommand()},
	) {
		cmd.GroupID = helpGroupOf(cmd.Name())
		root.AddCommand(cmd)
	}
	show.TakePrintedNames(root)
	return root
}
