package serve

import (
	"math"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"strings"
	"sync"

	"github.com/KimMachineGun/automemlimit/memlimit"
)

// Garbage collection adds tail latency and, under heavy writes, takes a large share of the CPU. A
// node with a small heap can afford to collect rarely, but a node with a large heap must not grow
// to several times that size. So the allocation allowed between two collections depends on the live
// heap after the last one.
const (
	// heapBudget is the heap size from which collections run at the default frequency. The budget
	// is lower if the process has a tighter memory limit.
	heapBudget = 160 << 20
	// leastGarbage and maxGarbage limit that allocation, in percent of the live heap.
	leastGarbage = 100
	maxGarbage   = 400
	// A heap of largeHeap or more gets only largeGarbage. It is the leader's in a large fleet, where the runtime also
	// counts the stacks of many goroutines toward that allocation.
	largeHeap, largeGarbage = 256 << 20, 70
	// memoryShare is the percentage of the cgroup's memory limit that the program uses. The rest is
	// for kernel memory that counts against the limit, such as socket buffers.
	memoryShare = 90
)

// garbagePercent returns how much may be allocated until the next collection, in percent of the
// live heap.
func garbagePercent(live, budget uint64) int {
	if live >= largeHeap {
		return largeGarbage
	}
	if live == 0 || live >= budget {
		return leastGarbage
	}
	percent := (budget - live) * 100 / live
	return int(min(max(percent, leastGarbage), maxGarbage))
}

// tuneGarbage sets the collection frequency and the memory limit until stop is called. It does not
// override a value that is set in the environment.
func (p commands) tuneGarbage() (stop func()) { return p.tuneGarbageWithin(memlimit.FromCgroup) }

// tuneGarbageWithin is tuneGarbage with a function that returns the memory limit of the process. An
// error from allowed means that there is no limit, or that it is unknown.
func (p commands) tuneGarbageWithin(allowed func() (uint64, error)) (stop func()) {
	given := func(name string) bool {
		return slices.ContainsFunc(p.Environ, func(entry string) bool { return strings.HasPrefix(entry, name+"=") })
	}
	limitBefore := debug.SetMemoryLimit(-1) // only reads the limit
	if most, err := allowed(); err == nil && !given("GOMEMLIMIT") {
		debug.SetMemoryLimit(int64(min(most/100*memoryShare, math.MaxInt64)))
	}
	if given("GOGC") {
		return func() { debug.SetMemoryLimit(limitBefore) }
	}
	budget := min(heapBudget, uint64(max(debug.SetMemoryLimit(-1), 0)))
	before := debug.SetGCPercent(maxGarbage / 2)
	done := make(chan struct{})
	var wg sync.WaitGroup
	wg.Go(func() { followHeap(budget, done) })
	return func() {
		close(done)
		wg.Wait()
		debug.SetGCPercent(before)
		debug.SetMemoryLimit(limitBefore)
	}
}

// followHeap adjusts the percentage after each collection, when it is off by a tenth.
func followHeap(budget uint64, done <-chan struct{}) {
	sample := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
	set := maxGarbage / 2
	for {
		select {
		case <-nextCollection():
		case <-done:
			return
		}
		metrics.Read(sample)
		if sample[0].Value.Kind() != metrics.KindUint64 {
			return // the runtime does not report it
		}
		if want := garbagePercent(sample[0].Value.Uint64(), budget); want > set+set/10 || want < set-set/10 {
			debug.SetGCPercent(want)
			set = want
		}
	}
}

// nextCollection returns a channel that is closed when the next collection frees an unreferenced
// object.
func nextCollection() <-chan struct{} {
	collected := make(chan struct{})
	runtime.AddCleanup(new(chan struct{}), func(c chan struct{}) { close(c) }, collected)
	return collected
}
