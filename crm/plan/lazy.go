package plan

import (
	"errors"
	"slices"
)

// errNeedsAll aborts a plan that was given only some clusters, but turns out to depend on the others.
var errNeedsAll = errors.New("the plan needs all clusters")

// MakeLazy returns the same as Make, but gets the clusters from the caller only as it needs them; it ignores
// in.Clusters. The function some returns those of the named clusters that exist, and the function all returns every
// cluster, both sorted by name. all is called only to choose a cluster, to look for an unknown target, or to explain.
// So the size of the fleet does not matter for a deployment that gets the clusters it names, or that stays where it is.
func MakeLazy(in Input, some func(names []string) []Cluster, all func() []Cluster) (Plan, error) {
	if !in.Explain {
		in.Clusters, in.narrowed = some(in.mentioned()), true
		if p, err := Make(in); !errors.Is(err, errNeedsAll) {
			return p, err
		}
	}
	in.Clusters, in.narrowed = all(), false
	return Make(in)
}

// mentioned returns the sorted names that planning looks up before it chooses any cluster. They include the names in
// available_envs, because each may be a cluster, which takes precedence over an environment of the same name.
func (in *Input) mentioned() []string {
	d := &in.Deployment
	names := append(slices.Concat(d.TargetEnvs, d.AvailableEnvs), in.DefaultCluster)
	for at := range d.PlacedOn {
		names = append(names, d.PlacedOn[at].Cluster, d.PlacedOn[at].Replaces)
	}
	slices.Sort(names)
	return slices.Compact(names)
}
