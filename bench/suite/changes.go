package suite

import (
	"bytes"
	"cmp"
	"compress/gzip"
	"context"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/model"
)

// changesOptions describes shops behind agents, each of which sells once a minute.
type changesOptions struct {
	whole bench.OrchestrateOptions
	// minute is shorter in a smoke run. The sites sell for some minutes without collection, and then as long with it.
	minute  time.Duration
	minutes int
	// hurry is how much faster the minutes pass for a tenth of the sites.
	hurry int
	// rest is the time without writes before the first sale.
	rest time.Duration
}

func suiteChanges() changesOptions {
	return changesOptions{whole: suitePrices().whole, minute: time.Minute, minutes: 2, hurry: 10, rest: time.Minute}
}

func smokeChanges() changesOptions {
	return changesOptions{whole: smokePrices().whole, minute: time.Second, minutes: 1, hurry: 1}
}

const (
	changesDelay  = "p99 of the time until a sale is in a file"
	changesCPU    = "more leader CPU while changes are collected"
	changesMemory = "more leader memory while changes are collected"
	changesWrites = "writes through Raft while changes are collected"
	changesCost   = "more leader CPU, large over small"
)

// Validate implements bench.Experiment.
func (o changesOptions) Validate() error { return o.whole.Validate() }

// Describe implements bench.Experiment.
func (o changesOptions) Describe() bench.Run { return o.whole.Describe("changes", 1) }

// selling is what some minutes of sales have cost the leader. The sales go through it, with or without collection.
type selling struct {
	processors, peak, writes float64
	// soldAt has the time of each sale, by its number.
	soldAt []time.Time
}

// Measure implements bench.Experiment.
func (o changesOptions) Measure(ctx context.Context, x *bench.Trial) error {
	// With few sites, the collection costs less than the node's own noise. So their clock runs faster, until they
	// sell as often as the whole fleet does, and the cost is scaled back.
	few, hurried := max(1, o.whole.Clusters/10), o
	hurried.minute, hurried.minutes = o.minute/time.Duration(o.hurry), o.minutes*o.hurry
	small, _, err := hurried.collectAt(ctx, x, few)
	if err != nil {
		return err
	}
	large, figures, err := o.collectAt(ctx, x, o.whole.Clusters)
	for _, f := range append(figures, against(changesCost, 1000*large, 1000*small/float64(o.hurry), "ms/s")) {
		x.AddFigure(f)
	}
	return err
}

// collectAt measures with a new node, and also returns the processors that the collection adds.
func (o changesOptions) collectAt(ctx context.Context, x *bench.Trial, sites int) (processors float64, figures []bench.Figure, _ error) {
	_, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) error {
		fleet, dir := o.whole, filepath.Join(turn.Dir, "backups")
		fleet.Clusters = sites
		turn.Host.Env = append(slices.Clone(turn.Host.Env), "OPRC_BACKUP_DIRECTORY="+dir, "CRM_HEALTH_CHECK_INTERVAL="+(o.minute/20).String())
		b, err := openShops(ctx, turn, fleet, true)
		if err != nil {
			return err
		}
		var without, with selling
		var delays []float64
		err = bench.InOrder(ctx, b.runShops,
			// A rollout keeps the leader busy for another minute, which would hide the cost of the collection.
			func(ctx context.Context) error {
				return b.Host.Settle(ctx, b.Addr(), o.rest, b.Options.Limit)
			},
			func(ctx context.Context) (err error) { without, err = o.sell(ctx, b, "before"); return err },
			func(ctx context.Context) error { return o.beginCollection(ctx, b) },
			func(ctx context.Context) (err error) { with, err = o.sell(ctx, b, "sale"); return err },
			func(ctx context.Context) (err error) { delays, err = awaitSales(ctx, b, dir, with.soldAt); return err })
		if err != nil {
			return err
		}
		processors = max(with.processors-without.processors, 0.001)
		figures = []bench.Figure{
			{Name: changesDelay, Value: delays[len(delays)*99/100], Unit: "s", Note: fmt.Sprintf("%d sales; the median is %.0f s", len(delays), delays[len(delays)/2])},
			{Name: changesCPU, Value: processors, Unit: "s/s", Note: fmt.Sprintf("%.3f against %.3f", with.processors, without.processors)},
			{Name: changesMemory, Value: with.peak - without.peak, Unit: "MiB", Note: fmt.Sprintf("peaks of %.0f against %.0f", with.peak, without.peak)},
			{Name: changesWrites, Value: with.writes, Unit: "times"},
		}
		return nil
	})
	return processors, figures, err
}

// beginCollection waits until each site has the backup with which its changes begin.
func (o changesOptions) beginCollection(ctx context.Context, b *testbed) error {
	if err := b.applyBackups(ctx, 1, `,"changes":true`); err != nil {
		return err
	}
	return b.awaitBackups(ctx, "all sites are collected", o.minute/20, func(backup model.ObjectBackup) bool { return !backup.ChangesUntil.IsZero() })
}

// sell spreads the sales of all sites evenly over each minute. Each sale makes the object PREFIX-NUMBER.
func (o changesOptions) sell(ctx context.Context, b *testbed, prefix string) (s selling, _ error) {
	node, sites := b.Addr(), b.Options.Clusters
	if err := b.Host.Settle(ctx, node, b.Options.Settle, b.Options.Limit); err != nil {
		return s, err
	}
	before, err := b.Host.AppliedIndex(ctx, node)
	if err != nil {
		return s, err
	}
	began := time.Now()
	s.soldAt = make([]time.Time, o.minutes*sites)
	one := func(c *bench.Connection, n int) error {
		site, _ := b.Farm.Cluster(n % sites)
		if err := bench.Pause(ctx, time.Until(began.Add(o.minute*time.Duration(n+1)/time.Duration(sites)))); err != nil {
			return err
		}
		s.soldAt[n] = time.Now()
		_, err := c.Call(ctx, fasthttp.MethodPost, fmt.Sprintf("%s/invoke/add?cluster=%s&object=%s-%d", firstShopPath, site, prefix, n), nil)
		return err
	}
	cpu, err := b.cpuDuring(func() (err error) {
		s.peak, err = bench.PeakMemory(ctx, b.Local.Processes(), func() error { return b.ForEach(ctx, len(s.soldAt), one) })
		return err
	})
	after, unknown := b.Host.AppliedIndex(ctx, node)
	s.processors, s.writes = cpu/time.Since(began).Seconds(), float64(after-before)
	return s, cmp.Or(err, unknown)
}

var soldID = regexp.MustCompile(`"id":"sale-(\d+)"`)

// awaitSales returns the seconds that each sale took to its first file, sorted.
func awaitSales(ctx context.Context, b *testbed, dir string, soldAt []time.Time) (delays []float64, _ error) {
	isRead, hasArrived := map[string]bool{}, map[int]bool{}
	err := b.Until(ctx, "all sales are in a file", time.Second/4, func(*bench.Connection) (bool, string, error) {
		names, _ := filepath.Glob(filepath.Join(dir, "changes/*/*/*/*.jsonl.gz")) // the pattern is valid
		for _, name := range slices.DeleteFunc(names, func(name string) bool { return isRead[name] }) {
			lines, writtenAt, err := readChanges(name)
			if err != nil {
				return false, "", err
			}
			isRead[name] = true
			for _, match := range soldID.FindAllSubmatch(lines, -1) {
				if n, _ := strconv.Atoi(string(match[1])); !hasArrived[n] {
					hasArrived[n], delays = true, append(delays, writtenAt.Sub(soldAt[n]).Seconds())
				}
			}
		}
		return len(delays) == len(soldAt), bench.CountText(len(delays), "sale"), nil
	})
	slices.Sort(delays)
	return delays, err
}

func readChanges(name string) (lines []byte, writtenAt time.Time, _ error) {
	info, err := os.Stat(name)
	if err != nil {
		return nil, writtenAt, err
	}
	packed, unread := os.ReadFile(name)
	text, err := gzip.NewReader(bytes.NewReader(packed))
	if err = cmp.Or(unread, err); err == nil {
		lines, err = io.ReadAll(text)
	}
	return lines, info.ModTime(), err
}
