package suite

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"time"

	"github.com/valyala/fasthttp"
	"golang.org/x/sync/errgroup"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// salesOptions describes the backups of shops behind agents, each with a year of receipts.
type salesOptions struct {
	whole bench.OrchestrateOptions
	// year and day are numbers of receipts. Every tenth site is behind the link thin.
	year, day int
	thin      linkShape
}

func suiteSales() salesOptions {
	o := suiteObjectBackups().whole
	o.Clusters, o.Limit = 30, 30*time.Minute
	return salesOptions{whole: o, year: 100_000, day: 300, thin: linkShape{oneWay: 300 * time.Millisecond, up: 8 * time.Microsecond, down: 1600 * time.Nanosecond}}
}

func smokeSales() salesOptions {
	return salesOptions{whole: smokeObjectBackups().whole, year: 20, day: 2, thin: linkShape{oneWay: oneWay}}
}

const (
	salesCPU    = "leader CPU for a site, a day's backup"
	salesBytes  = "traffic of a site, a day's backup"
	salesMemory = "leader peak memory during the backups"
)

// Validate implements bench.Experiment.
func (o salesOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o salesOptions) Describe() bench.Run { return o.whole.Describe("sales", 1) }

// Measure implements bench.Experiment.
func (o salesOptions) Measure(ctx context.Context, x *bench.Trial) error {
	x.Host.Env = append(slices.Clone(x.Host.Env), "OPRC_BACKUP_DIRECTORY="+filepath.Join(x.Dir, "backups"))
	b, err := startTestbed(ctx, x, o.whole)
	links, addrs := make([]link, o.whole.Clusters), make([]string, o.whole.Clusters)
	for i := 0; err == nil && i < len(links); i++ {
		addrs[i], err = b.startLink(ctx, b.Addr(), &links[i])
	}
	if err == nil {
		err = b.startAgentsAt(ctx, addrs)
	}
	if err == nil {
		err = b.runShops(ctx)
	}
	if err == nil {
		err = o.sell(ctx, b, 0, o.year)
	}
	if err != nil {
		return err
	}
	for i := 0; i < len(links); i += 10 {
		links[i].shape.Store(&o.thin)
	}
	// The schedule makes the first backups at once. A release does the same for the next ones.
	peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() error {
		return bench.InOrder(ctx,
			func(ctx context.Context) error { return o.backUp(ctx, b, links, "the first backup", 1, o.year) },
			func(ctx context.Context) error { return o.sell(ctx, b, o.year, o.year+o.day) },
			func(ctx context.Context) error { return o.backUp(ctx, b, links, "a day's backup", 2, o.year+o.day) })
	})
	x.AddFigure(bench.Figure{Name: salesMemory, Value: peak, Unit: "MiB"})
	return err
}

// sell imports some receipts at each site.
func (o salesOptions) sell(ctx context.Context, b *testbed, from, to int) error {
	const sitesAtOnce = 2
	selling, ctx := errgroup.WithContext(ctx)
	selling.SetLimit(sitesAtOnce)
	for ; from < to && ctx.Err() == nil; from += model.MaxObjectsPerRequest {
		var lines []byte
		for n := from; n < min(to, from+model.MaxObjectsPerRequest); n++ {
			lines = appendReceipt(lines, n)
		}
		for site := range o.whole.Clusters {
			name, _ := b.Farm.Cluster(site)
			selling.Go(func() error { return o.importAt(ctx, b, name, lines) })
		}
	}
	return selling.Wait()
}

func (o salesOptions) importAt(ctx context.Context, b *testbed, site string, lines []byte) error {
	var result model.ImportResult
	answer, err := bench.Send(ctx, b.Addr(), o.whole.Limit, fasthttp.MethodPost, firstShopPath+"/import?cluster="+site, lines)
	if err == nil {
		err = json.Unmarshal(answer, &result)
	}
	if len(result.Failed) > 0 {
		return fmt.Errorf("%s refuses a receipt: %s", site, result.Failed[0].Message)
	}
	return err
}

// appendReceipt appends a line of about 470 bytes. Its products repeat, and its payment is random.
func appendReceipt(lines []byte, n int) []byte {
	random := rand.New(rand.NewPCG(uint64(n), 0))
	lines = fmt.Appendf(lines, `{"id":"r-%08d","entries":{"head":{"at":%d,"till":%d},"lines":[`, n, 1_800_000_000+144*n, random.IntN(4))
	for range 4 {
		product := random.IntN(1 + random.IntN(3000))
		lines = fmt.Appendf(lines, `{"sku":"70%011d","name":"product number %d","cents":%d,"qty":1},`, 7919*product, product, product%200*10+9)
	}
	return fmt.Appendf(lines[:len(lines)-1], `],"payment":{"method":"card","currency":"EUR","ref":"%016x"},"status":"paid"}}`+"\n", random.Uint64())
}

// backUp applies a version of the class, and measures until each site has a backup of so many objects.
func (o salesOptions) backUp(ctx context.Context, b *testbed, links []link, what string, version, objects int) error {
	traffic := func() (bytes int64) {
		for i := range links {
			bytes += links[i].bytes.Swap(0)
		}
		return bytes
	}
	traffic()
	began, sites := time.Now(), float64(len(links))
	cpu, err := b.cpuDuring(func() error {
		if err := b.applyBackups(ctx, version, `,"before_change":true`); err != nil {
			return err
		}
		return b.awaitBackups(ctx, "all sites have "+what, 250*time.Millisecond, func(backup model.ObjectBackup) bool { return backup.Objects == objects })
	})
	b.AddFigure(bench.Figure{Name: "time for all sites, " + what, Value: time.Since(began).Seconds(), Unit: "s"})
	b.AddFigure(bench.Figure{Name: "leader CPU for a site, " + what, Value: cpu / sites, Unit: "s"})
	b.AddFigure(bench.Figure{Name: "traffic of a site, " + what, Value: float64(traffic()) / sites / 1000, Unit: "KB"})
	return err
}
