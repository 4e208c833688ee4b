package takeover

import (
	"context"
	"fmt"
	"net/http"
	"slices"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/etcd"
)

func (p commands) takeoverClaimCommand() *cobra.Command {
	var file string
	cmd := &cobra.Command{
		Use:   "claim DEPLOYMENT UNIT",
		Short: "Assign a unit that takeover plan lists as left to a deployment",
		Long: `Assign a unit that takeover plan lists as left to a deployment. Such a unit exists in a
cluster, but the legacy package manager lost track of its deployment. The deployment must
have no other unit in that cluster. Running nodes take the unit over at once; otherwise
they do so when they start.

Settings are read as in oprc-pm server.`,
		Example: `  oprc-pm takeover claim web.Cart cart-k3x9a0bz`,
		Args:    cli.UsageArgs(cobra.ExactArgs(2)),
		RunE: func(cmd *cobra.Command, args []string) error {
			return p.takeoverClaim(cmd.Context(), file, args[0], args[1])
		},
	}
	cmd.Flags().StringVar(&file, "config", "", "`FILE` with the nodes' settings")
	return cmd
}

func (p commands) takeoverClaim(ctx context.Context, file, deployment, unit string) error {
	report, ec, err := p.surveyUnits(ctx, "claim", file, false)
	if err != nil {
		return err
	}
	at := slices.IndexFunc(report.Units, func(u takeoverUnit) bool { return u.Unit == unit })
	if at < 0 {
		return cli.ExitWith(cli.ExitNotFound, fmt.Errorf("no reachable cluster in the settings has a unit %s", unit))
	}
	found := report.Units[at]
	if found.What != unitLeft {
		return cli.ExitWith(cli.ExitConflict, fmt.Errorf("unit %s is known: it belongs to deployment %s", unit, found.Deployment))
	}
	for _, u := range report.Units {
		if u.Deployment == deployment && u.Cluster == found.Cluster && u.Unit != "" {
			return cli.ExitWith(cli.ExitConflict, fmt.Errorf("deployment %s has the unit %s in cluster %s", deployment, u.Unit, u.Cluster))
		}
	}
	if err := etcd.Claim(ctx, ec, deployment, found.Cluster, unit); err != nil {
		return cli.ExitWith(cli.ExitConflict, fmt.Errorf("takeover claim: %w", err))
	}
	p.Printf("unit/%s in cluster %s belongs to deployment/%s\n", unit, found.Cluster, deployment)
	return nil
}

func (p commands) takeoverEndCommand() *cobra.Command {
	return p.ClientFlags(&cobra.Command{
		Use:   "end UNIT",
		Short: "Delete a unit that takeover plan lists as held",
		Long: `Delete a held unit from its cluster. The legacy package manager replaced such a unit with
another one. Without this command it runs until its deployment is deleted.`,
		Example: `  oprc-pm takeover end cart-k3x9a0bz`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
		RunE:    func(cmd *cobra.Command, args []string) error { return p.takeoverEnd(cmd.Context(), args[0]) },
	})
}

func (p commands) takeoverEnd(ctx context.Context, unit string) error {
	return p.WithClient(func(c *client.Client) error {
		clusters, err := client.ListAll[struct{ Name string }](ctx, c, client.APIPath(client.Clusters), nil)
		if err != nil {
			return err
		}
		for _, cluster := range clusters {
			units, err := client.ListAll[model.UnitStatus](ctx, c, client.APIPath(client.Clusters, cluster.Name, "units"), nil)
			if err != nil {
				return err
			}
			at := slices.IndexFunc(units, func(u model.UnitStatus) bool { return u.ID == unit || u.CRMID == unit })
			if at < 0 {
				continue
			}
			if _, err := c.Do(ctx, client.Request{Method: http.MethodDelete, Path: client.APIPath(client.Deployments, units[at].DeploymentKey, "units", units[at].ID)}); err != nil {
				return fmt.Errorf("end unit %s: %w", unit, err)
			}
			p.Printf("unit/%s is being ended in cluster %s\n", unit, cluster.Name)
			return nil
		}
		return cli.ExitWith(cli.ExitNotFound, fmt.Errorf("no unit %s is recorded", unit))
	})
}
