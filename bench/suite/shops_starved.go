package suite

import (
	"context"
	"fmt"
	"math"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// starvedOptions describes a release to the shops by a leader that gets only a part of a processor.
type starvedOptions struct {
	whole bench.OrchestrateOptions
	// share is that part, and lasts is for how long. The last site hangs from the end of the first fifth.
	share float64
	lasts time.Duration
}

func suiteStarved() starvedOptions {
	o := suiteShops(true).whole
	o.Clusters = 300
	return starvedOptions{whole: o, share: 0.1, lasts: 5 * time.Minute}
}

func smokeStarved() starvedOptions {
	o := smokeShops(true).whole
	// The next probe of a site and its grace period alone take about a minute, so wait as long as the goal allows.
	o.Clusters, o.Limit = 3, 4*time.Minute
	return starvedOptions{whole: o, share: 0.5, lasts: time.Second}
}

// The figures that have a goal.
const (
	starvedHarm  = "failed rollouts, rollbacks, moves and wrongly Unhealthy clusters"
	starvedLag   = "least lag in a fifth of the time"
	starvedFound = "from a site's death until it is Unhealthy"
)

const (
	// These are far shorter than the defaults, which a few minutes of starving would not test.
	impatientRollout  = `{"on_failure":"rollback","progress_deadline":"1m"}`
	impatientFailover = `"placement":{"clusters":1},"failover":{"enabled":true,"toleration":"10s"}`
)

// Validate implements bench.Experiment.
func (o starvedOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o starvedOptions) Describe() bench.Run { return o.whole.Describe("starved leader", 1) }

// Measure implements bench.Experiment.
func (o starvedOptions) Measure(ctx context.Context, x *bench.Trial) error {
	b, err := openShops(ctx, x, o.whole, true)
	if err != nil {
		return err
	}
	if err := bench.InOrder(ctx, b.deployMovable, b.applyShops(1, impatientRollout)); err != nil {
		return err
	}
	if err := b.awaitShops(ctx, 1, o.whole.Clusters); err != nil {
		return err
	}
	leastLag := math.Inf(1)
	var death time.Time
	err = bench.Alongside(ctx, func(running context.Context) error { return b.Local.Throttle(running, 0, o.share) }, func() error {
		if err := b.applyShops(2, impatientRollout)(ctx); err != nil {
			return err
		}
		for fifth := range 5 {
			lag, err := b.lagDuring(ctx, o.lasts/5)
			if leastLag = min(leastLag, lag); err == nil && fifth == 0 {
				death, err = time.Now(), b.fault(ctx, `{"hang":true}`)
			}
			if err != nil {
				return err
			}
		}
		return nil
	})
	if err != nil {
		return err
	}
	x.AddFigure(bench.Figure{Name: starvedLag, Value: leastLag, Unit: "s/s", Note: "OprcLeaderBusy fires above 0.3"})
	found, err := b.awaitLastUnhealthy(ctx)
	if err != nil {
		return err
	}
	if found.Before(death) {
		return bench.Wrongf("the last site", "it was Unhealthy while it answered")
	}
	x.AddFigure(bench.Figure{Name: starvedFound, Value: found.Sub(death).Seconds(), Unit: "s"})
	if err := b.awaitShops(ctx, 2, o.whole.Clusters-1); err != nil {
		return err
	}
	harm, err := b.countEvents(ctx, "RolloutFailed", "RolledBack", "Evicted", "ClusterUnhealthy")
	x.AddFigure(bench.Figure{Name: starvedHarm, Value: harm - 1, Unit: "times"}) // one site is dead indeed
	return err
}

// deployMovable creates a deployment with failover for each class of the shops. Each may use two sites, but
// not the last one.
func (b *testbed) deployMovable(ctx context.Context) error {
	c := b.Connect()
	defer c.Close()
	for i := range b.Options.Deployments {
		one, _ := b.Farm.Cluster(i % (b.Options.Clusters - 2))
		other, _ := b.Farm.Cluster(b.Options.Clusters - 2)
		if err := b.Create(ctx, c, bench.DeploymentName(i), fmt.Sprintf(`"target_envs":[%q,%q],%s`, one, other, impatientFailover)); err != nil {
			return err
		}
	}
	return b.Until(ctx, "the deployments with failover run", 100*time.Millisecond, bench.AllRunning(ctx, bench.DeploymentName, 0, b.Options.Deployments))
}

// lagDuring returns the rate of the leader's lag in a period, as Prometheus would compute it.
func (b *testbed) lagDuring(ctx context.Context, period time.Duration) (float64, error) {
	c := b.Connect()
	defer c.Close()
	var lag [2]float64
	began := time.Now()
	for i := range lag {
		if err := bench.Pause(ctx, time.Until(began.Add(time.Duration(i)*period))); err != nil {
			return 0, err
		}
		text, err := c.Call(ctx, fasthttp.MethodGet, "/metrics", nil)
		if err != nil {
			return 0, err
		}
		lag[i], _ = bench.MetricValue(text, "oprc_crm_leader_lag_seconds_total")
	}
	return (lag[1] - lag[0]) / time.Since(began).Seconds(), nil
}

// awaitLastUnhealthy returns when the last site became Unhealthy.
func (b *testbed) awaitLastUnhealthy(ctx context.Context) (time.Time, error) {
	name, _ := b.Farm.Cluster(b.Options.Clusters - 1)
	var cluster model.ClusterInfo
	err := b.Until(ctx, "the dead site is found", 250*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
		err := c.GetJSON(ctx, bench.ClustersPath+"/"+name, &cluster)
		return cluster.Health.Status == model.ClusterUnhealthy && cluster.Health.Since != nil, cluster.Health.Status, err
	})
	if err != nil {
		return time.Time{}, err
	}
	return *cluster.Health.Since, nil
}
