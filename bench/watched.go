package bench

import (
	"context"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// watchedOptions measures a fleet whose Kubernetes is watched.
type watchedOptions struct {
	whole OrchestrateOptions
	turns int
}

func suiteWatched() watchedOptions {
	o := suitePlatform().whole
	// The leader verifies within a minute that new data grids copy. One round of drift takes 30 s.
	o.Settle, o.Quiet = time.Minute, 30*time.Second
	return watchedOptions{whole: o, turns: 2}
}

func smokeWatched() watchedOptions {
	o := smokePlatform().whole
	o.Clusters, o.Deployments, o.Settle, o.Quiet = 2, 2, 0, 100*time.Millisecond
	return watchedOptions{whole: o, turns: 1}
}

// The figures that the table of promises shows.
const (
	watchedRest     = "leader CPU at rest"
	watchedConverge = "convergence"
	watchedCrash    = "from a pod's crash to its unit's record"
)

// Validate implements Experiment.
func (o watchedOptions) Validate() error { return o.whole.Validate() }

func (o watchedOptions) describe() Run { return o.whole.describe("watched", o.turns) }

func (o watchedOptions) measure(ctx context.Context, x *experiment) error {
	var rates, rests, crashes []float64
	for range o.turns {
		if _, err := x.host.conduct(Run{Name: x.run.Name + ", one turn"}, func(turn *experiment) error {
			b, err := turn.startOrchestration(ctx, o.whole)
			if err == nil {
				err = inOrder(ctx, b.deploy, b.storeObjects)
			}
			if err == nil {
				err = pause(ctx, o.whole.Settle)
			}
			if err != nil {
				return err
			}
			cpu, err := b.cpuDuring(func() error { return pause(ctx, o.whole.Quiet) })
			rates, rests = append(rates, float64(o.whole.units())/b.run.TurnSeconds), append(rests, cpu/o.whole.Quiet.Seconds())
			for n := 0; err == nil && n < min(5, o.whole.Deployments); n++ {
				var took time.Duration
				took, err = b.crash(ctx, deploymentName(n))
				crashes = append(crashes, took.Seconds())
			}
			return err
		}); err != nil {
			return err
		}
	}
	x.figure(Figure{Name: watchedCrash, Value: slices.Max(crashes), Unit: "s", Note: "the longest of " + countText(len(crashes), "time")})
	x.median(Figure{Name: watchedConverge, Unit: "units/s"}, rates)
	x.median(Figure{Name: watchedRest, Unit: "of a core"}, rests)
	return nil
}

// storeObjects gives each class an object. Without one, the leader could never verify the copies, and would go
// on trying.
func (b *orchestration) storeObjects(ctx context.Context) error {
	units, err := b.farm.units(ctx)
	if err != nil {
		return err
	}
	return forEach(ctx, []string{b.farm.addr()}, b.host.opTimeout(), len(units), func(c *connection, i int) error {
		u := units[i]
		_, err := c.call(ctx, fasthttp.MethodPut, "/c/"+u.Cluster+"/sim/objects/"+u.Deployment+".Cart/"+u.Cluster, []byte("1"))
		return err
	})
}

// cpuDuring returns the processor seconds of the busiest node while do runs, and at least one tick of the clock.
func (b *orchestration) cpuDuring(do func() error) (float64, error) {
	_, most, err := cpuSeconds(b.local.Processes(), do)
	return max(most, 0.01), err
}

// crash crashes a data grid of a deployment, and returns the time until its unit's record shows that.
func (b *orchestration) crash(ctx context.Context, key string) (time.Duration, error) {
	path := deploymentsPath + "/" + key + "/units"
	var before []model.UnitStatus
	if err := get(ctx, b.addr(), b.host.opTimeout(), path, &before); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := send(ctx, b.farm.addr(), b.host.opTimeout(), fasthttp.MethodPost, "/c/"+before[0].Cluster+"/sim/units/"+before[0].ID+"/crash", nil); err != nil {
		return 0, err
	}
	err := b.until(ctx, "a crash is recorded", 10*time.Millisecond, func(c *connection) (bool, string, error) {
		var now []model.UnitStatus
		err := c.getJSON(ctx, path, &now)
		return err == nil && (now[0].Phase != model.UnitRunning || now[0].GridPod != before[0].GridPod), "", err
	})
	return time.Since(began), err
}
