package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// Deployment is the recorded state of one deployment.
type Deployment struct {
	Document model.Deployment
	Units    []model.UnitStatus
	// Revisions holds, by revision number, the deployment's newest revision and the revisions that its units run.
	// Revisions that are no longer stored are missing.
	Revisions map[uint64]model.Revision
	// Rollout is the progress of the deployment's rollout (see RolloutOf), or nil if there is none to show.
	Rollout *model.ResourceRollout
}

// ClusterLookup looks up a cluster by name.
type ClusterLookup func(name string) (model.ClusterInfo, bool)

// OfDeployment returns the tree of a deployment, with all its clusters.
func OfDeployment(d Deployment, clusters ClusterLookup) model.ResourceNode {
	summary := d.Document.Summary()
	node := model.ResourceNode{
		Kind: model.ResourceDeployment, Name: summary.Key, State: model.ResourceState(summary.State), Why: summary.Why, Since: summary.Since,
		Detail: revisionText(summary.Revision), Rollout: d.Rollout,
	}
	if summary.Group != "" {
		node.Detail = strings.TrimSuffix("group "+summary.Group+", "+node.Detail, ", ")
	}
	// Collect the clusters from both the placement and the units. The deployment still has units in a cluster that it
	// is leaving, and may have none yet in a cluster that it is entering.
	units, standsFor := map[string][]model.UnitStatus{}, map[string]string{}
	for _, place := range d.Document.PlacedOn {
		units[place.Cluster], standsFor[place.Cluster] = nil, place.For
	}
	waits := map[string]string{}
	if sites := summary.Sites; sites != nil {
		node.Detail += ", " + sites.String()
		node.Why = strings.TrimPrefix(strings.TrimPrefix(node.Why, sites.String()), "; ")
		for _, site := range sites.Worst {
			if units[site.Cluster] = nil; site.State == model.SiteHeld || site.State == model.SiteWaiting {
				waits[site.Cluster] = site.Why
			}
		}
	}
	for _, unit := range d.Units {
		units[unit.Cluster] = append(units[unit.Cluster], unit)
	}
	for name, here := range units {
		info, exists := clusters(name)
		cluster := clusterNode(name, info, exists)
		if target := standsFor[name]; target != "" {
			cluster.Detail = "stands in for " + target
		}
		if why := waits[name]; why != "" {
			cluster.State, cluster.Why, cluster.Since = degraded, why, nil
		}
		for _, unit := range here {
			branch := unitNode(unit, exists && plan.Reachable(info.Health))
			branch.Children = d.partsOf(unit, branch, d.functionsOf(unit, standsFor[name], info.Environments))
			cluster.Children = append(cluster.Children, marked(branch))
		}
		node.Children = append(node.Children, sorted(marked(cluster)))
	}
	if node = sorted(marked(node)); summary.Sites != nil {
		// List the sites in the order of summary.Sites.Worst, because a failing site needs a person's attention, and an
		// offline site usually does not.
		place := func(cluster model.ResourceNode) uint {
			return uint(slices.IndexFunc(summary.Sites.Worst, func(s model.SiteTrouble) bool { return s.Cluster == cluster.Name })) // -1 comes last
		}
		slices.SortStableFunc(node.Children, func(a, b model.ResourceNode) int { return cmp.Compare(place(a), place(b)) })
	}
	return node
}

// clusterNode returns the tree node of a cluster. Its state is the health of the cluster itself: a unit that is down
// does not make its cluster down.
func clusterNode(name string, info model.ClusterInfo, exists bool) model.ResourceNode {
	node := model.ResourceNode{Kind: model.ResourceCluster, Name: name, State: unknown, Why: "it is not registered"}
	if !exists {
		return node
	}
	health := info.Health
	node.State, node.Why, node.Since = model.ResourceState(strings.ToLower(health.Status)), "", health.Since
	if rank(node.State) < 0 || node.State == "" {
		node.State = unknown
	}
	if node.State != healthy {
		node.Why = cmp.Or(health.Message, health.Reason)
	}
	switch {
	case info.Draining:
		node.Detail = "being drained"
	case info.Cordoned:
		node.Detail = "cordoned"
	}
	return node
}

// unitNode returns the tree node of a unit, without the children that partsOf adds.
func unitNode(unit model.UnitStatus, reachable bool) model.ResourceNode {
	verdict := unit.Verdict()
	node := model.ResourceNode{
		Kind: model.ResourceUnit, Name: unit.ID, State: moving, Why: verdict.Text(), Detail: revisionText(unit.Revision),
	}
	if !unit.LastTransitionTime.IsZero() {
		node.Since = &unit.LastTransitionTime
	}
	switch {
	case unit.Phase == model.UnitDown:
		node.State = down
	case unit.Phase == model.UnitRunning && !reachable:
		node.State, node.Why, node.Since = unconfirmed, "it was running when its cluster last answered", nil
	case verdict.Fails(), verdict.Level == model.VerdictWarning:
		node.State, node.Warns = degraded, !verdict.Fails()
		if unit.Phase == model.UnitRunning {
			node.Since = nil // the phase is older than the cause
		}
	case verdict.Level == model.VerdictWell:
		node.State, node.Why = running, ""
	case unit.Phase == model.UnitDeleting:
		node.Why = strings.TrimSuffix("being deleted: "+node.Why, ": ")
	}
	return node
}

func revisionText(revision uint64) string {
	if revision == 0 {
		return ""
	}
	return fmt.Sprintf("revision %d", revision)
}
