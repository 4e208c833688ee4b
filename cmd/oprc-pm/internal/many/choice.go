// Package many lets a command act on many clusters. A Choice holds the flags that name them, and a Group runs the
// work, and reports the clusters that were offline or have failed. It may use cli.
package many

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"k8s.io/apimachinery/pkg/labels"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// Help is the paragraph that ends the help of each command with a Choice.
const Help = `Name many clusters with --cluster A,B,C, with -l SELECTOR, or with --all-clusters. The command
names those that are offline or have failed. It exits with 0 only if all have succeeded, and
with 5 if the only others were offline.`

// Choice is the user's choice of clusters.
type Choice struct {
	// Cluster is the value of --cluster: a name, or names with commas between them.
	Cluster   string
	selectors []string
	all       bool
	// cmd gets the warnings.
	cmd *cobra.Command
}

// Flags declares --selector and --all-clusters. It also makes a list of --cluster, which must be declared already.
func (c *Choice) Flags(cmd *cobra.Command) {
	if named := cmd.Flags().Lookup("cluster"); named != nil {
		named.Value = (*nameList)(&c.Cluster)
	}
	c.cmd = cmd
	cmd.Flags().StringArrayVarP(&c.selectors, "selector", "l", nil, "the clusters whose labels fit a `SELECTOR`, such as region=north,tier!=test; if it is repeated, all must fit")
	cmd.Flags().BoolVar(&c.all, "all-clusters", false, "all clusters")
}

// IsMany reports whether the user has used one of the ways to name many clusters, even if only one fits.
func (c *Choice) IsMany() bool {
	return c.all || len(c.selectors) > 0 || strings.Contains(c.Cluster, ",")
}

func (c *Choice) names() (names []string) {
	for name := range strings.SplitSeq(c.Cluster, ",") {
		names = append(names, strings.TrimPrefix(strings.TrimSpace(name), "cluster/"))
	}
	return names
}

// filter returns the test for a chosen cluster.
func (c *Choice) filter() (func(model.ClusterInfo) bool, error) {
	ways := slices.DeleteFunc([]bool{c.all, len(c.selectors) > 0, c.Cluster != ""}, func(isUsed bool) bool { return !isUsed })
	names := c.names()
	switch {
	case len(ways) != 1:
		return nil, cli.Usagef("name the clusters in exactly one way: by their names, with -l SELECTOR, or with --all-clusters")
	case c.Cluster != "" && slices.Contains(names, ""):
		return nil, cli.Usagef("--cluster has an empty name (is a variable not set?)")
	case c.Cluster != "":
		return func(cluster model.ClusterInfo) bool { return slices.Contains(names, cluster.Name) }, nil
	}
	selector, err := labels.Parse(strings.Join(c.selectors, ","))
	if err != nil {
		return nil, cli.Usagef("--selector: %v", err)
	}
	requirements, _ := selector.Requirements()
	for _, r := range requirements {
		if r.Values().Has("") { // tier!= would fit all clusters
			return nil, cli.Usagef("--selector has no value for %s (is a variable not set?)", r.Key())
		}
	}
	return func(cluster model.ClusterInfo) bool { return selector.Matches(labels.Set(cluster.Labels)) }, nil
}

// Clusters returns the chosen clusters. An unknown name is an error, and so is an empty result.
func (c *Choice) Clusters(ctx context.Context, server *client.Client) ([]model.ClusterInfo, error) {
	isChosen, err := c.filter()
	if err != nil {
		return nil, err
	}
	clusters, err := server.ListClusters(ctx)
	if err != nil {
		return nil, fmt.Errorf("list the clusters: %w", err)
	}
	if len(c.selectors) > 0 {
		cli.WarnOfUnknownKeys(c.cmd.ErrOrStderr(), c.selectors, clusters)
	}
	clusters = slices.DeleteFunc(clusters, func(cluster model.ClusterInfo) bool { return !isChosen(cluster) })
	for _, name := range c.names() {
		if name != "" && !slices.ContainsFunc(clusters, func(cluster model.ClusterInfo) bool { return cluster.Name == name }) {
			return nil, model.Errorf(model.CodeNotFound, "cluster %q does not exist", name).Because(model.ReasonNoSuchCluster)
		}
	}
	if len(clusters) == 0 {
		return nil, model.Errorf(model.CodeNotFound, "no cluster fits; oprc-pm get clusters -o wide shows their labels")
	}
	return clusters, nil
}

// Of returns the chosen clusters in which one of the deployments has a unit. In a cluster that was named, each must
// have one. From now on, a closed pipe does not stop the command.
func (c *Choice) Of(ctx context.Context, env *cli.Env, server *client.Client, keys ...string) (*Group, error) {
	env.OutliveOutput()
	clusters, err := c.Clusters(ctx, server)
	if err != nil {
		return nil, err
	}
	g := &Group{env: env, chosen: clusters, keys: keys, keysIn: map[string][]string{}}
	for _, key := range keys {
		names, err := c.withUnitOf(ctx, server, key, clusters)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			g.keysIn[name] = append(g.keysIn[name], key)
		}
	}
	for _, cluster := range clusters {
		switch {
		case len(g.keysIn[cluster.Name]) == 0:
		case cluster.Health.Status == model.ClusterUnhealthy, cluster.Health.IsSilent():
			g.Offline = append(g.Offline, cluster.Name)
		default:
			g.Clusters = append(g.Clusters, cluster.Name)
		}
	}
	return g, nil
}

// Sites is like Of, for the chosen clusters that have an agent. One that was named must have one.
func (c *Choice) Sites(ctx context.Context, env *cli.Env, server *client.Client) (*Group, error) {
	env.OutliveOutput()
	clusters, err := c.Clusters(ctx, server)
	g := &Group{env: env, chosen: clusters}
	for _, cluster := range clusters {
		switch agent := cluster.Health.Agent; {
		case agent == nil && c.Cluster != "":
			return nil, model.Errorf(model.CodeNotFound, "cluster %s has no agent", cluster.Name)
		case agent == nil:
		case agent.Connected && cluster.Health.Reason == model.ReasonAgentOutdated:
			g.Clusters = append(g.Clusters, cluster.Name)
		case !agent.Connected, cluster.Health.IsSilent(), cluster.Health.Status == model.ClusterUnhealthy, cluster.Health.Status == model.ClusterUnknown:
			g.Offline = append(g.Offline, cluster.Name)
		default:
			g.Clusters = append(g.Clusters, cluster.Name)
		}
	}
	return g, err
}

// withUnitOf returns the names of the clusters in which a deployment has a unit. An empty result is an error.
func (c *Choice) withUnitOf(ctx context.Context, server *client.Client, key string, clusters []model.ClusterInfo) (names []string, _ error) {
	units, err := server.ListUnits(ctx, key)
	if err != nil {
		return nil, fmt.Errorf("list the units of deployment/%s: %w", key, err)
	}
	hasUnit := map[string]bool{}
	for _, u := range units {
		hasUnit[u.Cluster] = hasUnit[u.Cluster] || u.Phase != model.UnitDeleting
	}
	for _, cluster := range clusters {
		if hasUnit[cluster.Name] {
			names = append(names, cluster.Name)
		} else if c.Cluster != "" {
			return nil, model.Errorf(model.CodeNotFound, "deployment/%s has no unit in cluster %s", key, cluster.Name)
		}
	}
	if len(names) == 0 {
		return nil, model.Errorf(model.CodeNotFound, "deployment/%s has no unit in any of these clusters", key)
	}
	return names, nil
}
