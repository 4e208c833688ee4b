package suite

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/bench"
)

// fleetOptions describes the orchestration of three fleets: the whole one, a tenth and a hundredth.
type fleetOptions struct {
	whole bench.OrchestrateOptions
	// named is how many deployments with named targets one turn creates.
	named, turns int
}

func suiteFleet() fleetOptions {
	o := bench.DefaultOrchestrateOptions()
	o.Nodes, o.Plan.Duration = 3, 2*time.Second
	return fleetOptions{whole: o, named: 1000, turns: 3}
}

func smokeFleet() fleetOptions {
	o := bench.SmokeOrchestrateOptions()
	o.Quiet = time.Second
	return fleetOptions{whole: o, named: 50, turns: 1}
}

// The goals for a large fleet: the leader's anonymous memory in MiB, and the cost of a
// deployment with named targets relative to that in a small fleet.
const (
	fleetMemoryGoal = 640
	fleetCostGoal   = 1.3
)

// Validate implements bench.Experiment.
func (o fleetOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o fleetOptions) Describe() bench.Run { return o.whole.Describe("fleet", o.turns) }

// shareOf returns the options for one of so many equal parts of the fleet.
func shareOf(o bench.OrchestrateOptions, parts int) bench.OrchestrateOptions {
	o.Clusters, o.Deployments = max(o.Clusters/parts, o.UnitsEach), max(o.Deployments/parts, 1)
	return o
}

// Measure lets each fleet converge, the smallest first, because a small one at rest hardly disturbs
// the next. Then it measures all at rest, and new deployments in the two larger ones.
func (o fleetOptions) Measure(ctx context.Context, x *bench.Trial) error {
	var fleets []*testbed
	for _, parts := range []int{100, 10, 1} {
		size, part := shareOf(o.whole, parts), x
		if parts > 1 {
			part = x.Part(", with " + bench.CountText(size.Clusters, "cluster"))
		}
		b, err := startTestbed(ctx, part, size)
		if err != nil {
			return err
		}
		if err := b.Deploy(ctx); err != nil {
			return err
		}
		fleets = append(fleets, b)
	}
	var resting errgroup.Group
	for _, b := range fleets {
		resting.Go(func() error { return b.MeasureRest(ctx) })
	}
	if err := resting.Wait(); err != nil {
		return err
	}
	plans, err := fleets[2].MeasurePlans(ctx)
	if err != nil {
		return err
	}
	x.Run.Figures = append(x.Run.Figures, plans.Figures...)
	return o.compareNamed(ctx, fleets[1], fleets[2])
}

// compareNamed compares the processor time of deployments with named targets. Both fleets get the
// same deployments for the same clusters.
func (o fleetOptions) compareNamed(ctx context.Context, small, large *testbed) error {
	var gross, net [2][]float64
	for range o.turns {
		for i, b := range []*testbed{small, large} {
			var took time.Duration
			cpu, _, err := bench.CPUSeconds(b.Local.Processes(), func() (err error) {
				took, err = b.DeployNamed(ctx, o.named, small.Options.Clusters)
				return err
			})
			if err != nil {
				return err
			}
			gross[i] = append(gross[i], 1000*cpu/float64(o.named))
			net[i] = append(net[i], 1000*(cpu-b.RestingCPU*took.Seconds())/float64(o.named))
		}
	}
	const name = "CPU for a deployment with named targets"
	small.AddMedian(bench.Figure{Name: name, Unit: "ms"}, net[0])
	large.AddMedian(bench.Figure{Name: name, Unit: "ms"}, net[1])
	large.AddMedian(bench.Figure{
		Name: name + ", large over small", Unit: "×", Most: bench.Bound(fleetCostGoal),
		Note: fmt.Sprintf("of all nodes until %d deployments run, less what probes and drift take in that time at rest: %.3f and %.3f of a core",
			o.named, large.RestingCPU, small.RestingCPU),
	}, bench.Ratios(net[1], net[0]))
	large.AddMedian(bench.Figure{Name: "… with probes and drift", Unit: "×"}, bench.Ratios(gross[1], gross[0]))
	return nil
}
