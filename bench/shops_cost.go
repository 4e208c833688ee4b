package bench

import (
	"context"
	"os"
	"path/filepath"
)

// shopsCostOptions compares the cost of a new unit with that in release 0.9.
type shopsCostOptions struct {
	whole OrchestrateOptions
	turns int
	// baseline is like watchedOptions.baseline.
	baseline string
}

func suiteShopsCost() shopsCostOptions {
	o := suiteShops(false).whole
	o.Clusters = 300
	return shopsCostOptions{whole: o, turns: 2, baseline: "bench-0.9"}
}

func smokeShopsCost() shopsCostOptions {
	return shopsCostOptions{whole: smokeShops(false).whole, turns: 1}
}

// Validate implements Experiment.
func (o shopsCostOptions) Validate() error { return o.whole.Validate() }

func (o shopsCostOptions) describe() Run { return o.whole.describe("cost of shops", o.turns) }

func (o shopsCostOptions) measure(ctx context.Context, x *experiment) error {
	programs := x.withBaseline(o.baseline)
	var costs [2][]float64
	for range o.turns {
		for i, program := range programs {
			o.whole.program = program
			r, err := x.releaseToShops(ctx, o.whole, false, nil)
			if err != nil {
				return err
			}
			costs[i] = append(costs[i], 1000*r.cpu/float64(o.whole.Clusters*o.whole.Deployments))
		}
	}
	for i, suffix := range []string{"", " of 0.9"}[:len(programs)] {
		x.median(Figure{Name: "leader CPU for a new unit" + suffix, Unit: "ms"}, costs[i])
	}
	if len(programs) > 1 {
		x.median(Figure{Name: shopsCost, Unit: "×"}, ratios(costs[0], costs[1]))
	}
	return nil
}

// withBaseline returns this program, and the program of that name beside it if there is one. With an empty
// name, it returns this program twice.
func (x *experiment) withBaseline(name string) []string {
	programs := []string{x.host.Executable, x.host.Executable}
	if name != "" {
		programs[1] = filepath.Join(filepath.Dir(x.host.Executable), name)
	}
	if _, err := os.Stat(programs[1]); err != nil {
		x.host.progress("there is no %s to compare with; make bench builds it", programs[1])
		return programs[:1]
	}
	return programs
}
