package inventory

import (
	"math"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

var _ plan.Neighbours = (*Inventory)(nil)

// PlanClusters returns all clusters as the planner sees them, sorted by name. except is the key of a deployment whose
// units are not counted; pass "" to count all. The caller owns the slice, but the data that its elements point to is
// shared.
func (i *Inventory) PlanClusters(except string) []plan.Cluster {
	return i.PlanClustersInto(nil, except)
}

// PlanClustersInto is PlanClusters for a caller that plans often. It overwrites buffer, and
// allocates only if that is too small.
func (i *Inventory) PlanClustersInto(buffer []plan.Cluster, except string) []plan.Cluster {
	s := i.current.Load()
	// Health and documents change rarely, but unit counts change constantly. So only the counts are
	// filled in on each call.
	clusters := append(buffer[:0], s.base.get(s.planBase)...)
	at := 0
	s.counts.Scan(func(name string, units int) bool {
		for ; at < len(clusters); at++ {
			order := strings.Compare(clusters[at].Name, name)
			if order > 0 {
				break
			}
			if order == 0 {
				clusters[at].Units = units
				at++
				break
			}
		}
		return at < len(clusters)
	})
	return s.discount(clusters, except)
}

// PlanClustersNamed is PlanClusters for the given names, which must be sorted. It skips those that
// are not clusters. Its cost does not depend on the other clusters.
func (i *Inventory) PlanClustersNamed(names []string, except string) []plan.Cluster {
	s := i.current.Load()
	clusters := make([]plan.Cluster, 0, len(names))
	for _, name := range names {
		if entry := s.visible(name); entry != nil {
			view := s.view(name, entry)
			cluster := view.planned(name)
			cluster.Units = view.Units
			clusters = append(clusters, cluster)
		}
	}
	return s.discount(clusters, except)
}

// Unprobed returns the clusters that have not been probed yet, sorted. The slice is shared; do not
// modify it.
func (i *Inventory) Unprobed() []string {
	s := i.current.Load()
	return s.unprobed.get(func() (names []string) {
		s.clusters.Scan(func(name string, entry *clusterEntry) bool {
			if entry.spec != nil && (entry.health == nil || entry.health.Reason == ReasonNotProbed) {
				names = append(names, name)
			}
			return true
		})
		return names
	})
}

// discount subtracts the units of a deployment from clusters, which are sorted by name.
func (s *snapshot) discount(clusters []plan.Cluster, deployment string) []plan.Cluster {
	if deployment == "" {
		return clusters
	}
	under(s.byDeployment, func(_ string, ref *UnitRef) bool {
		at, known := slices.BinarySearchFunc(clusters, ref.Cluster, func(c plan.Cluster, name string) int { return strings.Compare(c.Name, name) })
		if known {
			clusters[at].Units--
		}
		return true
	}, deployment)
	return clusters
}

func (s *snapshot) planBase() []plan.Cluster {
	clusters := make([]plan.Cluster, 0, s.clusters.Len())
	s.clusters.Scan(func(name string, entry *clusterEntry) bool {
		if entry.spec != nil {
			view := s.view(name, entry)
			clusters = append(clusters, view.planned(name))
		}
		return true
	})
	return clusters
}

// planned returns the cluster as the planner sees it, without its units.
func (v *ClusterView) planned(name string) plan.Cluster {
	cluster := plan.Cluster{
		Name: name, Labels: v.Spec.Labels, Environments: v.Spec.Environments, Weight: v.weight(),
		Status: v.Health.Status, Reason: v.Health.Reason, Message: v.Health.Message, Since: v.Health.Since,
		Availability: v.Health.Availability, Nodes: v.Health.NodeCount, ReadyNodes: v.Health.ReadyNodes,
		Protected: v.Spec.IsProtected(), Cordoned: v.Spec.Cordoned, Draining: v.Spec.Draining, CPU: -1, Memory: -1, Capabilities: v.Capabilities(),
	}
	cluster.AccessUndetected = v.IsAccessUndetected()
	if load := v.Health.Load; load != nil {
		cluster.CPU, cluster.Memory = hundredths(load.CPU), hundredths(load.Memory)
	}
	if capacity := v.capacity(); capacity != nil {
		cluster.Capacity = int(*capacity)
		// The planner reads a capacity of 0 as unlimited, but here it means that the cluster accepts no units. So
		// report the cluster as cordoned.
		cluster.Cordoned = cluster.Cordoned || *capacity == 0
	}
	return cluster
}

// Capabilities returns how the cluster's CRM handles changes of units. A CRM that has answered over HTTP implements
// this project's own CRM API, in which a change simply replaces the unit. Any other CRM, including one that has never
// answered, is assumed to be the stock gRPC CRM of the Object-as-a-Service platform.
func (v *ClusterView) Capabilities() plan.Capabilities {
	spoken := !v.Health.LastSeen.IsZero()
	return plan.Capabilities{
		Platform: v.Spec.Protocol == model.ProtocolGRPC || !spoken,
		InPlace:  v.Spec.Protocol == model.ProtocolGRPC && v.Spec.Kubernetes != nil || v.Spec.Protocol != model.ProtocolGRPC && v.Health.InPlace,
	}
}

// IsAccessUndetected reports whether no access to the cluster's Kubernetes is recorded, but a probe may still find it.
func (v *ClusterView) IsAccessUndetected() bool {
	can := v.Capabilities()
	return can.Platform && !can.InPlace && (v.Health.LastSeen.IsZero() || v.Health.InPlace || v.Health.AccessUnknown)
}

// hundredths converts a share to percent. It returns a negative number if the share is unknown.
func hundredths(share *float64) int {
	if share == nil || math.IsNaN(*share) {
		return -1
	}
	return int(math.Round(100 * max(0, min(*share, 1))))
}

// ClassClusters returns the clusters with a unit of a class (PACKAGE.CLASS), sorted. It ignores the units of the
// deployment whose key is except. Like DeploymentClusters, it also ignores units that are being deleted.
func (i *Inventory) ClassClusters(class, except string) []string {
	tree := i.current.Load().classUnits
	prefix := class + "\x00"
	var clusters []string
	// After a match, skip the rest of the cluster, so that the cost depends on the number of
	// clusters, not units.
	for from := prefix; ; {
		var found string
		tree.Ascend(from, func(key string, _ int) bool {
			rest, within := strings.CutPrefix(key, prefix)
			if !within {
				return false
			}
			cluster, deployment, _ := strings.Cut(rest, "\x00")
			if deployment != except {
				found = cluster
			}
			return found == ""
		})
		if found == "" {
			return clusters
		}
		clusters = append(clusters, found)
		from = prefix + found + "\x01"
	}
}

// DeploymentClusters returns the clusters with a unit of a deployment, sorted.
func (i *Inventory) DeploymentClusters(deployment string) []string {
	var clusters []string
	under(i.current.Load().byDeployment, func(_ string, ref *UnitRef) bool {
		if ref.Phase != model.UnitDeleting {
			clusters = append(clusters, ref.Cluster)
		}
		return true
	}, deployment)
	return slices.Compact(clusters)
}

// DeploymentsOn returns the deployments with a unit in a cluster, in whatever
// phase, sorted.
func (i *Inventory) DeploymentsOn(cluster string) []string {
	var deployments []string
	under(i.current.Load().units, func(_ string, ref *UnitRef) bool {
		deployments = append(deployments, ref.Deployment)
		return true
	}, cluster)
	return slices.Compact(deployments)
}
