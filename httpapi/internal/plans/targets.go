package plans

import (
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// WarnTargets warns about targets that match no cluster or environment. Such a deployment is still
// stored, because the cluster may be added later, but a user who made a typo should be told. index
// is the log index of a write of these deployments. It also warns about their collections and backups.
func WarnTargets(rq web.Request, index uint64, stored ...storage.PutDeployment) {
	rq.WarnIneffective(CollectionWarnings(rq, index, stored))
	if slices.ContainsFunc(stored, func(d storage.PutDeployment) bool { return storage.AsksForBackups(d.Document) }) {
		if err := rq.Node.ObjectBackups.CheckConfigured(); err != nil {
			rq.Warn("backup: " + err.Error())
		}
	}
	var targets []string
	for _, d := range stored {
		targets = append(targets, d.Environments...)
	}
	unknown := UnknownTargets(rq.Node, targets)
	if len(unknown) == 0 {
		return
	}
	// An unknown target may be a cluster that was added a moment ago through another node, so catch up and check again.
	if err := rq.WaitForClusterView(index); err != nil {
		return
	}
	if unknown = UnknownTargets(rq.Node, unknown); len(unknown) > 0 {
		rq.Warn(TargetNames(rq.Node).Warning(unknown))
	}
}

// WarnUnusedNames warns about settings of deployments that have no effect, because they are for a cluster or
// environment that the planner never looks up.
func WarnUnusedNames(rq web.Request, deployments ...model.Deployment) {
	unused := func() (texts []string) {
		for i := range deployments {
			texts = append(texts, manifest.UnusedNameWarnings(&deployments[i], func(name string) bool { return IsCluster(rq.Node, name) })...)
		}
		slices.Sort(texts)
		return slices.Compact(texts)
	}
	if len(unused()) == 0 {
		return
	}
	// A name that looks unknown may belong to a cluster that was added a moment ago through another node, so catch up
	// and check again. On an error, the warning is left out.
	info, err := rq.ViewWithoutHeaders(storage.ReadOptions{}, func(storage.Reader) error { return nil })
	if err == nil && rq.WaitForClusterView(info.Index) == nil {
		texts := unused()
		rq.WarnIneffective(texts[:min(len(texts), web.MaxWarnings)])
	}
}

// IsCluster reports whether a cluster has this name, or is about to be registered under it.
func IsCluster(node *web.Node, name string) bool {
	_, known := node.Clusters.Cluster(name)
	return known || node.IsClusterConfigured != nil && node.IsClusterConfigured(name)
}

// TargetNames returns the names of all clusters and their environments.
func TargetNames(node *web.Node) *manifest.Targets {
	var names manifest.Targets
	for c := range node.Clusters.Specs() {
		names.Add(c.Name, c.Environments)
	}
	return &names
}

// UnknownTargets returns, without duplicates, the targets that are not a cluster, not a cluster's
// environment, and not about to be registered.
func UnknownTargets(node *web.Node, targets []string) []string {
	var unknown []string
	for _, name := range targets {
		isInEnvironment := func(c *model.Cluster) bool { return slices.Contains(c.Environments, name) }
		if !IsCluster(node, name) && !slices.Contains(unknown, name) && !anyCluster(node, isInEnvironment) {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

func anyCluster(node *web.Node, matches func(*model.Cluster) bool) bool {
	for c := range node.Clusters.Specs() {
		if matches(c) {
			return true
		}
	}
	return false
}
