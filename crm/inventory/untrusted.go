package inventory

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// IsUntrustedSite reports whether a cluster is a site of weight 0. The machine of such a site may have been stolen. So
// what we read from its Kubernetes about units (kube.Note) and PersistentVolumeClaims is believed only for deployments
// that refer to the site, see RefersToCluster.
func IsUntrustedSite(c *model.Cluster) bool {
	return c.Weight != nil && *c.Weight == 0 && model.IsSiteURL(c.BaseURL)
}

// RefersToCluster reports whether a deployment names a cluster or one of its environments, is placed in the cluster, or
// runs everywhere.
func RefersToCluster(d *model.Deployment, cluster string, environments []string) bool {
	return d.Everywhere() || slices.ContainsFunc(d.TargetEnvs, func(target string) bool { return target == cluster || slices.Contains(environments, target) }) ||
		d.Placement != nil && d.Placement.Weights[cluster] > 0 || d.Failover != nil && slices.Contains(d.Failover.Backups, cluster) ||
		slices.ContainsFunc(d.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
}
