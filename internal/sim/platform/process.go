package platform

import (
	"cmp"
	"errors"
	"slices"
)

// ErrEnded is the error of every call to a Process that has ended.
var ErrEnded = errors.New("the data grid has ended")

// Process is one run of a data grid's container. Like a connection to the container's port, it stops working when the
// container restarts.
type Process struct {
	// Unit is the name of the unit that the data grid's pod belongs to.
	Unit string
	// Ended is closed when the simulation reaches the end of the process.
	Ended <-chan struct{}

	cluster *Cluster
	pod     *pod
	// isGuard means that calls go on working on a deleted pod; see AsGuard.
	isGuard bool
}

// AsGuard returns the process as its guard sees it. The guard of a deleted pod outlives the data grid, and still reads
// its files.
func (g Process) AsGuard() Process {
	g.isGuard = true
	return g
}

// IsDeleted reports whether the pod of the process was deleted.
func (g Process) IsDeleted() bool {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	return !g.pod.deleted.IsZero()
}

// isOutlived reports whether a guard reads the files of a data grid that has stopped. The platform must be locked.
func (g Process) isOutlived() bool {
	return g.isGuard && g.Ended != g.pod.gridEnded && !g.pod.deleted.IsZero()
}

// Process returns the data grid that runs in a pod now.
func (c *Cluster) Process(pod string) (Process, error) {
	c.platform.enter()
	defer c.platform.mu.Unlock()
	p := c.pods[pod]
	switch {
	case p == nil || p.ended:
		return Process{}, absent(pods, pod)
	case len(p.grid) == 0:
		return Process{}, badRequest("pod %s has no port that can be forwarded", pod)
	}
	if p.gridEnded == nil {
		p.gridEnded = make(chan struct{})
	}
	return Process{Unit: text(p.labels(), ownerLabel), Ended: p.gridEnded, cluster: c, pod: p}, nil
}

// do calls fn with the platform locked, unless the process has ended.
func (g Process) do(fn func() error) error {
	g.cluster.platform.enter()
	defer g.cluster.platform.mu.Unlock()
	if g.Ended != g.pod.gridEnded && !g.isOutlived() {
		return ErrEnded
	}
	return fn()
}

// open returns what the process holds of a collection, or nil unless the partition is open there.
func (g Process) open(collection string, partition uint32) *gridCollection {
	held := g.pod.grid
	if g.isOutlived() {
		held = g.pod.stopped
	}
	for _, s := range held {
		if s.Name == collection && len(s.shards[partition]) > 0 {
			return s
		}
	}
	return nil
}

// ShardCount is how many ids a shard of a data grid knows, including those of deleted objects.
type ShardCount struct {
	Collection string
	Partition  uint32
	Shard      uint64
	Count      int
}

// Stats returns the number of object ids in each shard that the data grid has opened.
func (g Process) Stats() (counts []ShardCount, err error) {
	err = g.do(func() error {
		for _, s := range g.pod.grid {
			for partition, shards := range s.shards {
				for _, shard := range shards {
					counts = append(counts, ShardCount{s.Name, partition, shard, s.ids[partition].count})
				}
			}
		}
		return nil
	})
	slices.SortFunc(counts, func(a, b ShardCount) int {
		return cmp.Or(cmp.Compare(a.Collection, b.Collection), cmp.Compare(a.Partition, b.Partition), cmp.Compare(a.Shard, b.Shard))
	})
	return counts, err
}

// HasEventPipeline reports whether the data grid has the capability event_pipeline_v2.
func (g Process) HasEventPipeline() (reports bool, err error) {
	err = g.do(func() error {
		reports = !g.pod.old && g.pod.set.spec.env("ODGM_EVENT_PIPELINE_ENABLED") == "true"
		return nil
	})
	return reports, err
}
