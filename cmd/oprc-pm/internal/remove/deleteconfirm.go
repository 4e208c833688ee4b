package remove

import (
	"context"
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/show"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// confirm asks once, before anything is deleted, if a class would stop at several sites. It asks only on a terminal,
// so that scripts keep working.
func (d *deletion) confirm(ctx context.Context, targets []show.Target) error {
	if d.o.yes || !d.p.IsInteractive() {
		return nil
	}
	clusters, err := d.c.ListClusters(ctx)
	if err != nil {
		return fmt.Errorf("list the clusters: %w", err)
	}
	told := map[string]bool{}
	for _, t := range targets {
		ending, err := d.ending(ctx, t)
		if err != nil {
			return fmt.Errorf("delete %s/%s: %w", t.Kind.Singular, t.Name, err)
		}
		for _, deployment := range ending {
			owner, isBound := d.owners[deployment.Key]
			stays := isBound && owner != deployment.PackageName && t.Kind.Collection == client.Deployments
			if sites := countSites(deployment, clusters); sites > 1 && !stays && !told[deployment.Key] {
				told[deployment.Key] = true
				d.tellStop(ctx, deployment.Key, sites)
			}
		}
	}
	if len(told) == 0 {
		return nil
	}
	return d.p.Confirm("nothing was deleted")
}

// countSites counts all clusters of a deployment that runs everywhere, and otherwise those that have an agent.
func countSites(d model.Deployment, clusters []model.ClusterInfo) (count int) {
	if sites := d.Sites(); sites != nil {
		return int(sites.Total)
	}
	placed := d.Summary().Clusters
	for _, c := range clusters {
		if c.Health.Agent != nil && slices.Contains(placed, c.Name) {
			count++
		}
	}
	return count
}

func (d *deletion) tellStop(ctx context.Context, key string, sites int) {
	d.p.Errorf("deployment/%s would stop at %d sites at once, whatever their windows say\n", key, sites)
	publications, err := d.c.Publications(ctx, key)
	if err != nil {
		d.p.Errorf("  its publications would end, if it has any: %s\n", cli.Cell(err.Error()))
	}
	for _, publication := range publications {
		d.p.Errorf("  its publication %s would end\n", cli.Cell(publication.Name))
	}
}
