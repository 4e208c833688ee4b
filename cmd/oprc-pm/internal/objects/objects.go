package objects

import (
	"context"
	"net/http"
	"strings"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
)

func (p commands) objectsCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "objects",
		Short: "Show, publish, back up, restore and move the objects of a deployment",
		Long: `Show, back up, restore and move the objects of a deployment. You need the developer role in its
project, and the control plane needs access to Kubernetes (see clusters access).

To move a class from memory to a volume, under the same name:
  1. Stop the writers, because later writes are lost.
  2. oprc-pm objects export NAME -f objects.jsonl
  3. oprc-pm delete deployment NAME --wait
  4. Set state_spec.persistent: true on the class, and apply the file with --wait.
  5. oprc-pm objects import NAME -f objects.jsonl`,
		Example: `  oprc-pm objects list cart
  oprc-pm objects get cart ann
  oprc-pm objects export cart -f cart.jsonl
  oprc-pm objects import cart -f cart.jsonl
  oprc-pm objects publish meter tariffs -f tariffs.csv
  oprc-pm objects backups cart
  oprc-pm objects restore cart --from-backup latest`,
	})
	cmd.AddCommand(p.objectsListCommand(), p.objectsGetCommand(), p.objectsExportCommand(), p.objectsImportCommand(), p.objectsPublishCommand(), p.objectsBackupsCommand(), p.objectsRestoreCommand(), p.objectsCopyCommand())
	return cmd
}

// objectsFlags sets up a command whose first argument is the deployment that holds the objects.
func (p commands) objectsFlags(cluster *string, cmd *cobra.Command) *cobra.Command {
	cmd.ValidArgsFunction = show.CompleteFirst(p.Env, 1, client.Deployments)
	cmd.Flags().StringVar(cluster, "cluster", "", "`NAME` of the cluster, if the deployment runs in several")
	p.FlagCompletion(cmd, "cluster", show.CompleteNames(p.Env, client.Clusters))
	cmd.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if strings.Contains(*cluster, ",") && cmd.Flags().Lookup("all-clusters") == nil {
			return cli.Usagef("this command takes one cluster; export, import, backups and restore take many")
		}
		return nil
	}
	return p.ClientFlags(cmd)
}

// findServer makes c prefer a server that answers. A request for objects may take minutes, and would
// wait that long for a frozen server before it tried the next.
func findServer(ctx context.Context, c *client.Client, key string) (err error) {
	if len(c.Servers()) > 1 {
		_, err = c.Do(ctx, client.Request{Method: http.MethodGet, Path: client.APIPath(client.Deployments, key)})
	}
	return err
}
