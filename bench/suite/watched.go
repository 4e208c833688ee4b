package suite

import (
	"context"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// watchedOptions measures a fleet whose Kubernetes is watched.
type watchedOptions struct {
	whole bench.OrchestrateOptions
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

// The figures that the table of goals shows.
const (
	watchedRest     = "leader CPU at rest"
	watchedConverge = "convergence"
	watchedCrash    = "from a pod's crash to its unit's record"
)

// Validate implements bench.Experiment.
func (o watchedOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o watchedOptions) Describe() bench.Run { return o.whole.Describe("watched", o.turns) }

// Measure implements bench.Experiment.
func (o watchedOptions) Measure(ctx context.Context, x *bench.Trial) error {
	var rates, rests, crashes []float64
	for range o.turns {
		if _, err := x.Host.Conduct(bench.Run{Name: x.Run.Name + ", one turn"}, func(turn *bench.Trial) error {
			b, err := startTestbed(ctx, turn, o.whole)
			if err == nil {
				err = bench.InOrder(ctx, b.Deploy, b.storeObjects)
			}
			if err == nil {
				err = bench.Pause(ctx, o.whole.Settle)
			}
			if err != nil {
				return err
			}
			cpu, err := b.cpuDuring(func() error { return bench.Pause(ctx, o.whole.Quiet) })
			rates, rests = append(rates, float64(o.whole.Units())/b.Run.TurnSeconds), append(rests, cpu/o.whole.Quiet.Seconds())
			for n := 0; err == nil && n < min(5, o.whole.Deployments); n++ {
				var took time.Duration
				took, err = b.crash(ctx, bench.DeploymentName(n))
				crashes = append(crashes, took.Seconds())
			}
			return err
		}); err != nil {
			return err
		}
	}
	x.AddFigure(bench.Figure{Name: watchedCrash, Value: slices.Max(crashes), Unit: "s", Note: "the longest of " + bench.CountText(len(crashes), "time")})
	x.AddMedian(bench.Figure{Name: watchedConverge, Unit: "units/s"}, rates)
	x.AddMedian(bench.Figure{Name: watchedRest, Unit: "of a core"}, rests)
	return nil
}

// storeObjects gives each class an object. Without one, the leader could never verify the copies, and would go
// on trying.
func (b *testbed) storeObjects(ctx context.Context) error {
	units, err := b.Farm.Units(ctx)
	if err != nil {
		return err
	}
	return bench.ForEach(ctx, []string{b.Farm.Addr()}, b.Host.Timeout(), len(units), func(c *bench.Connection, i int) error {
		u := units[i]
		_, err := c.Call(ctx, fasthttp.MethodPut, "/c/"+u.Cluster+"/sim/objects/"+u.Deployment+".Cart/"+u.Cluster, []byte("1"))
		return err
	})
}

// cpuDuring returns the processor seconds of the busiest node while do runs, and at least one tick of the clock.
func (b *testbed) cpuDuring(do func() error) (float64, error) {
	_, most, err := bench.CPUSeconds(b.Local.Processes(), do)
	return max(most, 0.01), err
}

// crash crashes a data grid of a deployment, and returns the time until its unit's record shows that.
func (b *testbed) crash(ctx context.Context, key string) (time.Duration, error) {
	path := bench.DeploymentsPath + "/" + key + "/units"
	var before []model.UnitStatus
	if err := bench.Get(ctx, b.Addr(), b.Host.Timeout(), path, &before); err != nil {
		return 0, err
	}
	began := time.Now()
	if _, err := bench.Send(ctx, b.Farm.Addr(), b.Host.Timeout(), fasthttp.MethodPost, "/c/"+before[0].Cluster+"/sim/units/"+before[0].ID+"/crash", nil); err != nil {
		return 0, err
	}
	err := b.Until(ctx, "a crash is recorded", 10*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
		var now []model.UnitStatus
		err := c.GetJSON(ctx, path, &now)
		return err == nil && (now[0].Phase != model.UnitRunning || now[0].GridPod != before[0].GridPod), "", err
	})
	return time.Since(began), err
}
