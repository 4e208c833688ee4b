package bench

import (
	"context"
	"fmt"
	"math"
	"syscall"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// starvedOptions describes a release to the shops by a leader that gets only a part of a processor.
type starvedOptions struct {
	whole OrchestrateOptions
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
	o.Clusters = 3
	return starvedOptions{whole: o, share: 0.5, lasts: time.Second}
}

// The figures that have a promise.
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

// Validate implements Experiment.
func (o starvedOptions) Validate() error { return o.whole.Validate() }

func (o starvedOptions) describe() Run { return o.whole.describe("starved leader", 1) }

func (o starvedOptions) measure(ctx context.Context, x *experiment) error {
	b, err := x.openShops(ctx, o.whole, true)
	if err != nil {
		return err
	}
	if err := inOrder(ctx, b.deployMovable, b.applyShops(1, impatientRollout)); err != nil {
		return err
	}
	if err := b.awaitShops(ctx, 1, o.whole.Clusters); err != nil {
		return err
	}
	node, leastLag := b.local.nodes[0], math.Inf(1)
	var death time.Time
	err = alongside(ctx, func(running context.Context) error { return node.throttle(running, o.share) }, func() error {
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
	x.figure(Figure{Name: starvedLag, Value: leastLag, Unit: "s/s", Note: "OprcLeaderBusy fires above 0.3"})
	found, err := b.awaitLastUnhealthy(ctx)
	if err != nil {
		return err
	}
	if found.Before(death) {
		return wrongf("the last site", "it was Unhealthy while it answered")
	}
	x.figure(Figure{Name: starvedFound, Value: found.Sub(death).Seconds(), Unit: "s"})
	if err := b.awaitShops(ctx, 2, o.whole.Clusters-1); err != nil {
		return err
	}
	harm, err := b.countEvents(ctx, "RolloutFailed", "RolledBack", "Evicted", "ClusterUnhealthy")
	x.figure(Figure{Name: starvedHarm, Value: harm - 1, Unit: "times"}) // one site is dead indeed
	return err
}

// deployMovable creates a deployment with failover for each class of the shops. Each may use two sites, but
// not the last one.
func (b *orchestration) deployMovable(ctx context.Context) error {
	c := b.connect()
	defer c.close()
	for i := range b.options.Deployments {
		one, _ := b.farm.cluster(i % (b.options.Clusters - 2))
		other, _ := b.farm.cluster(b.options.Clusters - 2)
		if err := b.create(ctx, c, deploymentName(i), fmt.Sprintf(`"target_envs":[%q,%q],%s`, one, other, impatientFailover)); err != nil {
			return err
		}
	}
	return b.until(ctx, "the deployments with failover run", 100*time.Millisecond, running(ctx, deploymentName, 0, b.options.Deployments))
}

// lagDuring returns the rate of the leader's lag in a period, as Prometheus would compute it.
func (b *orchestration) lagDuring(ctx context.Context, period time.Duration) (float64, error) {
	c := b.connect()
	defer c.close()
	var lag [2]float64
	began := time.Now()
	for i := range lag {
		if err := pause(ctx, time.Until(began.Add(time.Duration(i)*period))); err != nil {
			return 0, err
		}
		text, err := c.call(ctx, fasthttp.MethodGet, "/metrics", nil)
		if err != nil {
			return 0, err
		}
		lag[i], _ = metricValue(text, "oprc_crm_leader_lag_seconds_total")
	}
	return (lag[1] - lag[0]) / time.Since(began).Seconds(), nil
}

// awaitLastUnhealthy returns when the last site became Unhealthy.
func (b *orchestration) awaitLastUnhealthy(ctx context.Context) (time.Time, error) {
	name, _ := b.farm.cluster(b.options.Clusters - 1)
	var cluster model.ClusterInfo
	err := b.until(ctx, "the dead site is found", 250*time.Millisecond, func(c *connection) (bool, string, error) {
		err := c.getJSON(ctx, clustersPath+"/"+name, &cluster)
		return cluster.Health.Status == model.ClusterUnhealthy && cluster.Health.Since != nil, cluster.Health.Status, err
	})
	if err != nil {
		return time.Time{}, err
	}
	return *cluster.Health.Since, nil
}

// throttle stops the child whenever it has used more than a share of a processor, until ctx ends. A control
// group does the same, but only root may create one.
func (c *child) throttle(ctx context.Context, share float64) error {
	process, began := c.cmd.Process, time.Now()
	defer func() { _ = process.Signal(syscall.SIGCONT) }() // it may have exited
	before, err := readCPU(process.Pid)
	for used := before; err == nil && pause(ctx, clockTick) == nil; used, err = readCPU(process.Pid) {
		signal := syscall.SIGCONT
		if (used - before).Seconds() > share*time.Since(began).Seconds() {
			signal = syscall.SIGSTOP
		}
		if err := process.Signal(signal); err != nil {
			return fmt.Errorf("throttle %s: %w", c.cfg.name, err)
		}
	}
	return err
}
