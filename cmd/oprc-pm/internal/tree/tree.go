// Package tree holds the command tree, which shows what runs for a deployment or a package. It may
// use cli and show.
package tree

import (
	"context"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// commands gives the environment of a run to the commands of this package.
type commands struct{ *cli.Env }

// Commands returns the top-level commands of this package.
func Commands(env *cli.Env) []*cobra.Command { return []*cobra.Command{commands{env}.treeCommand()} }

func (p commands) treeCommand() *cobra.Command {
	var output string
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "tree NAME | deployment/NAME | package/NAME",
		Short: "Show what runs for a deployment or package, as a tree",
		Long: `Show a deployment or a package with everything that runs for it: classes,
deployments, clusters, units, and each unit's functions, data grid, volume and
objects. The worst comes first, and ! marks the path to it. A rollout that is
under way is shown above the tree. In the tree of a deployment, 2/3 means that
two of a function's three pods are ready; this needs access to Kubernetes.

A plain NAME is a deployment if there is one, and otherwise a package. In a
large tree the healthy branches are folded; -o wide unfolds them. The tree of a
package holds at most 100 deployments, each with its 10 worst clusters.`,
		Example: `  oprc-pm tree Record
  oprc-pm tree package/example
  oprc-pm tree Record -o json`,
		Args:              cli.UsageArgs(cobra.RangeArgs(1, 2)),
		ValidArgsFunction: show.CompleteNames(p.Env, client.Deployments),
		RunE:              func(cmd *cobra.Command, args []string) error { return p.tree(cmd.Context(), args, output) },
	})
	p.OutputFlag(cmd, &output)
	return cmd
}

func (p commands) tree(ctx context.Context, args []string, output string) error {
	name, collections, err := treeTarget(args)
	if err != nil {
		return err
	}
	return p.WithClient(func(c *client.Client) error {
		root, err := readTree(ctx, c, name, collections)
		if err != nil {
			return err
		}
		return p.PrintReport(output, root, func() { p.Printf("%s", treeText(root, output == cli.OutputWide, p.Now())) })
	})
}

// treeTarget returns the name in the arguments, and the collections in which to look for it.
func treeTarget(args []string) (name string, collections []string, err error) {
	if len(args) == 1 && args[0] != "" && !strings.Contains(args[0], "/") {
		return args[0], []string{client.Deployments, client.Packages}, nil
	}
	targets, err := show.ParseTargets(args)
	if err != nil {
		return "", nil, err
	}
	if t := targets[0]; len(targets) == 1 && (t.Kind.Collection == client.Deployments || t.Kind.Collection == client.Packages) {
		return t.Name, []string{t.Kind.Collection}, nil
	}
	return "", nil, cli.Usagef("name one deployment or one package (see oprc-pm tree --help)")
}

// readTree returns the tree from the first collection that has the name.
func readTree(ctx context.Context, c *client.Client, name string, collections []string) (root model.ResourceNode, err error) {
	for _, collection := range collections {
		if root, err = client.Get[model.ResourceNode](ctx, c, client.APIPath(collection, name, "tree"), show.WithReplicas()); !client.IsNotFound(err) {
			return root, err
		}
	}
	if len(collections) > 1 {
		return root, model.Errorf(model.CodeNotFound, "there is no deployment and no package %q", name)
	}
	return root, err
}
