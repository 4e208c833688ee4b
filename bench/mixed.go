package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// MixedOptions describes the loads that run at the same time.
type MixedOptions struct {
	// Nodes is the size of the control plane, and of the etcd that it is compared with.
	Nodes int
	// Documents is the number of documents to read and write, and Bytes the size of each.
	Documents, Bytes int
	// Mix is the closed loop; WritePercent of its operations are puts, the others gets.
	Mix          Load
	WritePercent int
	// Watchers receive every change. Limit is how long they may take to receive the last one.
	Watchers int
	Limit    time.Duration
	Turns    int
	// Rollouts describes the deployments for additional turns that measure only the control plane.
	// In those turns, RolloutRate deployments change per second.
	Rollouts    DeployOptions
	RolloutRate float64
}

// DefaultMixedOptions models a busy platform. Tools and runtimes read nine times for every deploy,
// a hundred of them watch to keep a copy of the state up to date, and the documents are six times
// the size of a processor's last-level cache. The run takes less than two minutes.
func DefaultMixedOptions() MixedOptions {
	o := MixedOptions{
		Nodes: 3, Documents: 100_000, Bytes: 2 << 10, WritePercent: 10, Watchers: 100, Limit: 30 * time.Second, Turns: 3,
		Mix:      Load{Clients: 64, Warmup: 500 * time.Millisecond, Duration: 4 * time.Second},
		Rollouts: DefaultDeployOptions(), RolloutRate: 20,
	}
	o.Rollouts.Clusters, o.Rollouts.Deployments = 20, 200
	return o
}

// SmokeMixedOptions returns options for a run of a few seconds.
func SmokeMixedOptions() MixedOptions {
	o := DefaultMixedOptions()
	o.Documents, o.Watchers, o.Turns = 300, 6, 1
	// Make sure that each turn has reads and writes, even on a slow machine.
	o.Mix, o.WritePercent = Load{Clients: 8, Warmup: 20 * time.Millisecond, Duration: time.Second}, 50
	o.Rollouts.Clusters, o.Rollouts.Deployments = 3, 5
	return o
}

// mostChangeRate is more changes per second than any server achieves. Space is reserved for that
// many, but unused space takes no memory.
const mostChangeRate = 50_000

// Validate implements Experiment.
func (o MixedOptions) Validate() error {
	err := validSize(o.Bytes)
	if o.Mix.Rate != 0 {
		err = errors.Join(err, errors.New("a mix has no fixed rate: it is a closed loop"))
	}
	if o.RolloutRate <= 0 || o.RolloutRate > 1000 {
		err = errors.Join(err, fmt.Errorf("rate is %g rollouts per second, must be more than 0 and at most 1000", o.RolloutRate))
	}
	return errors.Join(
		CheckRange("number of nodes", o.Nodes, 1, 9), CheckRange("number of packages", o.Documents, max(1, o.Mix.Clients), 1_000_000),
		CheckRange("percentage of writes", o.WritePercent, 1, 99), CheckRange("number of watchers", o.Watchers, 1, 10_000),
		CheckRange("number of turns", o.Turns, 1, 1000), CheckRange("number of deployments", o.Rollouts.Deployments, 1, 1000),
		longEnough("limit", o.Limit), o.Mix.Validate(), o.Rollouts.Validate(), err)
}

// The goals for the mix: its throughput relative to etcd, the 99th percentile of its reads
// relative to etcd, and the fraction of its throughput that remains during rollouts.
const (
	MixedGoal        = 2
	MixedReadsGoal   = 1
	MixedRolloutGoal = 0.8
)

// Describe implements Experiment.
func (o MixedOptions) Describe() Run {
	name := "mixed load, " + CountText(o.Nodes, "node") + ", " + CountText(o.Mix.Clients, "client") + ", " + CountText(o.Watchers, "watcher")
	return newRun(name, o.Mix, o.Turns, SettingsOf(map[string]any{
		"nodes": o.Nodes, "documents": o.Documents, "document_bytes": o.Bytes, "write_percent": o.WritePercent, "watchers": o.Watchers,
		"clusters": o.Rollouts.Clusters, "deployments": o.Rollouts.Deployments, "rollout_rate": o.RolloutRate,
	}))
}

// changes returns the maximum number of changes. Each turn of the control plane is measured twice,
// once with rollouts.
func (o MixedOptions) changes() int {
	return mostChanges(o.Mix, 2*o.Turns)
}

// Measure records reads, writes and watchers together, compares them with an etcd under the same
// load, and then measures them during rollouts. It fails if a read misses a write that was
// acknowledged before it began, if a watcher does not get each change once and in order, or if the
// clusters do not hold what was deployed.
func (o MixedOptions) Measure(ctx context.Context, x *Trial) error {
	members, err := x.Start(ctx, x.Host.StartEtcd, o.Nodes)
	if err != nil {
		return err
	}
	p, err := x.startFilled(ctx, o.Nodes, o.Documents, o.Bytes)
	if err != nil {
		return err
	}
	etcd, err := x.fillEtcd(ctx, members, o.Documents, o.Bytes, o.changes())
	if err != nil {
		return err
	}
	rolls, err := x.startRollouts(ctx, o.Rollouts, p.Local, o.RolloutRate)
	if err != nil {
		return err
	}
	changes := newWatchChanges(p.docs, "GET "+watchPath, o.changes())
	ours, theirs := o.mixOprc(x, "mix", p, changes), o.mixEtcd(x, etcd)
	rolling := o.mixOprc(x, "mix while deployments are rolled out", p, changes)
	for range o.Turns {
		if err := takeTurns(ctx, 1, ours.recorder, theirs.recorder); err != nil {
			return err
		}
		if err := rolls.during(ctx, func() error { return rolling.turn(ctx) }); err != nil {
			return err
		}
	}
	o.figures(x, ours, theirs, rolling, rolls.rates)
	return InOrder(ctx, etcd.docs.verify, p.verify)
}

// figures reports the results of the turns.
func (o MixedOptions) figures(x *Trial, ours, theirs, rolling *mix, rates []float64) {
	mixed := fmt.Sprintf("%d %% gets, linearizable, and %d %% puts of any of %d packages, which %s watch",
		100-o.WritePercent, o.WritePercent, o.Documents, CountText(o.Watchers, "stream"))
	x.AddMedian(Figure{Name: "operations, over those of etcd", Unit: "×", Least: Bound(MixedGoal), Note: mixed}, Ratios(ours.rates(), theirs.rates()))
	x.AddMedian(Figure{Name: "p99 of a get, over that of etcd", Unit: "×", Most: Bound(MixedReadsGoal)}, Ratios(ours.reads, theirs.reads))
	x.AddMedian(Figure{
		Name: "operations while deployments are rolled out, over those without", Unit: "×", Least: Bound(MixedRolloutGoal),
		Note: "of the control plane alone: etcd deploys nothing",
	}, Ratios(rolling.rates(), ours.rates()))
	x.AddMedian(Figure{Name: "deployments changed meanwhile", Unit: "/s", Note: fmt.Sprintf("each with %s, which were replaced", CountText(o.Rollouts.UnitsEach, "unit"))}, rates)
	x.AddFigure(Figure{Name: "watchers that lost changes", Value: float64(ours.lost + theirs.lost + rolling.lost), Unit: "watchers", Most: Bound(0)})
	for _, m := range []struct {
		*mix
		of string
	}{{ours, ""}, {theirs, " of etcd"}, {rolling, " while deployments are rolled out"}} {
		x.AddMedian(Figure{Name: "p99 of a get" + m.of, Unit: "ms"}, m.reads)
		x.AddMedian(Figure{Name: "p99 of a put" + m.of, Unit: "ms"}, m.writes)
		x.AddMedian(Figure{Name: "p99 delay of a change" + m.of, Unit: "ms"}, m.delays)
	}
}
