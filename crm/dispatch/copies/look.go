package copies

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

// Look is one look at the data grids of a deployment.
type Look struct {
	Units  []model.UnitStatus
	Period time.Duration
	// Verdict is the recorded one, and Before is what the last look saw.
	Verdict model.ConditionStatus
	Before  map[storage.UnitRef]GridSample
	// Ignored is the object of the rollout's check, which the leader itself writes in each cluster.
	Ignored string
}

// Finding is the result of a look.
type Finding struct {
	// Copied means that an object has reached all data grids that hold its partition.
	Copied bool
	// Missing says which data grid did not get an object that another one kept, or is "".
	Missing string
	// Alike means that there are objects, and that no data grid lacked one of them.
	Alike   bool
	Samples map[storage.UnitRef]GridSample
}

// GridSample is what a data grid held. A partition without an entry had no objects.
type GridSample map[kube.Shard]shardSample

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

// Run compares the data grids. If one can't be read, the others can disprove copying, but not prove it.
func (l Look) Run(ctx context.Context, open func(model.UnitStatus) (crm.DataGrid, error)) Finding {
	found, whole := Finding{Samples: map[storage.UnitRef]GridSample{}}, true
	holders := map[kube.Shard][]holder{}
	for _, unit := range l.Units {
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
		found.Samples[storage.RefOf(unit)] = GridSample{}
		for shard, count := range counts {
			holders[shard] = append(holders[shard], holder{grid, storage.RefOf(unit), count})
			found.Samples[storage.RefOf(unit)][shard] = shardSample{more: count > 0}
		}
	}
	shards := l.choose(holders)
	found.Alike = len(shards) > 0
	for _, shard := range shards {
		if err := l.compare(ctx, shard, holders[shard], &found); err != nil {
			whole = false
		}
		if found.Missing != "" {
			break
		}
	}
	if !whole {
		found.Copied, found.Alike = false, false
		found.Samples = l.Before // the next look may still find the proof
	}
	return found
}

// choose returns the partitions to compare. Those whose numbers of objects differ come first. After a
// proof only they are listed, so that an idle class costs its clusters' links almost nothing.
func (l Look) choose(holders map[kube.Shard][]holder) []kube.Shard {
	var differing, others []kube.Shard
	for _, shard := range slices.SortedFunc(maps.Keys(holders), func(a, b kube.Shard) int {
		return cmp.Or(strings.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition))
	}) {
		switch of := holders[shard]; {
		case countsDiffer(of):
			differing = append(differing, shard)
		case len(of) > 1 && of[0].count > 0 && l.Verdict != model.ConditionTrue:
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
func (l Look) compare(ctx context.Context, shard kube.Shard, holders []holder, found *Finding) error {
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
		found.Samples[h.unit][shard] = samples[i]
		for id := range objects {
			held[id]++
		}
	}
	delete(held, strings.ToLower(l.Ignored))
	var lacking []string
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if held[id] == len(holders) {
			found.Copied = found.Copied || l.isNew(shard, id, holders, samples)
		} else if len(lacking) < watchedObjects {
			lacking = append(lacking, id)
		}
	}
	found.Alike = found.Alike && len(held) > 0 && len(lacking) == 0
	return l.watch(ctx, shard, lacking, holders, found)
}

// IsNew reports whether all data grids have the same version of an object, which one lacked before.
func (l Look) isNew(shard kube.Shard, id string, holders []holder, samples []shardSample) bool {
	version := samples[0].objects[id]
	return !slices.ContainsFunc(samples, func(s shardSample) bool { return s.objects[id] != version }) &&
		slices.ContainsFunc(holders, func(h holder) bool {
			before, known := l.Before[h.unit]
			return known && before[shard].lacked(id, version)
		})
}

// watch asks for objects until one has reached all data grids. An object counts as missing only if one
// data grid has it, and another lacks it, each time: users also delete objects.
func (l Look) watch(ctx context.Context, shard kube.Shard, ids []string, holders []holder, found *Finding) error {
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
				found.Copied = true
				return nil
			case has != "" && lacks != "" && (!seen || before == sighting{has, lacks}):
				still, first[id] = append(still, id), sighting{has, lacks}
				missing = fmt.Sprintf("the data grid in %s lacks objects of the one in %s", lacks, has)
			}
		}
		ids = still
		if time.Since(began) >= watchedPeriods*l.Period {
			found.Missing = missing
			return nil
		}
		if len(ids) > 0 && !wait.For(ctx, l.Period/5) {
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
