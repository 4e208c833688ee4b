package plan

import (
	"errors"
	"slices"
)

// errNeedsAll ends a plan that was given only some clusters, and depends on the others.
var errNeedsAll = errors.New("the plan needs all clusters")

// MakeNarrow returns the same as Make, but gets the clusters from the caller as it needs them; it
// ignores in.Clusters. some returns those of the given clusters that exist, and all returns every
// cluster, both sorted by name. all is called only to choose a cluster, to look for an unknown
// target, or to explain. So the size of the fleet does not matter to a deployment that gets the
// clusters it names, or that keeps its places.
func MakeNarrow(in Input, some func(names []string) []Cluster, all func() []Cluster) (Plan, error) {
	if !in.Explain {
		in.Clusters, in.narrowed = some(in.mentioned()), true
		if p, err := Make(in); !errors.Is(err, errNeedsAll) {
			return p, err
		}
	}
	in.Clusters, in.narrowed = all(), false
	return Make(in)
}

// mentioned returns the names that planning looks up before it chooses anything, sorted. They
// include available_envs, because a cluster's name hides an environment's.
func (in *Input) mentioned() []string {
	d := &in.Deployment
	names := append(slices.Concat(d.TargetEnvs, d.AvailableEnvs), in.DefaultCluster)
	for at := range d.PlacedOn {
		names = append(names, d.PlacedOn[at].Cluster, d.PlacedOn[at].Replaces)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
