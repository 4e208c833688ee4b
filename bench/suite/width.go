package suite

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/bench"
	"github.com/oprc/oprc-pm/httpapi/client"
	"github.com/oprc/oprc-pm/model"
)

// widthOptions describes the search for slow corners: everything that lists, applies, plans, waits, exports or promotes
// runs at a tenth of a size and at the whole size. Nothing may grow much faster than the work.
type widthOptions struct {
	// packages is the size of the catalogue, and sites is the size of the fleet to which one class is released.
	packages, sites int
	// seed decides the documents.
	seed uint64
	// enough is the processor time for which cheap work is repeated. The kernel counts it in steps of 10 ms, and one
	// garbage collection of a large node takes a few tenths of a second.
	enough time.Duration
}

func suiteWidth() widthOptions {
	return widthOptions{packages: 10_000, sites: 1000, enough: 1500 * time.Millisecond}
}

func smokeWidth() widthOptions { return widthOptions{packages: 20, sites: 20} }

// widthStep measures the width with the seed of the suite, or with a new one.
func widthStep(ctx context.Context, s *suite) error {
	o := suiteWidth()
	if s.options.Smoke {
		o = smokeWidth()
	}
	o.seed = s.options.Seed
	if o.seed == 0 {
		o.seed = 1 + rand.Uint64N(1e9)
	}
	return s.host.PerformInto(ctx, o, s.report)
}

const (
	// widthGoal is the promised growth of processor time, memory and requests for ten times the work.
	widthGoal = 13
	// widthWorst names the figure with the largest growth of all.
	widthWorst = "the largest growth for ten times the work"
	// catalogueClusters is the number of clusters over which the deployments of the catalogue are spread.
	catalogueClusters = 10
	// maxRepeats limits how often cheap work is repeated.
	maxRepeats = 30
)

// Validate implements bench.Experiment.
func (o widthOptions) Validate() error {
	if err := bench.CheckRange("number of packages", o.packages, 20, 10_000); err != nil {
		return err
	}
	return bench.CheckRange("number of sites", o.sites, 20, 10_000)
}

// Describe implements bench.Experiment.
func (o widthOptions) Describe() bench.Run {
	return bench.Run{Name: "width, 1 node", Clients: 1, Settings: bench.SettingsOf(map[string]any{"packages": o.packages, "sites": o.sites, "seed": o.seed})}
}

// Measure implements bench.Experiment.
func (o widthOptions) Measure(ctx context.Context, x *bench.Trial) error {
	x.Host.Logf("%s: the seed is %d", x.Run.Name, o.seed)
	worst := bench.Figure{Name: widthWorst, Unit: "×", Most: bench.Bound(widthGoal)}
	for _, a := range []axis{
		{"packages", catalogueWork(), size{catalogueClusters, o.packages / 10}, size{catalogueClusters, o.packages}},
		{"sites", fleetWork(), size{clusters: o.sites / 10}, size{clusters: o.sites}},
	} {
		err := o.withBed(ctx, x, a.small, func(small *widthBed) error {
			return o.withBed(ctx, x, a.large, func(large *widthBed) error {
				for _, w := range a.work {
					growth, err := o.growthOf(ctx, w, small, large)
					if err != nil {
						return fmt.Errorf("%s: %w", w.name, err)
					}
					growth.Name = a.name + ": " + w.name
					x.AddFigure(growth)
					if growth.Value > worst.Value {
						worst.Value, worst.Note = growth.Value, growth.Name
					}
				}
				return nil
			})
		})
		if err != nil {
			return err
		}
	}
	x.AddFigure(worst)
	return nil
}

// axis is a way in which the work grows.
type axis struct {
	name         string
	work         []work
	small, large size
}

type size struct{ clusters, packages int }

// growthOf measures some work at both sizes. They take turns, because the speed of a shared machine changes within minutes.
func (o widthOptions) growthOf(ctx context.Context, w work, small, large *widthBed) (bench.Figure, error) {
	var few, many cost
	for many.runs == 0 || !w.changes && many.runs < maxRepeats && many.node+many.caller < o.enough.Seconds() {
		// The small size runs before and after the large one, since a short run varies more.
		for i, b := range []*widthBed{small, large, small} {
			sum := &few
			if b == large {
				sum = &many
			} else if w.changes && i > 0 {
				break
			}
			if err := b.addCost(ctx, w, sum); err != nil {
				return bench.Figure{}, err
			}
		}
	}
	few, many = few.mean(), many.mean()
	return bench.Figure{Value: many.over(few), Unit: "×", Most: bench.Bound(widthGoal), Note: fmt.Sprintf("%s; for a tenth, %s", many, few)}, nil
}

// cost is what some runs of the same work have cost.
type cost struct {
	runs float64
	// node and caller are processor seconds. The caller is the command, or the program that calls the API.
	node, caller float64
	// memory is the node's peak in MiB, without mapped files.
	memory            float64
	requests, entries float64
}

// mean returns the cost of one run.
func (c cost) mean() cost {
	return cost{runs: 1, node: c.node / c.runs, caller: c.caller / c.runs, memory: c.memory, requests: c.requests / c.runs, entries: c.entries / c.runs}
}

// over returns how much c has grown from small, in whatever has grown most.
func (c cost) over(small cost) float64 {
	const leastCPU = 1e-4 // a figure of 0 is below the kernel's resolution
	return max((c.node+c.caller)/max(small.node+small.caller, leastCPU), c.memory/max(small.memory, 1), c.requests/max(small.requests, 1))
}

func (c cost) String() string {
	return fmt.Sprintf("%.3f s at the node and %.3f s in the caller, %.0f MiB, %.0f requests, %.0f log entries", c.node, c.caller, c.memory, c.requests, c.entries)
}

// widthBed is a node with simulated clusters, and the files that are applied to it.
type widthBed struct {
	*testbed
	api *client.Client
	// commandCPU is the processor time of all commands that have ended.
	commandCPU time.Duration
	// ownLists counts the lists that awaitRollouts has asked for, which are no part of the work.
	ownLists float64
}

// withBed calls fn with a new node that has its clusters.
func (o widthOptions) withBed(ctx context.Context, x *bench.Trial, s size, fn func(*widthBed) error) error {
	_, err := x.Host.Conduct(bench.Run{Name: x.Run.Name}, func(turn *bench.Trial) (err error) {
		fleet := bench.DefaultOrchestrateOptions()
		fleet.Clusters = s.clusters
		b := new(widthBed)
		if b.testbed, err = startTestbed(ctx, turn, fleet); err != nil {
			return err
		}
		if b.api, err = client.New(client.Config{Servers: []string{b.server()}, Timeout: fleet.Limit, AttemptTimeout: fleet.Limit}); err != nil {
			return err
		}
		defer b.api.Close()
		if err := errors.Join(b.writeFiles(o.seed, s.packages), b.RegisterClusters(ctx)); err != nil {
			return err
		}
		return fn(b)
	})
	return err
}

func (b *widthBed) server() string { return "http://" + b.Addr() }

// addCost does some work once, and adds its cost to sum. The cost of a change includes what the node does for it afterwards.
func (b *widthBed) addCost(ctx context.Context, w work, sum *cost) error {
	before, err := b.counters(ctx)
	if err != nil {
		return err
	}
	peak, err := bench.PeakMemory(ctx, b.Local.Processes(), func() error {
		callers := bench.SelfCPU() + b.commandCPU
		node, _, err := bench.CPUSeconds(b.Local.Processes(), func() error {
			if err := w.run(ctx, b); err != nil || !w.changes {
				return err
			}
			return b.awaitRollouts(ctx)
		})
		sum.node += node
		sum.caller += (bench.SelfCPU() + b.commandCPU - callers).Seconds()
		return err
	})
	if err != nil {
		return err
	}
	after, err := b.counters(ctx)
	sum.runs++
	sum.memory = max(sum.memory, peak)
	sum.requests += after.requests - before.requests
	sum.entries += after.entries - before.entries
	return err
}

// awaitRollouts waits until the node has stopped writing and all deployments run. A pause in the writes alone proves
// nothing, because a slow sync or a slow cluster causes one too. It comes first so that the list is rarely needed twice.
func (b *widthBed) awaitRollouts(ctx context.Context) error {
	return b.Until(ctx, "all deployments running", 100*time.Millisecond, func(c *bench.Connection) (bool, string, error) {
		if err := b.Host.Settle(ctx, b.Addr(), 300*time.Millisecond, b.Options.Limit); err != nil {
			return false, "", err
		}
		var all []model.DeploymentSummary
		b.ownLists++
		if err := c.GetJSON(ctx, bench.DeploymentsPath+"?view=summary", &all); err != nil {
			return false, "", err
		}
		for _, d := range all {
			if d.State != model.StateRunning {
				return false, d.Key + " is " + string(d.State), nil
			}
		}
		return true, "", nil
	})
}

// counters returns how many requests the node has served, apart from those of the measurement itself, and how many log
// entries it has applied.
func (b *widthBed) counters(ctx context.Context) (c cost, _ error) {
	index, err := b.Host.AppliedIndex(ctx, b.Addr())
	if err != nil {
		return c, err
	}
	c.entries, c.requests = float64(index), -b.ownLists
	text, err := bench.Send(ctx, b.Addr(), b.Host.Timeout(), "GET", "/metrics", nil)
	for line := range strings.Lines(string(text)) {
		name, _, _ := strings.Cut(line, " ")
		isOurs := strings.Contains(name, `route="listMembers"`) || strings.Contains(name, `route="metrics"`)
		if strings.HasPrefix(name, "oprc_http_requests_total{") && !isOurs {
			count, _ := bench.MetricValue([]byte(line), name)
			c.requests += count
		}
	}
	return c, err
}
