package bench

import (
	"context"
)

// shopsCostOptions measures the cost of a new unit.
type shopsCostOptions struct {
	whole OrchestrateOptions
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

// Validate implements Experiment.
func (o shopsCostOptions) Validate() error { return o.whole.Validate() }

func (o shopsCostOptions) describe() Run { return o.whole.describe("cost of shops", o.turns) }

func (o shopsCostOptions) measure(ctx context.Context, x *experiment) error {
	var costs []float64
	for range o.turns {
		r, err := x.releaseToShops(ctx, o.whole, false, nil)
		if err != nil {
			return err
		}
		costs = append(costs, 1000*r.cpu/float64(o.whole.Clusters*o.whole.Deployments))
	}
	x.median(Figure{Name: shopsCost, Unit: "ms"}, costs)
	return nil
}
