package cli

import (
	"context"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// ClusterWrites prints the results of writes to clusters, and at the end what they have caused.
type ClusterWrites struct {
	env     *Env
	effects manifest.Effects
}

// NewClusterWrites returns a ClusterWrites. Defer its End, because the writes before a failure have their effects too.
func (p *Env) NewClusterWrites() *ClusterWrites { return &ClusterWrites{env: p} }

// Print prints the result of one write.
func (w *ClusterWrites) Print(cluster string, result client.WriteResult) {
	w.effects.Add(cluster, result.Effects)
	w.env.PrintWritten("cluster", cluster, result)
}

// End prints what the writes since the last End have caused.
func (w *ClusterWrites) End() {
	w.env.Tell(w.effects.Lines(true))
	w.effects = manifest.Effects{}
}

// PreviewClusters prints what it would cause to store clusters. It reports whether a deployment would leave one.
func (p *Env) PreviewClusters(ctx context.Context, c *client.Client, clusters []model.Cluster) (someLeave bool, _ error) {
	var effects manifest.Effects
	err := c.PreviewClusters(ctx, clusters, effects.Add)
	p.Tell(effects.Lines(false))
	return effects.AnyDeploymentLeaves(), err
}

// Tell prints lines to standard error.
func (p *Env) Tell(lines []string) {
	for _, line := range lines {
		p.Errorf("%s\n", Message(line))
	}
}

// RefuseEmptyLabels refuses a --label without a value, which would take a cluster out of the selectors for that key.
func RefuseEmptyLabels(given map[string]string) error {
	for _, key := range slices.Sorted(maps.Keys(given)) {
		if strings.TrimSpace(given[key]) == "" {
			return Usagef("--label %s has no value: give it one, or leave it out (is a variable not set?)", key)
		}
	}
	return nil
}

// WarnOfUnknownKeys warns of each key in the selectors that no cluster has: teir!=test fits all clusters.
func WarnOfUnknownKeys(w io.Writer, selectors []string, clusters []model.ClusterInfo) {
	keys := map[string]bool{}
	for _, cluster := range clusters {
		for key := range cluster.Labels {
			keys[key] = true
		}
	}
	known := slices.Sorted(maps.Keys(keys))
	for _, selector := range selectors {
		requirements, _ := labels.ParseToRequirements(selector) // the caller refuses a malformed one
		for _, r := range requirements {
			if !keys[r.Key()] {
				keys[r.Key()] = true // one warning is enough
				_, _ = fmt.Fprintf(w, "warning: --selector: no cluster has the label %s\n", Message(r.Key()+model.Suggestion(r.Key(), known)))
			}
		}
	}
}
