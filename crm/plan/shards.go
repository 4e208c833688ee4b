package plan

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// maxShards bounds the number of shards that we assign to data grid nodes, over all collections of a unit. Each unit's
// spec lists all the assignments.
const maxShards = 100_000

// assignShards spreads the partitions of all collections over the data grid's nodes, round-robin. A
// partition has at most one replica per node, since a second one would add no protection. Shard ids
// are unique across all collections. It returns nil if there are too many shards to assign.
func assignShards(collections []string, partitions, replicas uint32, nodes []uint64) map[string][]model.ShardAssignment {
	copies := min(uint64(max(1, replicas)), uint64(len(nodes)))
	total := uint64(len(collections)) * uint64(max(1, partitions)) * copies
	if len(nodes) == 0 || total > maxShards {
		return nil
	}
	// All assignments share one backing array for their node and shard ids, because a data grid may have thousands of
	// them.
	numbers := make([]uint64, 0, 2*total)
	cut := func(from int) []uint64 { return numbers[from:len(numbers):len(numbers)] }
	assignments := make(map[string][]model.ShardAssignment, len(collections))
	shard := uint64(1)
	for _, collection := range collections {
		if _, twice := assignments[collection]; twice {
			continue
		}
		list := make([]model.ShardAssignment, max(1, partitions))
		for j := range list {
			list[j].Primary = shard
			start := len(numbers)
			for c := range copies {
				numbers = append(numbers, nodes[(uint64(j)+c)%uint64(len(nodes))])
			}
			list[j].Replica = cut(start)
			start = len(numbers)
			for range copies {
				numbers = append(numbers, shard)
				shard++
			}
			list[j].Shards = cut(start)
		}
		assignments[collection] = list
	}
	return assignments
}

// routes returns the routes that tell the data grid which function serves each binding of a class. It returns nil for a
// class without bindings. A binding whose function is not deployed gets no route.
func routes(class model.Class, functions []model.FunctionDeploymentSpec) map[string]model.FunctionRoute {
	if len(class.FunctionBindings) == 0 {
		return nil
	}
	all := make(map[string]model.FunctionRoute, len(class.FunctionBindings))
	for _, binding := range class.FunctionBindings {
		if slices.ContainsFunc(functions, func(f model.FunctionDeploymentSpec) bool { return f.FunctionKey == binding.FunctionKey }) {
			all[binding.Name] = model.FunctionRoute{FunctionKey: binding.FunctionKey, Stateless: binding.Stateless}
		}
	}
	return all
}

// allNodeIDs returns the ids of all nodes of a data grid, sorted.
func (w *work) allNodeIDs() []uint64 {
	var ids []uint64
	for _, p := range w.places {
		ids = append(ids, p.nodeIDs...)
	}
	slices.Sort(ids)
	return ids
}
