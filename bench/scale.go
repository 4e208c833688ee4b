package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ScaleOptions sets the numbers of packages that are compared.
type ScaleOptions struct {
	// Small is the number of packages on one node. The other node holds Large packages while pages
	// are read, and Huge while packages are rewritten. 0 skips that measurement.
	Small, Large, Huge int
	Bytes              int
	// Page is how many packages a page has.
	Page int
	// Lists and Puts are the loads.
	Lists, Puts Load
	Turns       int
	// Etcd gives two etcds the same puts afterwards.
	Etcd bool
}

// DefaultScaleOptions returns the options that the goals refer to. The run takes a few minutes,
// mostly to store a million packages.
func DefaultScaleOptions() ScaleOptions {
	return ScaleOptions{
		Small: 1000, Large: 100_000, Huge: 1_000_000, Bytes: 2 << 10, Page: 100, Turns: 3,
		Lists: Load{Clients: 16, Warmup: 300 * time.Millisecond, Duration: 2 * time.Second},
		Puts:  Load{Clients: 64, Warmup: 500 * time.Millisecond, Duration: 3 * time.Second},
	}
}

// SmokeScaleOptions returns options for a run of a few seconds.
func SmokeScaleOptions() ScaleOptions {
	o := DefaultScaleOptions()
	o.Small, o.Large, o.Huge, o.Page, o.Turns = 50, 200, 300, 10, 2
	for _, l := range []*Load{&o.Lists, &o.Puts} {
		l.Clients, l.Warmup, l.Duration = 8, 20*time.Millisecond, 100*time.Millisecond
	}
	return o
}

// Validate implements Experiment.
func (o ScaleOptions) Validate() error {
	const most = 10_000_000 - 1
	err := validSize(o.Bytes)
	if o.Large == 0 && o.Huge == 0 {
		err = errors.Join(err, errors.New("neither a large nor a huge number of packages: there is nothing to measure"))
	}
	return errors.Join(
		CheckRange("number of packages, small", o.Small, max(o.Puts.Clients, bulkFifth*o.Page), most), CheckRange("number of packages, large", o.Large, 0, most),
		CheckRange("number of packages, huge", o.Huge, 0, most), CheckRange("packages of a page", o.Page, 1, 1000),
		CheckRange("number of turns", o.Turns, 1, 1000), o.Lists.Validate(), o.Puts.Validate(), err)
}

// The promised ratios between a node with many packages and one with few: for the time to read a
// page, and for puts per second.
const (
	ScaleListGoal = 1.3
	ScalePutGoal  = 0.8
)

// ScaleEtcdGoal is the promised ratio to the puts of an etcd with as many packages, and ScaleEtcdFigure names that ratio.
const (
	ScaleEtcdGoal   = 1
	ScaleEtcdFigure = "puts, huge, over those of etcd"
)

// Describe implements Experiment.
func (o ScaleOptions) Describe() Run {
	return newRun("scale, "+CountText(max(o.Large, o.Huge), "package"), o.Puts, o.Turns,
		SettingsOf(map[string]any{"small": o.Small, "large": o.Large, "huge": o.Huge, "page": o.Page, "document_bytes": o.Bytes, "nodes": 1}))
}

// Measure compares a node with many packages and a node with few, in turns. Both run at the same
// time as separate control planes, and one at a time is under load.
func (o ScaleOptions) Measure(ctx context.Context, x *Trial) error {
	few, err := x.startFilled(ctx, 1, o.Small, o.Bytes)
	if err != nil {
		return err
	}
	many, err := x.startPlane(ctx, 1, max(o.Large, o.Huge), o.Bytes)
	if err != nil {
		return err
	}
	if o.Large > 0 {
		if err := o.lists(ctx, x, few, many); err != nil {
			return err
		}
	}
	var rates []float64
	if o.Huge > 0 {
		if rates, err = o.puts(ctx, x, few, many); err != nil {
			return err
		}
	}
	if err := InOrder(ctx, few.verify, many.verify); err != nil || !o.Etcd {
		return err
	}
	// The nodes stop first, so that etcd has the memory and the disk to itself.
	if err := errors.Join(few.Close(), many.Close()); err != nil {
		return err
	}
	return o.etcdPuts(ctx, x, rates)
}

// etcdPuts compares the puts of two etcds with each other, and those of the huge one with ours.
func (o ScaleOptions) etcdPuts(ctx context.Context, x *Trial, ours []float64) error {
	var sides []*recorder
	for _, documents := range []int{o.Small, o.Huge} {
		etcd, err := x.startEtcdFilled(ctx, 1, documents, o.Bytes, mostChanges(o.Puts, o.Turns))
		if err != nil {
			return err
		}
		sides = append(sides, x.record(etcd.puts("put, "+CountText(documents, "package")+OfEtcd, o.Puts.Clients), o.Puts))
	}
	if err := takeTurns(ctx, o.Turns, sides...); err != nil {
		return err
	}
	x.AddMedian(Figure{Name: "puts, huge over small" + OfEtcd, Unit: "×"}, Ratios(sides[1].rates(), sides[0].rates()))
	x.AddMedian(Figure{Name: "puts, huge" + OfEtcd, Unit: "/s"}, sides[1].rates())
	x.AddMedian(Figure{Name: ScaleEtcdFigure, Unit: "×", Least: Bound(ScaleEtcdGoal)}, Ratios(ours, sides[1].rates()))
	return nil
}

// lists compares pages, of all packages and of those with a tag.
func (o ScaleOptions) lists(ctx context.Context, x *Trial, few, many *plane) error {
	if err := many.fill(ctx, o.Large); err != nil {
		return err
	}
	for _, way := range []struct{ name, tag string }{{"page", ""}, {"page by tag", bulkFifthTag}} {
		var sides []*recorder
		for _, p := range []*plane{few, many} {
			w, err := p.docs.pages(ctx, &x.Host, p.addrs[0], p.stored, o.Page, way.tag)
			if err != nil {
				return err
			}
			sides = append(sides, x.record(p.subject(way.name+", "+CountText(p.stored, "package"), w), o.Lists))
		}
		if err := takeTurns(ctx, o.Turns, sides...); err != nil {
			return err
		}
		x.AddMedian(Figure{
			Name: "time of a " + way.name + ", large over small", Unit: "×", Most: Bound(ScaleListGoal),
			Note: fmt.Sprintf("any page of %d, out of %d and out of %d packages", o.Page, many.stored, few.stored),
		}, Ratios(sides[0].rates(), sides[1].rates()))
	}
	return nil
}

// puts compares puts, and returns the rates with many packages.
func (o ScaleOptions) puts(ctx context.Context, x *Trial, few, many *plane) ([]float64, error) {
	if err := many.fill(ctx, o.Huge); err != nil {
		return nil, err
	}
	small := x.record(few.puts("put, "+CountText(few.stored, "package"), o.Puts.Clients), o.Puts)
	huge := x.record(many.puts("put, "+CountText(many.stored, "package"), o.Puts.Clients), o.Puts)
	if err := takeTurns(ctx, o.Turns, small, huge); err != nil {
		return nil, err
	}
	x.AddMedian(Figure{
		Name: "puts, huge over small", Unit: "×", Least: Bound(ScalePutGoal),
		Note: fmt.Sprintf("any package, with %d and with %d stored", many.stored, few.stored),
	}, Ratios(huge.rates(), small.rates()))
	x.AddMedian(Figure{Name: "puts, huge", Unit: "/s"}, huge.rates())
	return huge.rates(), nil
}
