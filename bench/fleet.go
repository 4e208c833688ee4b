package bench

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"
)

// fleetOptions describes the orchestration of three fleets: the whole one, a tenth and a hundredth.
type fleetOptions struct {
	whole OrchestrateOptions
	// named is how many deployments with named targets one turn creates.
	named, turns int
}

func suiteFleet() fleetOptions {
	o := DefaultOrchestrateOptions()
	o.Nodes, o.Plan.Duration = 3, 2*time.Second
	return fleetOptions{whole: o, named: 1000, turns: 3}
}

func smokeFleet() fleetOptions {
	o := SmokeOrchestrateOptions()
	o.Quiet = time.Second
	return fleetOptions{whole: o, named: 50, turns: 1}
}

// The promises for a large fleet: the leader's anonymous memory in MiB, and the cost of a
// deployment with named targets relative to that in a small fleet.
const (
	fleetMemoryPromise = 640
	fleetCostPromise   = 1.3
)

// Validate implements Experiment.
func (o fleetOptions) Validate() error { return o.whole.Validate() }

func (o fleetOptions) describe() Run { return o.whole.describe("fleet", o.turns) }

// describe returns the head of a run that orchestrates this fleet.
func (o OrchestrateOptions) describe(name string, turns int) Run {
	return Run{
		Name: name + ", " + countText(o.Nodes, "node"), Clients: preparers, Turns: turns,
		Settings: settings(map[string]any{"clusters": o.Clusters, "deployments": o.Deployments, "units_each": o.UnitsEach}),
	}
}

// share returns the options for one of so many equal parts of the fleet.
func (o OrchestrateOptions) share(parts int) OrchestrateOptions {
	o.Clusters, o.Deployments = max(o.Clusters/parts, o.UnitsEach), max(o.Deployments/parts, 1)
	return o
}

// measure lets each fleet converge, the smallest first, because a small one at rest hardly disturbs
// the next. Then it measures all at rest, and new deployments in the two larger ones.
func (o fleetOptions) measure(ctx context.Context, x *experiment) error {
	var fleets []*orchestration
	for _, parts := range []int{100, 10, 1} {
		size, part := o.whole.share(parts), x
		if parts > 1 {
			part = x.part(", with " + countText(size.Clusters, "cluster"))
		}
		b, err := part.startOrchestration(ctx, size)
		if err != nil {
			return err
		}
		if err := b.deploy(ctx); err != nil {
			return err
		}
		fleets = append(fleets, b)
	}
	var resting errgroup.Group
	for _, b := range fleets {
		resting.Go(func() error { return b.keep(ctx) })
	}
	if err := resting.Wait(); err != nil {
		return err
	}
	plans, err := fleets[2].plan(ctx)
	if err != nil {
		return err
	}
	x.run.Figures = append(x.run.Figures, plans.Figures...)
	return o.compareNamed(ctx, fleets[1], fleets[2])
}

// compareNamed compares the processor time of deployments with named targets. Both fleets get the
// same deployments for the same clusters.
func (o fleetOptions) compareNamed(ctx context.Context, small, large *orchestration) error {
	var gross, net [2][]float64
	for range o.turns {
		for i, b := range []*orchestration{small, large} {
			var took time.Duration
			cpu, _, err := cpuSeconds(b.local.Processes(), func() (err error) {
				took, err = b.deployNamed(ctx, o.named, small.options.Clusters)
				return err
			})
			if err != nil {
				return err
			}
			gross[i] = append(gross[i], 1000*cpu/float64(o.named))
			net[i] = append(net[i], 1000*(cpu-b.restingCPU*took.Seconds())/float64(o.named))
		}
	}
	const name = "CPU for a deployment with named targets"
	small.median(Figure{Name: name, Unit: "ms"}, net[0])
	large.median(Figure{Name: name, Unit: "ms"}, net[1])
	large.median(Figure{
		Name: name + ", large over small", Unit: "×", Most: promised(fleetCostPromise),
		Note: fmt.Sprintf("of all nodes until %d deployments run, less what probes and drift take in that time at rest: %.3f and %.3f of a core",
			o.named, large.restingCPU, small.restingCPU),
	}, ratios(net[1], net[0]))
	large.median(Figure{Name: "… with probes and drift", Unit: "×"}, ratios(gross[1], gross[0]))
	return nil
}
