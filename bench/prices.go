package bench

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/model"
)

// pricesOptions describes the publication of a price list to shops behind agents.
type pricesOptions struct {
	whole  OrchestrateOptions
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

// Validate implements Experiment.
func (o pricesOptions) Validate() error { return o.whole.Validate() }

func (o pricesOptions) describe() Run { return o.whole.describe("prices", 1) }

func (o pricesOptions) measure(ctx context.Context, x *experiment) error {
	x.host.Env = append(slices.Clone(x.host.Env), "OPRC_BACKUP_DIRECTORY="+filepath.Join(x.dir, "backups"))
	b, err := x.openShops(ctx, o.whole, true)
	if err == nil {
		err = b.runShops(ctx)
	}
	if err != nil {
		return err
	}
	began := time.Now()
	peak, err := peakMemory(ctx, b.local.Processes(), func() error { return o.publish(ctx, b) })
	if err != nil {
		return err
	}
	x.figure(Figure{Name: pricesTime, Value: time.Since(began).Seconds(), Unit: "s"})
	x.figure(Figure{Name: pricesMemory, Value: peak, Unit: "MiB"})
	node := b.addr()
	if err := b.host.settle(ctx, node, o.whole.Settle, o.whole.Limit); err != nil {
		return err
	}
	before, err := b.host.appliedIndex(ctx, node)
	if err := cmp.Or(err, pause(ctx, o.rest)); err != nil {
		return err
	}
	after, err := b.host.appliedIndex(ctx, node)
	x.figure(Figure{Name: pricesWrites, Value: float64(after - before), Unit: "times", Note: "in " + o.rest.String()})
	return err
}

// publish waits until all guards have reported the prices, and then reads the last price at the last site.
func (o pricesOptions) publish(ctx context.Context, b *orchestration) error {
	var lines []byte
	for n := range o.prices {
		lines = fmt.Appendf(lines, `{"id":"p-%d","entries":{"price":%d}}`+"\n", n+1, 10*n+9)
	}
	if _, err := send(ctx, b.addr(), o.whole.Limit, fasthttp.MethodPut, firstShopPath+"/publications/prices", lines); err != nil {
		return err
	}
	return b.until(ctx, "all sites have the prices", time.Second, func(c *connection) (bool, string, error) {
		var all [1]model.PublicationStatus
		err := c.getJSON(ctx, firstShopPath+"/publications", &all)
		if done := all[0].Sites - len(all[0].Lacking); done < o.whole.Clusters {
			return false, countText(done, "site"), err
		}
		last, _ := b.farm.cluster(o.whole.Clusters - 1)
		return true, "", c.getJSON(ctx, fmt.Sprintf("%s/object?cluster=%s&id=p-%d", firstShopPath, last, o.prices), new(model.Object))
	})
}
