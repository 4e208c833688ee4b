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

// These constants limit how much one comparison reads.
const (
	// sampledShards is how many partitions are compared. sampledObjects is how many objects of each partition are
	// listed. Ten times as many are listed if the data grids have different numbers of objects.
	sampledShards, sampledObjects = 4, 1000
	// watchedObjects is how many of a partition's missing objects are polled to see whether they get copied.
	// watchedPeriods is how many copy periods they have to arrive.
	watchedObjects, watchedPeriods = 3, 3
)

// Comparison compares the objects in a deployment's data grids once, to find out whether the data grids copy objects to
// each other.
type Comparison struct {
	Units      []model.UnitStatus
	CopyPeriod time.Duration
	// RecordedStatus is the stored status of the condition Replicated. PreviousSamples holds the objects that the
	// previous comparison saw.
	RecordedStatus  model.ConditionStatus
	PreviousSamples map[storage.UnitRef]GridSample
	// IgnoredObject is the id of the object that the rollout's check method is called on. Its presence in all data
	// grids does not prove copying, because the leader's check calls write it in each cluster.
	IgnoredObject string
}

// ComparisonResult is the result of Comparison.Run.
type ComparisonResult struct {
	// Copied means that an object has reached all data grids that hold its partition.
	Copied bool
	// Missing is a message that names a data grid that did not receive an object from another one. It is "" if there is
	// no such data grid.
	Missing string
	// SameObjects means that there are objects, and that no data grid lacked one of them.
	SameObjects bool
	Samples     map[storage.UnitRef]GridSample
}

// GridSample holds a sample of the objects that a data grid had in each partition. A partition without an entry had no
// objects.
type GridSample map[kube.Shard]shardSample

// shardSample holds the first objects of a partition. more means that the partition has further objects.
type shardSample struct {
	objects kube.Objects
	more    bool
}

// lacked reports whether the sample proves that the data grid did not have this version of an object, or a newer one.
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

// Run compares the data grids. If one of them can't be read, comparing the others can still show that objects are not
// copied, but never that they are.
func (l Comparison) Run(ctx context.Context, open func(model.UnitStatus) (crm.DataGrid, error)) ComparisonResult {
	found, whole := ComparisonResult{Samples: map[storage.UnitRef]GridSample{}}, true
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
	found.SameObjects = len(shards) > 0
	for _, shard := range shards {
		if err := l.compare(ctx, shard, holders[shard], &found); err != nil {
			whole = false
		}
		if found.Missing != "" {
			break
		}
	}
	if !whole {
		found.Copied, found.SameObjects = false, false
		found.Samples = l.PreviousSamples // the next look may still find the proof
	}
	return found
}

// choose returns the partitions to compare. Partitions whose object counts differ between the data grids come first.
// Once copying is proven, only those are compared, so that an idle class causes almost no network traffic.
func (l Comparison) choose(holders map[kube.Shard][]holder) []kube.Shard {
	var differing, others []kube.Shard
	for _, shard := range slices.SortedFunc(maps.Keys(holders), func(a, b kube.Shard) int {
		return cmp.Or(strings.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition))
	}) {
		switch of := holders[shard]; {
		case countsDiffer(of):
			differing = append(differing, shard)
		case len(of) > 1 && of[0].count > 0 && l.RecordedStatus != model.ConditionTrue:
			others = append(others, shard)
		}
	}
	all := slices.Concat(differing, others)
	return all[:min(len(all), sampledShards)]
}

func countsDiffer(holders []holder) bool {
	return slices.ContainsFunc(holders, func(h holder) bool { return h.count != holders[0].count })
}

// compare lists a partition in each data grid that holds it, and then waits for the first objects that some data grids
// lack. Data grids copy in the order of ids, so those objects arrive first.
func (l Comparison) compare(ctx context.Context, shard kube.Shard, holders []holder, found *ComparisonResult) error {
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
	delete(held, strings.ToLower(l.IgnoredObject))
	var lacking []string
	for _, id := range slices.Sorted(maps.Keys(held)) {
		if held[id] == len(holders) {
			found.Copied = found.Copied || l.isNew(shard, id, holders, samples)
		} else if len(lacking) < watchedObjects {
			lacking = append(lacking, id)
		}
	}
	found.SameObjects = found.SameObjects && len(held) > 0 && len(lacking) == 0
	return l.watch(ctx, shard, lacking, holders, found)
}

// isNew reports whether all data grids have the same version of an object, and one of them lacked that version in the
// previous comparison.
func (l Comparison) isNew(shard kube.Shard, id string, holders []holder, samples []shardSample) bool {
	version := samples[0].objects[id]
	return !slices.ContainsFunc(samples, func(s shardSample) bool { return s.objects[id] != version }) &&
		slices.ContainsFunc(holders, func(h holder) bool {
			before, known := l.PreviousSamples[h.unit]
			return known && before[shard].lacked(id, version)
		})
}

// watch polls the given objects until one of them has reached all data grids, or time is up. Users also delete objects,
// so an object counts as missing only if, in every poll, the same data grid has it and the same other data grid lacks
// it.
func (l Comparison) watch(ctx context.Context, shard kube.Shard, ids []string, holders []holder, found *ComparisonResult) error {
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
		if time.Since(began) >= watchedPeriods*l.CopyPeriod {
			found.Missing = missing
			return nil
		}
		if len(ids) > 0 && !wait.For(ctx, l.CopyPeriod/5) {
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
