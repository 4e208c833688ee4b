package bench

import (
	"context"
	"errors"
	"time"
)

// MemoryOptions sets what the nodes hold while their memory is measured.
type MemoryOptions struct {
	Nodes int
	// Packages is the number of packages to store, and Bytes the size of each.
	Packages, Bytes int
	// Reads is the read load that follows.
	Reads Load
	// Rest is how long the nodes are left alone at the end.
	Rest time.Duration
}

// DefaultMemoryOptions returns the options that the promise refers to. The run takes 45 seconds.
func DefaultMemoryOptions() MemoryOptions {
	return MemoryOptions{
		Nodes: 1, Packages: 100_000, Bytes: 2 << 10, Rest: 5 * time.Second,
		Reads: Load{Clients: 64, Duration: 5 * time.Second},
	}
}

// SmokeMemoryOptions returns options for a run of a few seconds.
func SmokeMemoryOptions() MemoryOptions {
	o := DefaultMemoryOptions()
	o.Packages, o.Rest, o.Reads.Clients, o.Reads.Duration = 500, 200*time.Millisecond, 8, 200*time.Millisecond
	return o
}

// Validate implements Experiment.
func (o MemoryOptions) Validate() error {
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of packages", o.Packages, 1, 10_000_000-1),
		longEnough("rest", o.Rest), o.Reads.Validate(), validSize(o.Bytes))
}

// memoryPromise is the promised limit on the largest node's resident memory without mapped files,
// in MiB.
const memoryPromise = 256

func (o MemoryOptions) describe() Run {
	return newRun("memory, "+countText(o.Nodes, "node")+", "+countText(o.Packages, "package"), o.Reads, 1,
		settings(map[string]any{"nodes": o.Nodes, "packages": o.Packages, "document_bytes": o.Bytes}))
}

// measure records the memory of nodes that hold many packages: after they were stored, after reads,
// and after a rest.
func (o MemoryOptions) measure(ctx context.Context, x *experiment) error {
	p, err := x.startPlane(ctx, o.Nodes, o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	var most, peak float64
	var points [][2]float64
	sample := func(running context.Context) error {
		for began := time.Now(); pause(running, 100*time.Millisecond) == nil; {
			if anonymous, _, err := memoryNow(p.Processes()); err == nil {
				peak, points = max(peak, anonymous), append(points, [2]float64{time.Since(began).Seconds(), anonymous})
			}
		}
		return nil
	}
	note := func(when string) func(context.Context) error {
		return func(context.Context) error {
			anonymous, resident, err := memoryNow(p.Processes())
			most = max(most, anonymous)
			x.figure(Figure{Name: "memory without mapped files, " + when, Value: anonymous, Unit: "MiB"})
			x.figure(Figure{Name: "resident with mapped files, " + when, Value: resident, Unit: "MiB"})
			return err
		}
	}
	fill := func(ctx context.Context) error { return p.fill(ctx, o.Packages) }
	reads := x.record(p.subject("get, while memory is measured", p.docs.gets(o.Packages)), o.Reads)
	rest := func(ctx context.Context) error { return pause(ctx, o.Rest) }
	err = alongside(ctx, sample, func() error {
		return inOrder(ctx, fill, note("packages stored"), reads.turn, note("after reads"), rest, note("after a rest"))
	})
	if err != nil {
		return err
	}
	x.figure(Figure{Name: "memory without mapped files, at any time", Value: max(most, peak), Unit: "MiB", Note: "looked at ten times a second"})
	x.figure(Figure{
		Name: "memory without mapped files, largest", Value: most, Unit: "MiB", Most: promised(memoryPromise),
		Note: "of the largest node: packages stored, after reads, after a rest",
	})
	x.series("memory without mapped files", "MiB", points)
	return p.verify(ctx)
}

// memoryNow returns the current memory of the largest process, in MiB.
func memoryNow(processes []Process) (anonymous, resident float64, err error) {
	usage := sampleUsage(processes)
	for _, p := range usage.processes {
		if !p.known {
			return 0, 0, errors.New("memory cannot be measured here")
		}
		anonymous = max(anonymous, float64(p.anon)/(1<<20))
		resident = max(resident, float64(p.rss)/(1<<20))
	}
	return anonymous, resident, nil
}
