package httpapi

import (
	"slices"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// warnTargets warns about targets that match no cluster or environment. Such a deployment is still
// stored, because the cluster may be added later, but a user who made a typo should be told. index
// is the log index of a write of these deployments.
func (rq request) warnTargets(index uint64, stored ...storage.PutDeployment) {
	var targets []string
	for _, d := range stored {
		targets = append(targets, d.Environments...)
	}
	unknown := rq.s.unknownTargets(targets)
	if len(unknown) == 0 {
		return
	}
	// The cluster may have been added a moment ago, through another node.
	if err := rq.awaitInventory(index); err != nil {
		return
	}
	if unknown = rq.s.unknownTargets(unknown); len(unknown) > 0 {
		rq.warn(rq.s.targetNames().Warning(unknown))
	}
}

// targetNames returns the names of all clusters and their environments.
func (s *Server) targetNames() *manifest.Targets {
	var names manifest.Targets
	for _, c := range s.deps.Clusters.Clusters() {
		names.Add(c.Name, c.Environments)
	}
	return &names
}

// unknownTargets returns, without duplicates, the targets that are not a cluster, not a cluster's
// environment, and not about to be registered.
func (s *Server) unknownTargets(targets []string) []string {
	var unknown []string
	var clusters []model.ClusterInfo
	for _, name := range targets {
		if _, known := s.deps.Clusters.Cluster(name); known || slices.Contains(unknown, name) {
			continue
		}
		if s.deps.Configured != nil && s.deps.Configured(name) {
			continue
		}
		if clusters == nil {
			clusters = s.deps.Clusters.Clusters()
		}
		if !slices.ContainsFunc(clusters, func(c model.ClusterInfo) bool { return slices.Contains(c.Environments, name) }) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}
