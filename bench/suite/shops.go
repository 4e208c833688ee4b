package suite

import (
	"context"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// The shops are a fleet in which every site runs the same persistent classes. OrchestrateOptions.Deployments is
// the number of those classes.

// shopsOptions describes the first release to the shops, and to a tenth of them.
type shopsOptions struct {
	whole bench.OrchestrateOptions
	// agents puts the sites behind agents. Small changes are then made during the release. Otherwise the
	// release is repeated with a leader that is killed.
	agents bool
	// turns is how often each small change is made.
	turns int
	// aftermath is how long the leader takes to come to rest: a unit that runs gets two more polls and an inspection. A
	// long release includes most of those and a short one none, so the processor time of both counts until then.
	aftermath time.Duration
}

func suiteShops(agents bool) shopsOptions {
	o := suitePlatform().whole
	o.Clusters, o.Deployments, o.UnitsEach, o.Limit = 1000, 10, 1, 30*time.Minute
	return shopsOptions{whole: o, agents: agents, turns: 5, aftermath: 30 * time.Second}
}

func smokeShops(agents bool) shopsOptions {
	o := smokePlatform().whole
	o.Clusters, o.Deployments, o.UnitsEach, o.Settle = 2, 2, 1, 0
	return shopsOptions{whole: o, agents: agents, turns: 1}
}

// The figures that have a goal.
const (
	shopsTime     = "time until all run, large over small"
	shopsCPU      = "leader CPU until it is at rest, large over small"
	shopsFaults   = "rollouts that failed, and clusters that became Unhealthy"
	shopsFirst    = "time until the first site runs, over the whole time"
	shopsMemory   = "leader peak memory"
	shopsNew      = "a new deployment for one site, meanwhile over at rest"
	shopsRollback = "a rollback at one site, meanwhile over at rest"
	shopsKilled   = "time until all run, with a killed leader over without"
	shopsCost     = "leader CPU for a new unit"
)

// Validate implements bench.Experiment.
func (o shopsOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o shopsOptions) Describe() bench.Run {
	if o.agents {
		return o.whole.Describe("shops", 1)
	}
	return o.whole.Describe("direct shops", 1)
}

// Measure implements bench.Experiment.
func (o shopsOptions) Measure(ctx context.Context, x *bench.Trial) error {
	tenth := o.whole
	tenth.Clusters = max(1, tenth.Clusters/10)
	// A short release varies more, so it is measured before and after the long one.
	before, err := releaseToShops(ctx, x, tenth, o.agents, o.aftermath, nil)
	if err != nil {
		return err
	}
	var meanwhile func(*testbed) (func() error, error)
	if o.agents {
		meanwhile = func(b *testbed) (func() error, error) { return o.prepareSmallChanges(ctx, x, b) }
	}
	large, err := releaseToShops(ctx, x, o.whole, o.agents, o.aftermath, meanwhile)
	if err != nil {
		return err
	}
	after, err := releaseToShops(ctx, x, tenth, o.agents, o.aftermath, nil)
	if err != nil {
		return err
	}
	x.AddFigure(against(shopsTime, large.seconds, (before.seconds+after.seconds)/2, "s"))
	x.AddFigure(against(shopsCPU, large.cpu, (before.cpu+after.cpu)/2, "s"))
	x.AddFigure(against(shopsFirst, large.firstSite, large.seconds, "s"))
	x.AddFigure(bench.Figure{Name: shopsMemory, Value: large.peak, Unit: "MiB", Note: fmt.Sprintf("without mapped files; %.0f with a tenth of the sites", after.peak)})
	faults := before.faults + large.faults + after.faults
	defer func() { x.AddFigure(bench.Figure{Name: shopsFaults, Value: faults, Unit: "times"}) }()
	if o.agents {
		return nil
	}
	killed, err := releaseToShops(ctx, x, o.whole, false, 0, func(b *testbed) (func() error, error) {
		return func() error {
			if err := bench.Pause(ctx, time.Duration(large.seconds/2*float64(time.Second))); err != nil {
				return err
			}
			return b.Local.Restart(ctx)
		}, nil
	})
	if err == nil {
		x.AddFigure(against(shopsKilled, killed.seconds, large.seconds, "s"))
		faults += killed.faults
	}
	return err
}

// against returns the ratio of two measurements, with both in its note.
func against(name string, value, baseline float64, unit string) bench.Figure {
	return bench.Figure{Name: name, Value: bench.Quotient(value, baseline), Unit: "×", Note: fmt.Sprintf("%.1f against %.1f %s", value, baseline, unit)}
}

// prepareSmallChanges times two changes at the last site, and returns a function that times them again.
func (o shopsOptions) prepareSmallChanges(ctx context.Context, x *bench.Trial, b *testbed) (func() error, error) {
	site, _ := b.Farm.Cluster(o.whole.Clusters - 1)
	timed := func(key string, revision uint64, path string, body []byte) (float64, error) {
		began := time.Now()
		if err := b.post(ctx, path, body); err != nil {
			return 0, err
		}
		err := b.Until(ctx, key+" runs", 50*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
			var d model.Deployment
			err := c.GetJSON(ctx, bench.DeploymentsPath+"/"+key, &d)
			return d.Revision == revision && d.Condition == model.DeploymentRunning, string(d.Condition), err
		})
		return time.Since(began).Seconds(), err
	}
	deploy := func(key string, revision int) (float64, error) {
		return timed(key, uint64(revision), applyPath, persistentPackage(key, []string{key}, revision, fmt.Sprintf(`"target_envs":[%q]`, site)))
	}
	var created, rolledBack []float64
	turn := func(n int) error {
		key := fmt.Sprintf("small-%d", n)
		creation, err := deploy(key, 1)
		if err == nil {
			_, err = deploy(key, 2)
		}
		if err != nil {
			return err
		}
		rollback, err := timed(key, 3, bench.DeploymentsPath+"/"+key+"/rollback", nil)
		created, rolledBack = append(created, creation), append(rolledBack, rollback)
		return err
	}
	for n := range o.turns {
		if err := turn(n); err != nil {
			return nil, err
		}
	}
	return func() error {
		for n := range o.turns {
			if err := turn(o.turns + n); err != nil {
				return err
			}
		}
		x.AddFigure(against(shopsNew, bench.SpreadOf(created[o.turns:]).Median, bench.SpreadOf(created[:o.turns]).Median, "s"))
		x.AddFigure(against(shopsRollback, bench.SpreadOf(rolledBack[o.turns:]).Median, bench.SpreadOf(rolledBack[:o.turns]).Median, "s"))
		return nil
	}, nil
}
