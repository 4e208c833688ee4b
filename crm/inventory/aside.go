package inventory

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// IsAside reports whether a cluster is a site of weight 0. Such a site may be stolen, so its notes and claims
// count only for the deployments that name it.
func IsAside(c *model.Cluster) bool {
	return c.Weight != nil && *c.Weight == 0 && model.IsSiteURL(c.BaseURL)
}

// Names reports whether a deployment names a cluster or one of its environments, is placed there, or runs everywhere.
func Names(d *model.Deployment, cluster string, environments []string) bool {
	return d.Everywhere() || slices.ContainsFunc(d.TargetEnvs, func(target string) bool { return target == cluster || slices.Contains(environments, target) }) ||
		d.Placement != nil && d.Placement.Weights[cluster] > 0 || d.Failover != nil && slices.Contains(d.Failover.Backups, cluster) ||
		slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}
