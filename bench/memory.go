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

// DefaultMemoryOptions returns the options that the goal refers to. The run takes 45 seconds.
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
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of packages", o.Packages, 1, 10_000_000-1),
		longEnough("rest", o.Rest), o.Reads.Validate(), validSize(o.Bytes))
}

// MemoryGoal is the promised limit on the largest node's resident memory without mapped files,
// in MiB.
const MemoryGoal = 256

// Describe implements Experiment.
func (o MemoryOptions) Describe() Run {
	return newRun("memory, "+CountText(o.Nodes, "node")+", "+CountText(o.Packages, "package"), o.Reads, 1,
		SettingsOf(map[string]any{"nodes": o.Nodes, "packages": o.Packages, "document_bytes": o.Bytes}))
}

// Measure records the memory of nodes that hold many packages: after they were stored, after reads,
// and after a rest.
func (o MemoryOptions) Measure(ctx context.Context, x *Trial) error {
	p, err := x.startPlane(ctx, o.Nodes, o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	var most, peak float64
	var points [][2]float64
	sample := func(running context.Context) error {
		for began := time.Now(); Pause(running, 100*time.Millisecond) == nil; {
			if anonymous, _, err := MemoryNow(p.Processes()); err == nil {
				peak, points = max(peak, anonymous), append(points, [2]float64{time.Since(began).Seconds(), anonymous})
			}
		}
		return nil
	}
	note := func(when string) func(context.Context) error {
		return func(context.Context) error {
			anonymous, resident, err := MemoryNow(p.Processes())
			most = max(most, anonymous)
			x.AddFigure(Figure{Name: "memory without mapped files, " + when, Value: anonymous, Unit: "MiB"})
			x.AddFigure(Figure{Name: "resident with mapped files, " + when, Value: resident, Unit: "MiB"})
			return err
		}
	}
	fill := func(ctx context.Context) error { return p.fill(ctx, o.Packages) }
	reads := x.record(p.subject("get, while memory is measured", p.docs.gets(o.Packages)), o.Reads)
	rest := func(ctx context.Context) error { return Pause(ctx, o.Rest) }
	err = Alongside(ctx, sample, func() error {
		return InOrder(ctx, fill, note("packages stored"), reads.turn, note("after reads"), rest, note("after a rest"))
	})
	if err != nil {
		return err
	}
	x.AddFigure(Figure{Name: "memory without mapped files, at any time", Value: max(most, peak), Unit: "MiB", Note: "looked at ten times a second"})
	x.AddFigure(Figure{
		Name: "memory without mapped files, largest", Value: most, Unit: "MiB", Most: Bound(MemoryGoal),
		Note: "of the largest node: packages stored, after reads, after a rest",
	})
	x.series("memory without mapped files", "MiB", points)
	return p.verify(ctx)
}

// MemoryNow returns the current memory of the largest process, in MiB.
func MemoryNow(processes []Process) (anonymous, resident float64, err error) {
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
