package plan

import (
	"crypto/sha256"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// ReplicatingShardType is the shard type with which data grids copy their objects to each other across clusters. It is
// the default for deployments. Data grids of other types never copy, or at least not to a data grid that replaces
// another.
const ReplicatingShardType = "mst"

// ownShardsOnly is the shard type with which a data grid does not replicate its objects.
const ownShardsOnly = "none"

// ReplicatesObjects reports whether the data grids of a unit's deployment copy objects to each other.
func ReplicatesObjects(unit *model.DeploymentUnit) bool {
	return unit.ODGM != nil && unit.ODGM.ShardType != nil && *unit.ODGM.ShardType == ReplicatingShardType
}

// carries reports whether a unit that is no longer wanted in its cluster can be removed without losing objects. This
// requires that other units of the plan receive its objects by replication, and that we can query the data grids of the
// old unit and of a receiving unit. It does not work within one cluster: gateways would keep calling the deleted data
// grid.
func (p *Plan) carries(record *model.UnitStatus, capabilities func(string) Capabilities) bool {
	if !record.Copies || !capabilities(record.Cluster).HasKubernetesAccess() {
		return false
	}
	heirs := false
	for i := range p.Units {
		unit := &p.Units[i]
		if unit.TargetCluster == record.Cluster {
			return false
		}
		heirs = heirs || ReplicatesObjects(unit) && capabilities(unit.TargetCluster).HasKubernetesAccess()
	}
	return heirs
}

// MinObjectCopies returns how many data grids hold a copy of the plan's least replicated objects, but at least 1. It
// counts only the data grids in the clusters for which holds returns true.
func (p *Plan) MinObjectCopies(holds func(cluster string) bool) uint32 {
	if len(p.Units) == 0 || p.Units[0].ODGM == nil {
		return 1
	}
	grid := p.Units[0].ODGM
	if grid.ShardType == nil || *grid.ShardType == "none" || len(grid.CollectionAssignments) == 0 {
		return 1 // they never copy
	}
	holding := map[uint64]bool{}
	for cluster, nodes := range grid.EnvNodeIDs {
		for _, node := range nodes {
			holding[node] = holds(cluster)
		}
	}
	least := len(p.Units)
	for _, rows := range grid.CollectionAssignments {
		for i := range rows {
			copies := 0
			for _, node := range rows[i].Replica {
				copies += b2i(holding[node])
			}
			least = min(least, copies)
		}
	}
	return uint32(max(1, least))
}

// shardBits is the number of bits for a shard's number within its unit, see maxShards.
const shardBits = 17

// AsDeployed returns a unit of the plan in the form that is sent to its CRM. The platform needs two
// adjustments, which can't be made in the planned unit, because the ids of existing units are derived
// from the planned form:
//
//   - Data grids that replicate to each other need distinct shard ids. A data grid skips data from a
//     shard that has the id of its own shard, so a unit that replaces another would receive nothing.
//   - The number of replicas must match the shard assignments, or the platform drops the assignments.
func (p *Plan) AsDeployed(unit model.DeploymentUnit) model.DeploymentUnit {
	if unit.ODGM == nil || len(unit.ODGM.CollectionAssignments) == 0 {
		return unit
	}
	grid := *unit.ODGM
	for _, rows := range grid.CollectionAssignments {
		grid.ReplicaCount = new(uint32(len(rows[0].Replica)))
		break // the number is the same for all collections
	}
	if ReplicatesObjects(&unit) {
		grid.CollectionAssignments = ownShards(grid.CollectionAssignments, p.owners())
	}
	unit.ODGM = &grid
	return unit
}

// owners maps each data grid node to the high bits of its shard ids, which are a hash of its unit's id.
func (p *Plan) owners() map[uint64]uint64 {
	owners := map[uint64]uint64{}
	for _, unit := range slices.Concat(p.VacantUnits, p.Units) {
		if unit.ODGM == nil {
			continue
		}
		sum := sha256.Sum256([]byte(unit.ID))
		for _, node := range unit.ODGM.EnvNodeIDs[unit.TargetCluster] {
			owners[node] = uint64(binary.BigEndian.Uint32(sum[:])) << shardBits
		}
	}
	return owners
}

func ownShards(assignments map[string][]model.ShardAssignment, owners map[uint64]uint64) map[string][]model.ShardAssignment {
	own := maps.Clone(assignments)
	for collection, rows := range own {
		rows = slices.Clone(rows)
		for i := range rows {
			row := &rows[i]
			row.Shards = slices.Clone(row.Shards)
			for j := range row.Shards {
				row.Shards[j] |= owners[row.Replica[j]]
			}
			row.Primary = row.Shards[0]
		}
		own[collection] = rows
	}
	return own
}

// ownRows returns the partitions that a unit's data grid holds, by collection. A data grid that replicates its objects
// does not need to know the partitions of the other data grids.
func ownRows(unit *model.DeploymentUnit) map[string][]int {
	held := map[string][]int{}
	nodes := unit.ODGM.EnvNodeIDs[unit.TargetCluster]
	for collection, rows := range unit.ODGM.CollectionAssignments {
		held[collection] = []int{}
		for i := range rows {
			if slices.ContainsFunc(rows[i].Replica, func(node uint64) bool { return slices.Contains(nodes, node) }) {
				held[collection] = append(held[collection], i)
			}
		}
	}
	return held
}
