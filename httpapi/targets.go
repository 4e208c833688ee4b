package httpapi

import (
	"slices"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// warnTargets warns about targets that match no cluster or environment. Such a deployment is still
// stored, because the cluster may be added later, but a user who made a typo should be told. index
// is the log index of a write of these deployments. It also warns about their collections.
func (rq request) warnTargets(index uint64, stored ...storage.PutDeployment) {
	rq.warnCollections(index, stored)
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

// warnUnusedNames warns about settings of deployments that name a place in vain.
func (rq request) warnUnusedNames(deployments ...model.Deployment) {
	unused := func() (texts []string) {
		for i := range deployments {
			texts = append(texts, manifest.UnusedNames(&deployments[i], rq.s.isCluster)...)
		}
		slices.Sort(texts)
		return slices.Compact(texts)
	}
	if len(unused()) == 0 {
		return
	}
	// The cluster may have been added a moment ago, through another node. On an error, only the
	// warning is lost.
	info, err := rq.look(storage.ReadOptions{}, func(storage.Reader) error { return nil })
	if err == nil && rq.awaitInventory(info.Index) == nil {
		texts := unused()
		rq.warnIneffective(texts[:min(len(texts), maxWarnings)])
	}
}

// isCluster reports whether a cluster has this name, or is about to be registered under it.
func (s *Server) isCluster(name string) bool {
	_, known := s.deps.Clusters.Cluster(name)
	return known || s.deps.Configured != nil && s.deps.Configured(name)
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
		if s.isCluster(name) || slices.Contains(unknown, name) {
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
