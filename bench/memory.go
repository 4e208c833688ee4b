package bench

import (
	"context"
	"errors"
	"strconv"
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
	_, err := newTemplate("p", o.Bytes)
	return errors.Join(
		within("number of nodes", o.Nodes, 1, 9), within("number of packages", o.Packages, 1, 10_000_000-1),
		longEnough("rest", o.Rest), o.Reads.Validate(), err)
}

// memoryPromise is the promised limit on the largest node's resident memory without mapped files,
// in MiB.
const memoryPromise = 256

// Run measures the memory of nodes that hold many packages: after they were
// stored, after reads, and after a rest.
func (o MemoryOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name:    "memory, " + countText(o.Nodes, "node") + ", " + countText(o.Packages, "package"),
		Clients: o.Reads.Clients, TurnSeconds: o.Reads.Duration.Seconds(),
		Settings: map[string]string{"nodes": strconv.Itoa(o.Nodes), "packages": strconv.Itoa(o.Packages), "document_bytes": strconv.Itoa(o.Bytes)},
	}
	return h.perform(ctx, run, o.run)
}

func (o MemoryOptions) run(ctx context.Context, x *experiment) (err error) {
	local, err := x.host.startLocal(ctx, o.Nodes, x.dir)
	if err != nil {
		return err
	}
	defer closing(&err, local.Close)
	docs, err := newBulk(newPrefix(), o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	meter := startMemoryMeter(ctx, local.Processes())
	defer meter.stop()
	x.host.progress("storing %s", countText(o.Packages, "package"))
	if err := docs.fill(ctx, &x.host, local.Addrs(), 0, o.Packages); err != nil {
		return err
	}
	most := 0.0
	note := func(when string) error {
		anonymous, resident, err := memoryNow(local.Processes())
		most = max(most, anonymous)
		x.figure(Figure{Name: "memory without mapped files, " + when, Value: anonymous, Unit: "MiB"})
		x.figure(Figure{Name: "resident with mapped files, " + when, Value: resident, Unit: "MiB"})
		return err
	}
	if err := note("packages stored"); err != nil {
		return err
	}
	reads := &recorder{subject: docs.gets(o.Packages).Subject("get, while memory is measured", local.Addrs(), x.host.opTimeout(), local.Processes())}
	t, err := reads.measure(ctx, o.Reads)
	if err != nil {
		return err
	}
	if err := t.check(0); err != nil {
		return err
	}
	x.run.Subjects = append(x.run.Subjects, reads.report())
	if err := note("after reads"); err != nil {
		return err
	}
	if err := pause(ctx, o.Rest); err != nil {
		return err
	}
	if err := note("after a rest"); err != nil {
		return err
	}
	peak := meter.stop()
	x.figure(Figure{Name: "memory without mapped files, at any time", Value: max(most, peak), Unit: "MiB", Note: "looked at ten times a second"})
	x.figure(Figure{
		Name: "memory without mapped files, largest", Value: most, Unit: "MiB", Most: promised(memoryPromise),
		Note: "of the largest node: packages stored, after reads, after a rest",
	})
	x.series("memory without mapped files", "MiB", meter.points)
	return docs.verify(ctx, &x.host, local.Addrs(), o.Packages, max(1, o.Packages/5000))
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

// memoryMeter samples the memory of processes in its own goroutine until stop is called.
type memoryMeter struct {
	cancel context.CancelFunc
	done   chan struct{}
	// Other goroutines may read points and peak only after it has stopped.
	points [][2]float64
	peak   float64
}

const memoryInterval = 100 * time.Millisecond

func startMemoryMeter(ctx context.Context, processes []Process) *memoryMeter {
	ctx, cancel := context.WithCancel(ctx)
	m := &memoryMeter{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(m.done)
		for began := time.Now(); pause(ctx, memoryInterval) == nil; {
			anonymous, _, err := memoryNow(processes)
			if err != nil {
				continue
			}
			m.peak = max(m.peak, anonymous)
			m.points = append(m.points, [2]float64{time.Since(began).Seconds(), anonymous})
		}
	}()
	return m
}

// stop ends the sampling and returns the peak. It may be called more than once.
func (m *memoryMeter) stop() float64 {
	m.cancel()
	<-m.done
	return m.peak
}
