package manifest

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// Effects collects the side effects of creating or changing clusters, such as deployments that are added to a cluster
// or leave it. It groups them by deployment, so that Lines returns one line for each deployment even if a thousand
// clusters change. The zero value is ready to use.
type Effects struct {
	// comes and leaves map each deployment to the clusters that it is added to, and to those that it leaves.
	comes, leaves map[string][]string
	keepsObjects  map[string]bool
	thawed        []string
}

// Add adds the effects of a write to one cluster.
func (e *Effects) Add(cluster string, effects model.ClusterEffects) {
	if e.comes == nil {
		e.comes, e.leaves, e.keepsObjects = map[string][]string{}, map[string][]string{}, map[string]bool{}
	}
	for _, key := range effects.Comes {
		e.comes[key] = append(e.comes[key], cluster)
	}
	for _, d := range effects.Leaves {
		e.leaves[d.Deployment], e.keepsObjects[d.Deployment] = append(e.leaves[d.Deployment], cluster), d.KeepsObjects
	}
	if effects.EndsFreeze {
		e.thawed = append(e.thawed, cluster)
	}
}

// AnyDeploymentLeaves reports whether any deployment leaves a cluster.
func (e *Effects) AnyDeploymentLeaves() bool { return len(e.leaves) > 0 }

// Lines returns the effects as sentences, which name every cluster. isStored is false for a dry run.
func (e *Effects) Lines(isStored bool) (lines []string) {
	come, leave, end := "would come to", "would leave", "would end"
	if isStored {
		come, leave, end = "comes to", "leaves", "has ended"
	}
	for _, key := range slices.Sorted(maps.Keys(e.comes)) {
		lines = append(lines, fmt.Sprintf("deployment/%s %s %s", key, come, strings.Join(e.comes[key], ", ")))
	}
	for _, key := range slices.Sorted(maps.Keys(e.leaves)) {
		fate := "if that would lose objects, it waits for your permission"
		if e.keepsObjects[key] {
			fate = "it stops there, and its objects stay on their claims"
		}
		lines = append(lines, fmt.Sprintf("deployment/%s %s %s; %s", key, leave, strings.Join(e.leaves[key], ", "), fate))
	}
	if len(e.thawed) == 0 {
		return lines
	}
	line := fmt.Sprintf("the freeze of %s %s", strings.Join(e.thawed, ", "), end)
	if isStored {
		line += "; to freeze again, run oprc-pm clusters window never --cluster " + strings.Join(e.thawed, ",")
	}
	return append(lines, line)
}

// EffectLines is Effects.Lines for one cluster.
func EffectLines(cluster string, effects model.ClusterEffects, isStored bool) []string {
	var one Effects
	one.Add(cluster, effects)
	return one.Lines(isStored)
}
