package suite

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// pricesOptions describes the publication of a price list to shops behind agents.
type pricesOptions struct {
	whole  bench.OrchestrateOptions
	prices int
	// rest is how long nothing changes afterwards. It includes a report of each guard.
	rest time.Duration
}

func suitePrices() pricesOptions {
	o := suiteShops(true).whole
	o.Deployments = 1
	return pricesOptions{whole: o, prices: 200, rest: 2 * time.Minute}
}

func smokePrices() pricesOptions {
	return pricesOptions{whole: smokeObjectBackups().whole, prices: 2, rest: 10 * time.Millisecond}
}

const (
	pricesTime   = "time until all sites have the prices"
	pricesMemory = "leader peak memory during the deliveries"
	pricesWrites = "writes through Raft at rest"
)

// Validate implements bench.Experiment.
func (o pricesOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o pricesOptions) Describe() bench.Run { return o.whole.Describe("prices", 1) }

// Measure implements bench.Experiment.
func (o pricesOptions) Measure(ctx context.Context, x *bench.Trial) error {
	x.Host.Env = append(slices.Clone(x.Host.Env), "OPRC_BACKUP_DIRECTORY="+filepath.Join(x.Dir, "backups"))
	b, err := openShops(ctx, x, o.whole, true)
	if err == nil {
		err = b.runShops(ctx)
	}
	if err != nil {
		return err
	}
	began := time.Now()
	peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() error { return o.publish(ctx, b) })
	if err != nil {
		return err
	}
	x.AddFigure(bench.Figure{Name: pricesTime, Value: time.Since(began).Seconds(), Unit: "s"})
	x.AddFigure(bench.Figure{Name: pricesMemory, Value: peak, Unit: "MiB"})
	node := b.Addr()
	if err := b.Host.Settle(ctx, node, o.whole.Settle, o.whole.Limit); err != nil {
		return err
	}
	before, err := b.Host.AppliedIndex(ctx, node)
	if err := cmp.Or(err, bench.Pause(ctx, o.rest)); err != nil {
		return err
	}
	after, err := b.Host.AppliedIndex(ctx, node)
	x.AddFigure(bench.Figure{Name: pricesWrites, Value: float64(after - before), Unit: "times", Note: "in " + o.rest.String()})
	return err
}

// publish waits until all guards have reported the prices, and then reads the last price at the last site.
func (o pricesOptions) publish(ctx context.Context, b *testbed) error {
	var lines []byte
	for n := range o.prices {
		lines = fmt.Appendf(lines, `{"id":"p-%d","entries":{"price":%d}}`+"\n", n+1, 10*n+9)
	}
	if _, err := bench.Send(ctx, b.Addr(), o.whole.Limit, fasthttp.MethodPut, firstShopPath+"/publications/prices", lines); err != nil {
		return err
	}
	return b.Until(ctx, "all sites have the prices", time.Second, func(c *bench.Connection) (bool, string, error) {
		var all [1]model.PublicationStatus
		err := c.GetJSON(ctx, firstShopPath+"/publications", &all)
		if done := all[0].Sites - len(all[0].Lacking); done < o.whole.Clusters {
			return false, bench.CountText(done, "site"), err
		}
		last, _ := b.Farm.Cluster(o.whole.Clusters - 1)
		return true, "", c.GetJSON(ctx, fmt.Sprintf("%s/object?cluster=%s&id=p-%d", firstShopPath, last, o.prices), new(model.Object))
	})
}
