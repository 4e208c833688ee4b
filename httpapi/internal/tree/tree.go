// Package tree arranges what runs for a package or a deployment as a tree, for the console and for
// oprc-pm tree. It is pure: it works from recorded state, and calls no cluster.
package tree

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// The states that this package assigns.
const (
	running     = model.ResourceState(model.StateRunning)
	moving      = model.ResourceState(model.StateMoving)
	degraded    = model.ResourceState(model.StateDegraded)
	down        = model.ResourceState(model.StateDown)
	unconfirmed = model.ResourceState(model.StateUnconfirmed)

	healthy   model.ResourceState = "healthy"
	unhealthy model.ResourceState = "unhealthy"
	unknown   model.ResourceState = "unknown"
)

// worstFirst lists the states from worst to best. The states listed before the state "moving" need attention.
var worstFirst = []model.ResourceState{down, unhealthy, degraded, unconfirmed, unknown, moving, running, healthy, ""}

func rank(state model.ResourceState) int { return slices.Index(worstFirst, state) }

func needsAttention(state model.ResourceState) bool { return rank(state) < rank(moving) }

// A package's tree is bounded, so that its size does not grow with the platform.
const (
	// maxDeployments is the maximum number of deployments in a package's tree.
	maxDeployments = 100
	// maxClusters is the maximum number of clusters shown below each deployment in a package's tree.
	maxClusters = 10
)

// SelectDeployments returns the keys of the deployments to show in their package's tree: at most maxDeployments, those
// in the worst state first.
func SelectDeployments(all []model.DeploymentSummary) []string {
	sorted := slices.SortedFunc(slices.Values(all), func(a, b model.DeploymentSummary) int {
		return cmp.Or(rank(model.ResourceState(a.State))-rank(model.ResourceState(b.State)), strings.Compare(a.Key, b.Key))
	})
	keys := make([]string, min(len(sorted), maxDeployments))
	for i := range keys {
		keys[i] = sorted[i].Key
	}
	return keys
}

// OfPackage returns the tree of a package. all holds the summaries of all its deployments, and chosen holds the
// deployments that SelectDeployments selected.
func OfPackage(pkg model.Package, all []model.DeploymentSummary, chosen []Deployment, clusters ClusterLookup) model.ResourceNode {
	// Group the deployments by class, including classes that the package no longer has: a forced update of the package
	// can remove a class that is still deployed.
	byClass := map[string][]model.DeploymentSummary{}
	for _, class := range pkg.Classes {
		byClass[class.Key] = nil
	}
	for _, d := range all {
		byClass[d.ClassKey] = append(byClass[d.ClassKey], d)
	}
	shown := map[string][]model.ResourceNode{}
	for _, d := range chosen {
		node := OfDeployment(d, clusters)
		node.Omitted = max(0, len(node.Children)-maxClusters)
		node.Children = node.Children[:len(node.Children)-node.Omitted]
		shown[d.Document.ClassKey] = append(shown[d.Document.ClassKey], node)
	}
	root := group(model.ResourcePackage, pkg.Name, all)
	for key, deployments := range byClass {
		class := group(model.ResourceClass, key, deployments)
		class.Children, class.Omitted = shown[key], len(deployments)-len(shown[key])
		root.Children = append(root.Children, sorted(marked(class)))
	}
	return sorted(marked(root))
}

// group returns the tree node of a package or a class. The node is down only if all the given deployments are down.
func group(kind model.ResourceKind, name string, deployments []model.DeploymentSummary) model.ResourceNode {
	node := model.ResourceNode{Kind: kind, Name: name, Detail: "not deployed"}
	counts := map[model.ResourceState]int{}
	for _, d := range deployments {
		counts[model.ResourceState(d.State)]++
	}
	var parts []string
	for _, state := range worstFirst {
		if counts[state] > 0 {
			node.State = cmp.Or(node.State, state)
			parts = append(parts, fmt.Sprintf("%d %s", counts[state], state))
		}
	}
	if node.State == down && counts[down] < len(deployments) {
		node.State = degraded
	}
	switch {
	case len(parts) == 1:
		node.Detail = model.Counted(len(deployments), "deployment")
	case len(parts) > 1:
		node.Detail = model.Counted(len(deployments), "deployment") + ": " + strings.Join(parts, ", ")
	}
	return node
}

// marked returns the node with Broken set if its own state needs attention, or if one of its children is broken.
func marked(node model.ResourceNode) model.ResourceNode {
	node.Broken = needsAttention(node.State) || slices.ContainsFunc(node.Children, func(child model.ResourceNode) bool { return child.Broken })
	return node
}

// sorted puts the children in order: by the worst state in each branch, then by name.
func sorted(node model.ResourceNode) model.ResourceNode {
	ranks := make(map[string]int, len(node.Children))
	for _, child := range node.Children {
		ranks[child.Name] = worstIn(child)
	}
	slices.SortFunc(node.Children, func(a, b model.ResourceNode) int {
		return cmp.Or(ranks[a.Name]-ranks[b.Name], strings.Compare(a.Name, b.Name))
	})
	return node
}

func worstIn(node model.ResourceNode) int {
	worst := rank(node.State)
	for _, child := range node.Children {
		worst = min(worst, worstIn(child))
	}
	return worst
}
