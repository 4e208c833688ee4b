package dispatch

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The limits of one look. It only reads.
const (
	// sampledShards is how many partitions are compared. Of each, the first sampledObjects are listed, or
	// ten times as many if the data grids have different numbers of objects.
	sampledShards, sampledObjects = 4, 1000
	// watchedObjects is how many of a partition's missing objects get watchedPeriods copy periods to arrive.
	watchedObjects, watchedPeriods = 3, 3
)

// copyLookup is one look at the data grids of a deployment.
type copyLookup struct {
	units  []model.UnitStatus
	period time.Duration
	// verdict is the recorded one, and before is what the last look saw.
	verdict model.ConditionStatus
	before  map[storage.UnitRef]gridSample
	// ignored is the object of the rollout's check, which the leader itself writes in each cluster.
	ignored string
}

// copyFinding is the result of a look.
type copyFinding struct {
	// copied means that an object has reached all data grids that hold its partition.
	copied bool
	// missing says which data grid did not get an object that another one kept, or is "".
	missing string
	// alike means that there are objects, and that no data grid lacked one of them.
	alike   bool
	samples map[storage.UnitRef]gridSample
}

// gridSample is what a data grid held. A partition without an entry had no objects.
type gridSample map[kube.Shard]shardSample

// shardSample holds the first objects of a partition. more means that it has others.
type shardSample struct {
	objects kube.Objects
	more    bool
}

// lacked reports whether the sample shows that a version of an object was not there.
func (s shardSample) lacked(id string, version uint64) bool {
	had, listed := s.objects[id]
	return listed && had < version || !listed && !s.more
}

// holder is a data grid with the number of its objects in one partition.
type holder struct {
	crm.DataGrid
	unit  storage.UnitRef
	count uint64
}

// run compares the data grids. If one can't be read, the others can disprove copying, but not prove it.
func (l copyLookup) run(ctx context.Context, open func(model.UnitStatus) (crm.DataGrid, error)) copyFinding {
	found, whole := copyFinding{samples: map[storage.UnitRef]gridSample{}}, true
	holders := map[kube.Shard][]holder{}
	for _, unit := range l.units {
		grid, err := open(unit)
		var counts map[kube.Shard]uint64
		if err == nil {
			defer grid.Close()
			counts, err = grid.Shards(ctx)
		}
		if err != nil || len(counts) == 0 {
			whole = false
			continue
		}
		found.samples[storage.RefOf(unit)] = gridSample{}
		for shard, count := range counts {
			holders[shard] = append(holders[shard], holder{grid, storage.RefOf(unit), count})
			found.samples[storage.RefOf(unit)][shard] = shardSample{more: count > 0}
		}
	}
	shards := l.choose(holders)
	found.alike = len(shards) > 0
	for _, shard := range shards {
		if err := l.compare(ctx, shard, holders[shard], &found); err != nil {
			whole = false
		}
		if found.missing != "" {
			break
		}
	}
	if !whole {
		found.copied, found.alike = false, false
		found.samples = l.before // the next look may still find the proof
	}
	return found
}

// choose returns the partitions to compare. Those whose numbers of objects differ come first. After a
// proof only they are listed, so that an idle class costs its clusters' links almost nothing.
func (l copyLookup) choose(holders map[kube.Shard][]holder) []kube.Shard {
	var differing, others []kube.Shard
	for _, shard := range slices.SortedFunc(maps.Keys(holders), func(a, b kube.Shard) int {
		return cmp.Or(strings.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition))
	}) {
		switch of := holders[shard]; {
		case countsDiffer(of):
			differing = append(differing, shard)
		case len(of) > 1 && of[0].count > 0 && l.verdict != model.ConditionTrue:
			others = append(others, shard)
		}
	}
	all := slices.Concat(differing, others)
	return all[:min(len(all), sampledShards)]
}

func countsDiffer(holders []holder) bool {
	return slices.ContainsFunc(holders, func(h holder) bool { return h.count != holders[0].count })
}

// compare lists a partition in its data grids, and watches the first objects that some of them lack.
// Data grids copy in the order of ids, so those arrive first.
func (l copyLookup) compare(ctx context.Context, shard kube.Shard, holders []holder, found *copyFinding) error {
	most := sampledObjects
	if countsDiffer(holders) {
		most *= 10
	}
	held, samples := map[string]int{}, make([]shardSample, len(holders))
	for i, h := range holders {
		objects, err := h.Objects(ctx, shard, "", most)
		if err != nil {
			return err
		}
		samples[i] = shardSample{objects, len(objects) >= most}
		found.samples[h.unit][shard] = samples[i]
		for id := range objects {
			held[id]++
		}
	}
	delete(held, strings.ToLower(l.ignored))
	var lacking []string
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if held[id] == len(holders) {
			found.copied = found.copied || l.isNew(shard, id, holders, samples)
		} else if len(lacking) < watchedObjects {
			lacking = append(lacking, id)
		}
	}
	found.alike = found.alike && len(held) > 0 && len(lacking) == 0
	return l.watch(ctx, shard, lacking, holders, found)
}

// isNew reports whether all data grids have the same version of an object, which one lacked before.
func (l copyLookup) isNew(shard kube.Shard, id string, holders []holder, samples []shardSample) bool {
	version := samples[0].objects[id]
	return !slices.ContainsFunc(samples, func(s shardSample) bool { return s.objects[id] != version }) &&
		slices.ContainsFunc(holders, func(h holder) bool {
			before, known := l.before[h.unit]
			return known && before[shard].lacked(id, version)
		})
}

// watch asks for objects until one has reached all data grids. An object counts as missing only if one
// data grid has it, and another lacks it, each time: users also delete objects.
func (l copyLookup) watch(ctx context.Context, shard kube.Shard, ids []string, holders []holder, found *copyFinding) error {
	type sighting struct{ has, lacks string }
	first := map[string]sighting{}
	for began := time.Now(); len(ids) > 0; {
		var still []string
		missing := ""
		for _, id := range ids {
			has, lacks, err := whoHas(ctx, shard, id, holders)
			switch before, seen := first[id]; {
			case err != nil:
				return err
			case lacks == "" && seen:
				found.copied = true
				return nil
			case has != "" && lacks != "" && (!seen || before == sighting{has, lacks}):
				still, first[id] = append(still, id), sighting{has, lacks}
				missing = fmt.Sprintf("the data grid in %s lacks objects of the one in %s", lacks, has)
			}
		}
		if ids = still; time.Since(began) >= watchedPeriods*l.period {
			found.missing = missing
			return nil
		}
		if len(ids) > 0 && !wait.For(ctx, l.period/5) {
			return ctx.Err()
		}
	}
	return nil
}

// whoHas returns the first cluster whose data grid has an object, and the first whose data grid lacks it.
func whoHas(ctx context.Context, shard kube.Shard, id string, holders []holder) (has, lacks string, _ error) {
	for _, h := range holders {
		objects, err := h.Objects(ctx, shard, id, 1) // an id comes before the longer ones that begin with it
		if err != nil {
			return "", "", err
		}
		if _, there := objects[id]; there {
			has = cmp.Or(has, h.unit.Cluster)
		} else {
			lacks = cmp.Or(lacks, h.unit.Cluster)
		}
	}
	return has, lacks, nil
}
