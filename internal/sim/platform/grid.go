package platform

import (
	"encoding/json"
	"hash/fnv"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Shard types. Shards of any other type, or without a type, never replicate.
const (
	typeMST  = "mst"
	typeRaft = "raft"
)

// gridCollection is the part of a collection that one data grid holds in memory.
type gridCollection struct {
	collection
	cluster *Cluster
	pod     *pod
	// shards holds the ids of this data grid's shards, by partition.
	shards map[uint32][]uint64
	// copies means that the data grid may replicate objects to and from its peers. joined means that it has received
	// objects from a peer, or that it started as the first of its replication group.
	copies, joined bool
	objects        map[address]object
	// ids holds the sorted ids of the objects, by partition.
	ids map[uint32]sortedIDs
	// unsent holds, for each peer, the objects that changed on either side since this data grid last replicated to that
	// peer. A peer that is missing from the map needs all objects.
	unsent map[*gridCollection]map[address]bool
	// began is when the data grid started. From then on it replicates at a fixed interval. copying means that the next
	// replication is scheduled.
	began   time.Time
	copying bool
	// folders holds the folder of each partition on the volume. It is nil if the data grid has no volume.
	folders map[uint32]*folder
	// modules holds the WebAssembly modules that the shards have compiled. dead holds the routes (from a method's name
	// to its function) whose module failed to load.
	modules map[loadedModule]bool
	dead    []deadRoute
}

// member identifies a data grid, by its node id, as a member of a collection's replication group.
type member struct {
	collection string
	node       uint64
}

// startGrid starts a data grid from a pod's environment variables.
func (c *Cluster) startGrid(p *pod) {
	p.old = c.volumes() == OldPlatformRelease || c.volumes() == OldDataGrid
	var collections []collection
	if err := json.Unmarshal([]byte(p.set.spec.env("ODGM_COLLECTION")), &collections); err != nil {
		return // it has none
	}
	platform := c.platform
	node, err := strconv.ParseUint(p.set.spec.env("ODGM_NODE_ID"), 10, 64)
	if err != nil {
		node = 1<<40 + p.number // it invents a node id
	}
	var members []uint64
	for text := range strings.SplitSeq(p.set.spec.env("ODGM_MEMBERS"), ",") {
		if id, err := strconv.ParseUint(text, 10, 64); err == nil {
			members = append(members, id)
		}
	}
	if len(members) == 0 {
		members = []uint64{node}
	}
	shard := uint64(1)
	for _, one := range collections {
		s := &gridCollection{collection: one, cluster: c, pod: p, shards: map[uint32][]uint64{}, objects: map[address]object{},
			ids: map[uint32]sortedIDs{}, unsent: map[*gridCollection]map[address]bool{}, began: platform.time}
		assignments := one.Assignments
		if len(assignments) == 0 {
			assignments = ownAssignments(one, members, &shard)
		}
		for partition, a := range assignments {
			for i, id := range a.Shards {
				if a.Replica[i%len(a.Replica)] == node {
					s.shards[uint32(partition)] = append(s.shards[uint32(partition)], id)
				}
			}
		}
		c.openDisk(s)
		known := member{one.Name, node}
		s.copies = one.ShardType == typeMST || one.ShardType == typeRaft && !platform.members[known]
		if one.ShardType == typeRaft {
			platform.members[known] = true // a returning node can never rejoin
		}
		if p.set.spec.isIsolated() {
			s.copies, p.grid = false, append(p.grid, s)
			continue
		}
		s.joined = !slices.ContainsFunc(platform.grids[one.Name], func(other *gridCollection) bool { return other.joined && s.meets(other) })
		platform.grids[one.Name] = append(platform.grids[one.Name], s)
		for _, each := range platform.grids[one.Name] {
			if each == s || each.meets(s) {
				platform.copyLater(each)
			}
		}
		p.grid = append(p.grid, s)
	}
	c.loadModules(p)
}

// ownAssignments returns the assignments of shards to nodes that a data grid creates itself if it is given none. A node
// may get several shards of a partition, and then lists each object once per shard.
func ownAssignments(c collection, members []uint64, next *uint64) []model.ShardAssignment {
	list := make([]model.ShardAssignment, c.PartitionCount)
	for i := range list {
		for j := range int(c.ReplicaCount) {
			list[i].Replica = append(list[i].Replica, members[(i+j)%len(members)])
			list[i].Shards = append(list[i].Shards, *next)
			*next++
		}
	}
	return list
}

func (s *gridCollection) copiesLike(other *gridCollection) bool {
	return s.copies && other.copies && s.ShardType == other.ShardType
}

// pairs reports whether two data grids replicate the objects of a partition to each other. Their shard ids must differ,
// because a real shard mistakes messages that carry its own id for messages that it sent itself.
func (s *gridCollection) pairs(other *gridCollection, partition uint32) bool {
	if !s.copiesLike(other) {
		return false
	}
	for _, id := range s.shards[partition] {
		if slices.ContainsFunc(other.shards[partition], func(theirs uint64) bool { return theirs != id }) {
			return true
		}
	}
	return false
}

// meets reports whether two data grids exchange the objects of any partition.
func (s *gridCollection) meets(other *gridCollection) bool {
	if !s.copiesLike(other) {
		return false // at once, because a class may run at a thousand sites
	}
	for partition := range s.shards {
		if s.pairs(other, partition) {
			return true
		}
	}
	return false
}

// reaches reports whether the messages of a data grid get to another one.
func (s *gridCollection) reaches(other *gridCollection) bool {
	return s.cluster == other.cluster || !s.cluster.unlinked() && !other.cluster.unlinked()
}

// partition picks a partition for an id whose caller names none.
func (s *gridCollection) partition(id string) uint32 {
	hash := fnv.New32a()
	hash.Write([]byte(id))
	return hash.Sum32() % max(1, s.PartitionCount)
}

// copyLater schedules the next replication from a data grid to its peers, if it has any.
func (p *Platform) copyLater(s *gridCollection) {
	if s.copying || !slices.ContainsFunc(p.grids[s.Name], func(other *gridCollection) bool { return other != s && s.meets(other) }) {
		return
	}
	every := max(p.real(p.cfg.Delays.Replication), time.Microsecond)
	next := s.began.Add(p.time.Sub(s.began).Truncate(every) + every)
	if earliest := p.now.Add(-maxRepeats * every); next.Before(earliest) {
		next = earliest
	}
	s.copying = true
	p.at(next, func() { p.copyOut(s) })
}

// copyOut replicates the objects of a data grid to its peers in the same collection, and schedules the next
// replication.
func (p *Platform) copyOut(s *gridCollection) {
	s.copying = false
	if s.pod.ended || !slices.Contains(p.grids[s.Name], s) {
		return
	}
	for _, other := range p.grids[s.Name] {
		if other == s || !s.meets(other) || !s.reaches(other) {
			continue
		}
		changed := maps.Keys(s.objects)
		if unsent, known := s.unsent[other]; known {
			changed = maps.Keys(unsent)
		}
		for at := range changed {
			if _, held := s.objects[at]; held {
				p.settle(s, other, at)
			}
		}
		other.joined = other.joined || s.joined
		s.unsent[other] = map[address]bool{}
	}
	p.copyLater(s)
}

// settle replicates one object between two data grids, so that both have the same state of it. An object that only one
// of them has is copied. If their states differ, the older state wins one time in three, and always if it was read from
// a disk. That imitates how the real platform loses writes.
func (p *Platform) settle(a, b *gridCollection, at address) {
	if !a.pairs(b, at.partition) {
		return
	}
	x, inA := a.objects[at]
	y, inB := b.objects[at]
	if x.last == y.last && !x.fromDisk && !y.fromDisk {
		return
	}
	newer, older := x, y
	if y.last > x.last {
		newer, older = y, x
	}
	state := newer
	if inA && inB && x.last != y.last && (older.fromDisk || p.rng.IntN(3) == 0) {
		state = older
		lost := p.lost[a.Name]
		lost.Reverted++
		p.lost[a.Name] = lost
	}
	state.fromDisk = false
	p.store(a, at, state)
	p.store(b, at, state)
}
