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

// share is what one data grid holds of a collection, in memory.
type share struct {
	collection
	cluster *Cluster
	pod     *pod
	// shards are the ids of its own shards, by partition.
	shards map[uint32][]uint64
	// copies: it may exchange objects with other data grids. joined: it has received objects from
	// them, or was the first.
	copies, joined bool
	objects        map[address]object
	// ids are those of objects, by partition.
	ids map[uint32]sortedIDs
	// unsent holds the objects that changed here or in another data grid since it last copied to that
	// one. It lacks those to which it has to copy everything.
	unsent map[*share]map[address]bool
	// began is when it started; from then on it copies at a fixed interval. copying means that a
	// copy is scheduled.
	began   time.Time
	copying bool
	// folders holds the folders of its partitions on a volume, or nil if it has no volume.
	folders map[uint32]*folder
	// modules are those that its shards have compiled. dead are the routes that stay without theirs.
	modules map[loadedModule]bool
	dead    []deadRoute
}

// member is a node of the data grid that holds a collection.
type member struct {
	collection string
	node       uint64
}

// startGrid starts a data grid from a pod's environment variables.
func (c *Cluster) startGrid(p *pod) {
	p.old = c.volumes() == OldRelease || c.volumes() == OldDataGrid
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
		s := &share{collection: one, cluster: c, pod: p, shards: map[uint32][]uint64{}, objects: map[address]object{},
			ids: map[uint32]sortedIDs{}, unsent: map[*share]map[address]bool{}, began: platform.time}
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
		s.joined = !slices.ContainsFunc(platform.grids[one.Name], func(other *share) bool { return other.joined && s.meets(other) })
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

// ownAssignments returns the assignments that a data grid creates if it is given none. A node may
// get several shards of a partition, and then lists each object once per shard.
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

func (s *share) copiesLike(other *share) bool {
	return s.copies && other.copies && s.ShardType == other.ShardType
}

// pairs reports whether two data grids exchange the objects of a partition. A shard mistakes
// messages that carry its own id for messages that it sent itself.
func (s *share) pairs(other *share, partition uint32) bool {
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
func (s *share) meets(other *share) bool {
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
func (s *share) reaches(other *share) bool {
	return s.cluster == other.cluster || !s.cluster.unlinked() && !other.cluster.unlinked()
}

// partition picks a partition for an id whose caller names none.
func (s *share) partition(id string) uint32 {
	hash := fnv.New32a()
	hash.Write([]byte(id))
	return hash.Sum32() % max(1, s.PartitionCount)
}

// copyLater schedules a data grid's next copy, if it has a peer.
func (p *Platform) copyLater(s *share) {
	if s.copying || !slices.ContainsFunc(p.grids[s.Name], func(other *share) bool { return other != s && s.meets(other) }) {
		return
	}
	every := max(p.real(p.cfg.Delays.Copy), time.Microsecond)
	next := s.began.Add(p.time.Sub(s.began).Truncate(every) + every)
	if earliest := p.now.Add(-maxRepeats * every); next.Before(earliest) {
		next = earliest
	}
	s.copying = true
	p.at(next, func() { p.copyOut(s) })
}

// copyOut exchanges what a data grid holds with the others of its collection.
func (p *Platform) copyOut(s *share) {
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

// settle gives two data grids the same state of an object. New objects are kept. If the states
// differ, the older one wins one time in three, and always if it comes from a disk.
func (p *Platform) settle(a, b *share, at address) {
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
