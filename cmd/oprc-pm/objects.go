package main

import (
	"net/url"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p *program) objectsCommand() *cobra.Command {
	const example = `  oprc-pm objects copy cart cart-disk --gateway http://gateway.example.org`
	var gateway string
	var overwrite bool
	copying := p.clientFlags(&cobra.Command{
		Use:   "copy FROM TO",
		Short: "Copy the objects of one deployment to another",
		Long: `Copy the objects of one deployment to another, through the platform's gateway.
Collections are paired in order, and objects keep their partitions and ids. Each copy is
read back to verify it. FROM is only read, so you can interrupt and repeat the command.

To move a class from memory to a volume:
  1. Set state_spec.persistent: true on the class. Running units don't change.
  2. Apply a second deployment, in one cluster, with different odgm.collections.
  3. Stop the writers, and copy.
  4. Point the callers at the new collection, and delete the first deployment.

To shorten the downtime, copy once in advance and use --overwrite in step 3. Note that
the command never deletes objects or entries in TO. Triggers are copied, and may fire.`,
		Example:           example,
		Args:              usageArgs(cobra.ExactArgs(2)),
		ValidArgsFunction: p.completeNames(client.Deployments),
		RunE: func(cmd *cobra.Command, args []string) error {
			if u, err := url.Parse(gateway); err != nil || u.Host == "" || u.Scheme != "http" && u.Scheme != "https" {
				return usagef("name the platform's gateway: --gateway http://HOST:PORT")
			}
			return p.copyThroughGateway(cmd.Context(), args[0], args[1], gateway, overwrite)
		},
	})
	copying.Flags().StringVar(&gateway, "gateway", "", "URL of the platform's gateway (required)")
	copying.Flags().BoolVar(&overwrite, "overwrite", false, "replace objects that have a different value in TO")
	cmd := group(&cobra.Command{Use: "objects", Short: "Copy objects between deployments", Example: example})
	cmd.AddCommand(copying)
	return cmd
}

// objectsFields are the lines of describe that say where the objects of a deployment are.
func objectsFields(d model.Deployment) []string {
	switch {
	case d.VolumeClaim != "":
		return []string{"Objects", "on claim " + d.VolumeClaim + ", which outlives the pods and the deployment"}
	case d.Status == nil || d.Status.ObjectPlaces == 0:
		return nil
	}
	return []string{
		"Objects", "in memory, in " + model.Counted(int(d.Status.ObjectPlaces), "data grid") + "; they end with the last pod that has them",
		"", "to move them to a volume: apply a second deployment of a persistent class, then",
		"", "oprc-pm objects copy " + d.Key + " SECOND, then switch the callers (--help has the steps)",
	}
}
