package operate

import (
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/many"
	"github.com/oprc/oprc-pm/internal/client"
)

func (p commands) clustersProtectCommand() *cobra.Command {
	var choice many.Choice
	var off bool
	cmd := p.ClientFlags(&cobra.Command{
		Use:   "protect (--cluster NAMES | -l SELECTOR | --all-clusters)",
		Short: "Reserve clusters for protected deployments",
		Long: `Protect clusters, so that only deployments with protected: true are placed in them. Such a
deployment is pinned to a version, and only the role releaser may change it. A cluster can't
be protected while other deployments have units there.

A new cluster is protected from the start if all other clusters of one of its environments are.`,
		Example: `  oprc-pm clusters protect -l env=production
  oprc-pm clusters protect --cluster edge-1 --off`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			action := client.ActionProtect
			if off {
				action = client.ActionUnprotect
			}
			return p.WithClient(func(c *client.Client) error {
				clusters, err := choice.Clusters(cmd.Context(), c)
				if err != nil {
					return err
				}
				names := make([]string, len(clusters))
				for i := range clusters {
					names[i] = clusters[i].Name
				}
				return p.actOnClusters(cmd.Context(), c, action, names, nil)
			})
		},
	})
	cmd.Flags().StringVar(&choice.Cluster, "cluster", "", "the clusters with these `NAMES`, with commas between them")
	cmd.Flags().BoolVar(&off, "off", false, "end the protection")
	choice.Flags(cmd)
	return cmd
}
