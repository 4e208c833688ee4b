package platform

import (
	"cmp"
	"slices"
	"strings"
)

// ShardCount is how many objects a shard of a data grid holds.
type ShardCount struct {
	Collection string
	Partition  uint32
	Shard      uint64
	Count      int
}

// GridOf returns the class that a data grid's pod belongs to.
func (c *Cluster) GridOf(pod string) (unit string, err error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	p := c.pods[pod]
	switch {
	case p == nil || p.ended:
		return "", absent(pods, pod)
	case len(p.grid) == 0:
		return "", badRequest("pod %s has no port that can be forwarded", pod)
	}
	return text(p.labels(), ownerLabel), nil
}

// ObjectVersion is an object of a data grid, and how often it was written.
type ObjectVersion struct {
	ID      string
	Version int
}

// Objects returns up to limit objects of a data grid's partition whose ids begin with prefix and
// sort after the id after. more reports whether further objects exist, and known whether the data
// grid has the partition.
func (c *Cluster) Objects(pod, collection string, partition uint32, prefix, after string, limit int) (page []ObjectVersion, more, known bool) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	p := c.pods[pod]
	if p == nil || p.ended {
		return nil, false, false
	}
	for _, s := range p.grid {
		if s.Name != collection || len(s.shards[partition]) == 0 {
			continue
		}
		known = true
		for id, state := range s.objects {
			if !state.deleted && s.partition(id) == partition && strings.HasPrefix(id, prefix) && id > after {
				page = append(page, ObjectVersion{id, state.writes})
			}
		}
	}
	slices.SortFunc(page, func(a, b ObjectVersion) int { return strings.Compare(a.ID, b.ID) })
	return page[:min(limit, len(page))], len(page) > limit, known
}

// Shards returns the object counts that a data grid's pod would report.
func (c *Cluster) Shards(pod string) []ShardCount {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	p := c.pods[pod]
	if p == nil || p.ended {
		return nil
	}
	var counts []ShardCount
	for _, s := range p.grid {
		held := map[uint32]int{}
		for id, state := range s.objects {
			if !state.deleted {
				held[s.partition(id)]++
			}
		}
		for partition, shards := range s.shards {
			for _, shard := range shards {
				counts = append(counts, ShardCount{s.Name, partition, shard, held[partition]})
			}
		}
	}
	slices.SortFunc(counts, func(a, b ShardCount) int {
		return cmp.Or(cmp.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Shard, b.Shard))
	})
	return counts
}
