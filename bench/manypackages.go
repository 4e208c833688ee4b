package bench

import (
	"context"
	"errors"
	"time"
)

// ManyPackagesOptions describes puts that change random ones of many stored packages, on three nodes and on an etcd of
// three members. Unlike with few packages, hardly two puts change the same page of the state file.
type ManyPackagesOptions struct {
	Packages, Bytes int
	Puts            Load
	Turns           int
}

// DefaultManyPackagesOptions returns the options that the goal refers to.
func DefaultManyPackagesOptions() ManyPackagesOptions {
	return ManyPackagesOptions{Packages: 200_000, Bytes: 2 << 10, Turns: 3, Puts: Load{Clients: 64, Warmup: time.Second, Duration: 5 * time.Second}}
}

// SmokeManyPackagesOptions returns options for a run of a few seconds.
func SmokeManyPackagesOptions() ManyPackagesOptions {
	return ManyPackagesOptions{Packages: 200, Bytes: 2 << 10, Turns: 2, Puts: Load{Clients: 8, Warmup: 20 * time.Millisecond, Duration: 100 * time.Millisecond}}
}

const (
	// ManyPackagesGoal is the promised ratio to the puts of etcd, and ManyPackagesFigure names that ratio.
	ManyPackagesGoal   = 1.6
	ManyPackagesFigure = "puts, over those of etcd"
)

// Validate implements Experiment.
func (o ManyPackagesOptions) Validate() error {
	return errors.Join(CheckRange("number of packages", o.Packages, o.Puts.Clients, 10_000_000-1), CheckRange("number of turns", o.Turns, 1, 1000), validSize(o.Bytes), o.Puts.Validate())
}

// Describe implements Experiment.
func (o ManyPackagesOptions) Describe() Run {
	return newRun("many packages, 3 nodes", o.Puts, o.Turns, SettingsOf(map[string]any{"packages": o.Packages, "document_bytes": o.Bytes, "nodes": 3}))
}

// Measure implements Experiment. The clients are spread over all nodes, and over all members of etcd.
func (o ManyPackagesOptions) Measure(ctx context.Context, x *Trial) error {
	nodes, err := x.startFilled(ctx, 3, o.Packages, o.Bytes)
	if err != nil {
		return err
	}
	etcd, err := x.startEtcdFilled(ctx, 3, o.Packages, o.Bytes, mostChanges(o.Puts, o.Turns))
	if err != nil {
		return err
	}
	ours, theirs := x.record(nodes.puts("put", o.Puts.Clients), o.Puts), x.record(etcd.puts("put"+OfEtcd, o.Puts.Clients), o.Puts)
	if err := takeTurns(ctx, o.Turns, ours, theirs); err != nil {
		return err
	}
	x.AddMedian(Figure{Name: ManyPackagesFigure, Unit: "×", Least: Bound(ManyPackagesGoal)}, Ratios(ours.rates(), theirs.rates()))
	x.AddMedian(Figure{Name: "puts", Unit: "/s"}, ours.rates())
	x.AddMedian(Figure{Name: "puts" + OfEtcd, Unit: "/s"}, theirs.rates())
	return nodes.verify(ctx)
}
