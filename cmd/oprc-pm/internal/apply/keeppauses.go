package apply

import (
	"context"
	"fmt"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// switches tracks a set while it is applied, so that a pause, cordon or drain is kept even if a
// user sets it after the document was read. Applying the rest of the set may take a long time.
type switches struct {
	// clusters and deployments hold the documents as they are in the files, by KIND/NAME.
	clusters    map[string]model.Cluster
	deployments map[string]model.Deployment
	// versions holds the resource versions that were read, by KIND/NAME.
	versions map[string]uint64
	// told are the lines that were printed.
	told map[string]bool
}

func newSwitches(set manifest.Set) *switches {
	s := &switches{
		clusters: map[string]model.Cluster{}, deployments: map[string]model.Deployment{},
		versions: map[string]uint64{}, told: map[string]bool{},
	}
	for _, cluster := range set.Clusters {
		s.clusters["cluster/"+cluster.Name] = cluster
	}
	for _, d := range set.Deployments {
		s.deployments["deployment/"+d.Key] = d
	}
	return s
}

// noting records the version of each document that it reads.
type noting struct {
	manifest.Stored
	versions map[string]uint64
}

// GetCluster implements manifest.Stored.
func (n noting) GetCluster(ctx context.Context, name string) (model.Cluster, error) {
	cluster, err := n.Stored.GetCluster(ctx, name)
	n.versions["cluster/"+name] = cluster.ResourceVersion
	return cluster, err
}

// GetDeployment implements manifest.Stored.
func (n noting) GetDeployment(ctx context.Context, key string) (model.Deployment, error) {
	d, err := n.Stored.GetDeployment(ctx, key)
	n.versions["deployment/"+key] = d.ResourceVersion
	return d, err
}

// KeepSwitches copies pauses, cordons and drains from the server into a set, and reports them. It
// also refuses deployments that belong to other packages, notes those whose rollback would end, and warns of
// those whose changes would no longer be collected.
func KeepSwitches(ctx context.Context, env *cli.Env, c manifest.Stored, set *Manifests) error {
	if set.switches != nil {
		c = noting{c, set.switches.versions}
	}
	var lines []string
	kept, err := set.KeepSwitches(ctx, c, func(present, wanted model.Deployment) error {
		if present.Backup.Collects() && !wanted.Backup.Collects() {
			lines = append(lines, endOfCollecting(present.Key, "these files lack backup.changes"))
		}
		if present.PinnedTo() != 0 && wanted.PinnedTo() == 0 {
			set.unpinned = append(set.unpinned, wanted)
		}
		return checkOwner(ctx, c, present, wanted, *set)
	})
	for _, k := range kept {
		lines = append(lines, fmt.Sprintf("%s/%s %s\n", k.Kind, k.Name, k))
	}
	for _, line := range lines {
		if set.switches != nil {
			if set.switches.told[line] {
				continue
			}
			set.switches.told[line] = true
		}
		_, _ = fmt.Fprint(env.Err, line)
	}
	return err
}

// endOfCollecting is the line for a deployment whose sales stop reaching the destination.
func endOfCollecting(key, cause string) string {
	return fmt.Sprintf("warning: deployment/%s: %s, so its changes are no longer collected; later writes stay at the sites\n", key, cause)
}

// putCluster stores a cluster of a set.
func (p commands) putCluster(ctx context.Context, c *client.Client, cluster model.Cluster, set Manifests) (client.WriteResult, error) {
	return p.putSwitched(ctx, c, manifest.Set{Clusters: []model.Cluster{cluster}}, set, "cluster/"+cluster.Name, func(now manifest.Set, version uint64) (client.WriteResult, error) {
		return c.PutCluster(ctx, now.Clusters[0], client.WriteOptions{IfMatch: version})
	})
}

// putSwitched calls put to store one document of a set, on condition that it is unchanged since it
// was read. If it has changed, putSwitched retries with its current switches.
func (p commands) putSwitched(ctx context.Context, c *client.Client, one manifest.Set, set Manifests, id string,
	put func(now manifest.Set, version uint64) (client.WriteResult, error),
) (client.WriteResult, error) {
	if set.switches == nil {
		return put(one, 0)
	}
	const attempts = 10 // status updates also change a deployment's version
	for attempt := 1; ; attempt++ {
		result, err := put(one, set.switches.versions[id])
		if model.CodeOf(err) != model.CodeFailedPrecondition || attempt == attempts {
			return result, err
		}
		now := set
		now.described = set.describes
		now.Set = manifest.Set{}
		if cluster, said := set.switches.clusters[id]; said {
			now.Clusters = []model.Cluster{cluster}
		}
		if d, said := set.switches.deployments[id]; said {
			now.Deployments = []model.Deployment{d}
		}
		if err := KeepSwitches(ctx, p.Env, c, &now); err != nil {
			return client.WriteResult{}, err
		}
		one = now.Set
	}
}
