package suite

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
)

// everywhereOptions describes one persistent class at every site, in a fleet and in a tenth of it.
type everywhereOptions struct {
	whole bench.OrchestrateOptions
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
var everywhereCosts = [4]bench.Figure{
	{Name: "leader CPU for the first deployment", Unit: "s"}, {Name: "Raft log for the first deployment", Unit: "KiB"},
	{Name: "leader CPU for a rollout", Unit: "s"}, {Name: "Raft log for a rollout", Unit: "KiB"},
}

const (
	everywhereMemory  = "leader peak memory"
	everywhereOneMore = "calls to other clusters for one more site"
)

// Validate implements bench.Experiment.
func (o everywhereOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o everywhereOptions) Describe() bench.Run { return o.whole.Describe("everywhere", 1) }

// Measure implements bench.Experiment.
func (o everywhereOptions) Measure(ctx context.Context, x *bench.Trial) error {
	sizes := [2]int{o.whole.Clusters / 10, o.whole.Clusters}
	var costs [2][]float64
	for i, sites := range sizes {
		if _, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) error {
			fleet := o.whole
			fleet.Clusters = sites + 1 // the last one is registered later
			b, err := startTestbed(ctx, turn, fleet)
			if err != nil {
				return err
			}
			b.Options.Clusters = sites
			peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() (err error) {
				costs[i], err = o.rollTwice(ctx, b)
				return err
			})
			if err != nil || i == 0 {
				return err
			}
			x.AddFigure(bench.Figure{Name: everywhereMemory, Value: peak, Unit: "MiB", Note: "without mapped files; the clusters are connected directly"})
			calls, err := b.addSite(ctx)
			x.AddFigure(bench.Figure{Name: everywhereOneMore, Value: calls, Unit: "calls", Note: "without probes, watches and the lists of drift"})
			return err
		}); err != nil {
			return err
		}
	}
	for n, f := range everywhereCosts {
		x.AddFigure(bench.Figure{
			Name: f.Name + ", large over small", Value: costs[1][n] / costs[0][n], Unit: "×",
			Note: fmt.Sprintf("%.2f against %.2f %s", costs[1][n], costs[0][n], f.Unit),
		})
	}
	return nil
}

// rollTwice deploys the class and then a new image, and returns everywhereCosts.
func (o everywhereOptions) rollTwice(ctx context.Context, b *testbed) (costs []float64, err error) {
	c := b.Connect()
	defer c.Close()
	if err := b.RegisterClusters(ctx); err != nil {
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
			if err := b.awaitShops(ctx, revision, b.Options.Clusters); err != nil {
				return err
			}
			return bench.Pause(ctx, b.Options.Settle) // the last looks and the runtime states belong to the change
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
func logBytes(ctx context.Context, c *bench.Connection) (float64, error) {
	text, err := c.Call(ctx, fasthttp.MethodGet, "/metrics", nil)
	sum, found := bench.MetricValue(text, "oprc_cluster_entry_size_bytes"+"_sum")
	if err == nil && !found {
		err = bench.Wrongf("GET /metrics", "the size of log entries is missing")
	}
	return sum, err
}

// addSite registers the farm's last cluster, and returns the calls to the others until the class runs there.
func (b *testbed) addSite(ctx context.Context) (float64, error) {
	c, last := b.Connect(), b.Options.Clusters
	defer c.Close()
	others := func() (calls float64, _ error) {
		for i := range last {
			var counts map[string]uint64
			name, _ := b.Farm.Cluster(i)
			if err := b.Farm.Get(ctx, "/c/"+name+"/sim/counts", &counts); err != nil {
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
		_, err = c.Call(ctx, fasthttp.MethodPost, bench.ClustersPath, b.Farm.Document(last))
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
