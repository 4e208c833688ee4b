package sitetext

import (
	"fmt"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Consequence describes what the control plane will do about an unhealthy cluster.
func Consequence(dep model.Deployment, units []model.UnitStatus, cluster, status string) string {
	placed := slices.ContainsFunc(dep.PlacedOn, func(p model.PlacedCluster) bool { return p.Cluster == cluster })
	on := dep.Failover != nil && dep.Failover.Enabled
	switch {
	case !placed && slices.ContainsFunc(units, func(u model.UnitStatus) bool { return u.Cluster == cluster }):
		return "units have moved; leftovers are removed when the cluster is back"
	case status != model.ClusterUnhealthy:
		return "nothing, unless it gets worse"
	case !on:
		return "stays: failover is not enabled"
	case dep.Failover.Toleration != nil:
		return fmt.Sprintf("units move away after %v in this state", *dep.Failover.Toleration)
	}
	return "units move away after crm.failover.toleration in this state"
}
