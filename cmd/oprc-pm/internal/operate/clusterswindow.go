package operate

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// previousWindow is the argument that gives each frozen cluster its own window back.
const previousWindow = "previous"

func (p commands) clustersWindowCommand() *cobra.Command {
	var choice many.Choice
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "window WINDOW (--cluster NAMES | -l SELECTOR | --all-clusters)",
		Short: "Set when releases may change clusters",
		Long: `Set the window of clusters: the times at which a release may change their running classes.
A window has days, times and a zone. The word always removes the window, and the word never
freezes the clusters. The word previous gives each frozen cluster the window that it had
before. Any other window also ends a freeze, and the command names those clusters.
get clusters shows each window, and when it next opens.`,
		Example: `  oprc-pm clusters window "` + model.WindowExample + `" -l country=no
  oprc-pm clusters window never --cluster edge-1,edge-2
  oprc-pm clusters window previous --all-clusters
  oprc-pm clusters window always --all-clusters`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
		RunE: func(cmd *cobra.Command, args []string) error {
			if strings.TrimSpace(args[0]) == "" {
				return cli.Usagef("the window is empty; to remove it, write always")
			}
			if _, err := model.ParseWindow(args[0]); err != nil && !strings.EqualFold(args[0], previousWindow) {
				return cli.Usagef("the window %v", err)
			}
			return p.WithClient(func(c *client.Client) error { return p.setWindows(cmd.Context(), c, args[0], &choice) })
		},
	})
	cmd.Flags().StringVar(&choice.Cluster, "cluster", "", "the clusters with these `NAMES`, with commas between them")
	choice.Flags(cmd)
	return cmd
}

func (p commands) setWindows(ctx context.Context, c *client.Client, window string, choice *many.Choice) error {
	clusters, err := choice.Clusters(ctx, c)
	if err != nil {
		return err
	}
	writes := p.NewClusterWrites()
	defer writes.End()
	var unknown []string
	for _, chosen := range clusters {
		switch result, err := setWindow(ctx, c, chosen.Name, window); {
		case errors.Is(err, errNoPrevious):
			unknown = append(unknown, chosen.Name)
		case err != nil:
			return fmt.Errorf("set the window of cluster/%s: %w\nrepeat the command for the remaining clusters", chosen.Name, err)
		default:
			writes.Print(chosen.Name, result)
		}
	}
	if len(unknown) > 0 {
		return fmt.Errorf("some clusters stay frozen, because %w; run oprc-pm clusters window WINDOW --cluster %s", errNoPrevious, strings.Join(unknown, ","))
	}
	return nil
}

// errNoPrevious means that a cluster was frozen from its start, so that no previous window is stored.
var errNoPrevious = errors.New("their previous window is not known")

func setWindow(ctx context.Context, c *client.Client, name, window string) (none client.WriteResult, _ error) {
	cluster, err := c.GetCluster(ctx, name)
	switch {
	case err != nil:
		return none, err
	case !strings.EqualFold(window, previousWindow):
		cluster.Window = window
	case cluster.PreviousWindow != "":
		cluster.Window = cluster.PreviousWindow
	case model.WindowOf(cluster.Window).IsFrozen():
		return none, errNoPrevious
	}
	return c.PutCluster(ctx, cluster, client.WriteOptions{IfMatch: cluster.ResourceVersion})
}
