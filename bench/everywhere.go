package bench

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"
)

// everywhereOptions describes one persistent class at every site, in a fleet and in a tenth of it.
type everywhereOptions struct {
	whole OrchestrateOptions
	wave  string
}

func suiteEverywhere() everywhereOptions {
	o := suiteWatched().whole
	o.Clusters, o.Deployments, o.UnitsEach, o.Settle = 500, 1, 1, 30*time.Second
	return everywhereOptions{whole: o, wave: "10%"}
}

func smokeEverywhere() everywhereOptions {
	o := smokePlatform().whole
	o.Deployments, o.UnitsEach, o.Settle = 1, 1, 0
	return everywhereOptions{whole: o, wave: "100%"}
}

// everywhereCosts are measured for both sizes. The other figures concern the whole fleet.
var everywhereCosts = [4]Figure{
	{Name: "leader CPU for the first deployment", Unit: "s"}, {Name: "Raft log for the first deployment", Unit: "KiB"},
	{Name: "leader CPU for a rollout", Unit: "s"}, {Name: "Raft log for a rollout", Unit: "KiB"},
}

const (
	everywhereMemory  = "leader peak memory"
	everywhereOneMore = "calls to other clusters for one more site"
)

// Validate implements Experiment.
func (o everywhereOptions) Validate() error { return o.whole.Validate() }

func (o everywhereOptions) describe() Run { return o.whole.describe("everywhere", 1) }

func (o everywhereOptions) measure(ctx context.Context, x *experiment) error {
	sizes := [2]int{o.whole.Clusters / 10, o.whole.Clusters}
	var costs [2][]float64
	for i, sites := range sizes {
		if _, err := x.host.conduct(Run{Name: x.run.Name}, func(turn *experiment) error {
			fleet := o.whole
			fleet.Clusters = sites + 1 // the last one is registered later
			b, err := turn.startOrchestration(ctx, fleet)
			if err != nil {
				return err
			}
			b.options.Clusters = sites
			peak, err := peakMemory(ctx, b.local.Processes(), func() (err error) {
				costs[i], err = o.rollTwice(ctx, b)
				return err
			})
			if err != nil || i == 0 {
				return err
			}
			x.figure(Figure{Name: everywhereMemory, Value: peak, Unit: "MiB", Note: "without mapped files; the clusters are connected directly"})
			calls, err := b.addSite(ctx)
			x.figure(Figure{Name: everywhereOneMore, Value: calls, Unit: "calls", Note: "without probes, watches and the lists of drift"})
			return err
		}); err != nil {
			return err
		}
	}
	for n, f := range everywhereCosts {
		x.figure(Figure{
			Name: f.Name + ", large over small", Value: costs[1][n] / costs[0][n], Unit: "×",
			Note: fmt.Sprintf("%.2f against %.2f %s", costs[1][n], costs[0][n], f.Unit),
		})
	}
	return nil
}

// rollTwice deploys the class and then a new image, and returns everywhereCosts.
func (o everywhereOptions) rollTwice(ctx context.Context, b *orchestration) (costs []float64, err error) {
	c := b.connect()
	defer c.close()
	if err := b.registerClusters(ctx); err != nil {
		return nil, err
	}
	for revision := uint64(1); revision <= 2; revision++ {
		before, err := logBytes(ctx, c)
		if err != nil {
			return nil, err
		}
		cpu, err := b.cpuDuring(func() error {
			if err := b.applyShops(int(revision), fmt.Sprintf(`{"wave":%q}`, o.wave))(ctx); err != nil {
				return err
			}
			if err := b.awaitShops(ctx, revision, b.options.Clusters); err != nil {
				return err
			}
			return pause(ctx, b.options.Settle) // the last looks and the runtime states belong to the change
		})
		if err != nil {
			return nil, err
		}
		after, err := logBytes(ctx, c)
		if err != nil {
			return nil, err
		}
		costs = append(costs, cpu, (after-before)/1024)
	}
	return costs, nil
}

// logBytes returns the size of all log entries that a leader has proposed.
func logBytes(ctx context.Context, c *connection) (float64, error) {
	text, err := c.call(ctx, fasthttp.MethodGet, "/metrics", nil)
	sum, found := metricValue(text, "oprc_cluster_entry_size_bytes"+"_sum")
	if err == nil && !found {
		err = wrongf("GET /metrics", "the size of log entries is missing")
	}
	return sum, err
}

// addSite registers the farm's last cluster, and returns the calls to the others until the class runs there.
func (b *orchestration) addSite(ctx context.Context) (float64, error) {
	c, last := b.connect(), b.options.Clusters
	defer c.close()
	others := func() (calls float64, _ error) {
		for i := range last {
			var counts map[string]uint64
			name, _ := b.farm.cluster(i)
			if err := b.farm.get(ctx, "/c/"+name+"/sim/counts", &counts); err != nil {
				return 0, err
			}
			for call, n := range counts {
				if strings.HasPrefix(call, "kube-") && call != "kube-watch" || call == "deploy" || call == "status" || call == "delete" {
					calls += float64(n)
				}
			}
		}
		return calls, nil
	}
	before, err := others()
	if err == nil {
		_, err = c.call(ctx, fasthttp.MethodPost, clustersPath, b.farm.document(last))
	}
	if err == nil {
		err = b.awaitShops(ctx, 2, last+1)
	}
	if err != nil {
		return 0, err
	}
	after, err := others()
	return after - before, err
}
