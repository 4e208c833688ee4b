package suite

import (
	"context"

	"github.com/oprc/oprc-pm/bench"
)

// shopsCostOptions measures the cost of a new unit.
type shopsCostOptions struct {
	whole bench.OrchestrateOptions
	turns int
}

func suiteShopsCost() shopsCostOptions {
	o := suiteShops(false).whole
	o.Clusters = 300
	return shopsCostOptions{whole: o, turns: 2}
}

func smokeShopsCost() shopsCostOptions {
	return shopsCostOptions{whole: smokeShops(false).whole, turns: 1}
}

// Validate implements bench.Experiment.
func (o shopsCostOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o shopsCostOptions) Describe() bench.Run { return o.whole.Describe("cost of shops", o.turns) }

// Measure implements bench.Experiment.
func (o shopsCostOptions) Measure(ctx context.Context, x *bench.Trial) error {
	var costs []float64
	for range o.turns {
		r, err := releaseToShops(ctx, x, o.whole, false, 0, nil)
		if err != nil {
			return err
		}
		costs = append(costs, 1000*r.cpu/float64(o.whole.Clusters*o.whole.Deployments))
	}
	x.AddMedian(bench.Figure{Name: shopsCost, Unit: "ms"}, costs)
	return nil
}
