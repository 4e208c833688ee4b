package suite

import (
	"context"
	"fmt"
	"syscall"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// sitesOptions describes the release of one persistent class to the largest fleet behind agents that the machine can
// simulate, and the time at rest after it.
type sitesOptions struct {
	whole bench.OrchestrateOptions
	// rest is how long the fleet is watched after the release, when the later checks of its units run.
	rest time.Duration
}

const (
	// sitesGoal is the size of the fleet that one leader must serve within sitesMemoryGoal MiB.
	sitesGoal, sitesMemoryGoal = 10_000, 8 << 10
	// filesOfASite is how many open files this process needs for each agent, and the simulator for each cluster.
	filesOfASite = 10

	sitesMemory    = "leader peak memory with 10,000 sites"
	sitesSimulated = "size of the simulated fleet"
)

func suiteSites() sitesOptions {
	o := suiteShops(true).whole
	o.Clusters, o.Deployments = sitesGoal, 1
	var files syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &files) == nil && files.Cur < sitesGoal*filesOfASite {
		o.Clusters = int(files.Cur / filesOfASite)
	}
	return sitesOptions{whole: o, rest: time.Minute}
}

func smokeSites() sitesOptions {
	o := smokeShops(true).whole
	o.Deployments = 1
	return sitesOptions{whole: o}
}

// Validate implements bench.Experiment.
func (o sitesOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o sitesOptions) Describe() bench.Run { return o.whole.Describe("sites", 1) }

// Measure implements bench.Experiment. The memory for a fleet that is too large to simulate is calculated in proportion.
// That errs on the high side, because it multiplies what the node needs without any site.
func (o sitesOptions) Measure(ctx context.Context, x *bench.Trial) error {
	b, err := openShops(ctx, x, o.whole, true)
	if err != nil {
		return err
	}
	peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() error {
		began := time.Now()
		cpu, err := b.cpuDuring(func() error { return b.runShops(ctx) })
		if err != nil {
			return err
		}
		x.AddFigure(bench.Figure{Name: "time until all run", Value: time.Since(began).Seconds(), Unit: "s"})
		x.AddFigure(bench.Figure{Name: "leader CPU until all run", Value: cpu, Unit: "s"})
		cpu, err = b.cpuDuring(func() error { return bench.Pause(ctx, o.rest) })
		x.AddFigure(bench.Figure{Name: "leader CPU afterwards", Value: bench.Quotient(cpu, o.rest.Seconds()), Unit: "of a core"})
		return err
	})
	if err != nil {
		return err
	}
	memory := bench.Figure{Name: sitesMemory, Value: peak * sitesGoal / float64(o.whole.Clusters), Unit: "MiB", Note: "measured, without mapped files"}
	if o.whole.Clusters < sitesGoal {
		memory.Note = fmt.Sprintf("calculated from %.0f MiB with %d sites; all of them need a limit of %d open files", peak, o.whole.Clusters, sitesGoal*filesOfASite)
	}
	x.AddFigure(memory)
	x.AddFigure(bench.Figure{Name: sitesSimulated, Value: float64(o.whole.Clusters), Unit: "sites"})
	faults, err := b.countEvents(ctx, "RolloutFailed", "ClusterUnhealthy")
	x.AddFigure(bench.Figure{Name: shopsFaults, Value: faults, Unit: "times"})
	return err
}
