package bench

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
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
}

// DefaultScaleOptions returns the options that the promises refer to. The run takes a few minutes,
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
	_, err := newTemplate("p", o.Bytes)
	if o.Large == 0 && o.Huge == 0 {
		err = errors.Join(err, errors.New("neither a large nor a huge number of packages: there is nothing to measure"))
	}
	return errors.Join(
		within("number of packages, small", o.Small, max(o.Puts.Clients, bulkFifth*o.Page), most), within("number of packages, large", o.Large, 0, most),
		within("number of packages, huge", o.Huge, 0, most), within("packages of a page", o.Page, 1, 1000),
		within("number of turns", o.Turns, 1, 1000), o.Lists.Validate(), o.Puts.Validate(), err)
}

// The promised ratios between a node with many packages and one with few: for the time to read a
// page, and for puts per second.
const (
	scaleListPromise = 1.3
	scalePutPromise  = 0.8
)

// Run compares a node with many packages and a node with few, in turns. Both run at the same time
// as separate control planes, and one at a time is under load.
func (o ScaleOptions) Run(ctx context.Context, h Host) (Run, error) {
	run := Run{
		Name: "scale, " + countText(max(o.Large, o.Huge), "package"), Clients: o.Puts.Clients, Turns: o.Turns,
		WarmupSeconds: o.Puts.Warmup.Seconds(), TurnSeconds: o.Puts.Duration.Seconds(),
		Settings: map[string]string{
			"small": strconv.Itoa(o.Small), "large": strconv.Itoa(o.Large), "huge": strconv.Itoa(o.Huge),
			"page": strconv.Itoa(o.Page), "document_bytes": strconv.Itoa(o.Bytes), "nodes": "1",
		},
	}
	return h.perform(ctx, run, o.run)
}

// scaled is one of the two nodes.
type scaled struct {
	local *Local
	docs  *bulk
	// stored is how many packages there are.
	stored int
}

func (o ScaleOptions) run(ctx context.Context, x *experiment) (err error) {
	var few, many scaled
	for _, s := range []struct {
		node *scaled
		name string
		most int
	}{{&few, "small", o.Small}, {&many, "large", max(o.Large, o.Huge)}} {
		dir := filepath.Join(x.dir, s.name)
		if err := os.Mkdir(dir, 0o700); err != nil {
			return fmt.Errorf("make folder: %w", err)
		}
		if s.node.local, err = x.host.startLocal(ctx, 1, dir); err != nil {
			return err
		}
		defer closing(&err, s.node.local.Close)
		if s.node.docs, err = newBulk(newPrefix(), s.most, o.Bytes); err != nil {
			return err
		}
	}
	if err := few.grow(ctx, x, o.Small); err != nil {
		return err
	}
	if o.Large > 0 {
		if err := many.grow(ctx, x, o.Large); err != nil {
			return err
		}
		if err := o.lists(ctx, x, &few, &many); err != nil {
			return err
		}
	}
	if o.Huge > 0 {
		if err := many.grow(ctx, x, o.Huge); err != nil {
			return err
		}
		if err := o.puts(ctx, x, &few, &many); err != nil {
			return err
		}
	}
	for _, s := range []*scaled{&few, &many} {
		if err := s.docs.verify(ctx, &x.host, s.local.Addrs(), s.stored, max(1, s.stored/5000)); err != nil {
			return err
		}
	}
	return nil
}

// grow stores packages until there are count.
func (s *scaled) grow(ctx context.Context, x *experiment, count int) error {
	if count <= s.stored {
		return nil
	}
	x.host.progress("storing %s", countText(count-s.stored, "package"))
	began := time.Now()
	if err := s.docs.fill(ctx, &x.host, s.local.Addrs(), s.stored, count); err != nil {
		return err
	}
	x.host.progress("stored %.0f packages/s", float64(count-s.stored)/time.Since(began).Seconds())
	s.stored = count
	return nil
}

// subject turns a workload over the stored packages into a subject.
func (s *scaled) subject(x *experiment, w *Workload, name string) *Subject {
	return w.Subject(name+", "+countText(s.stored, "package"), s.local.Addrs(), x.host.opTimeout(), s.local.Processes())
}

// lists compares pages, of all packages and of those with a tag.
func (o ScaleOptions) lists(ctx context.Context, x *experiment, few, many *scaled) error {
	for _, way := range []struct{ name, tag string }{{"page", ""}, {"page by tag", bulkFifthTag}} {
		var subjects [2]*Subject
		for i, s := range []*scaled{few, many} {
			w, err := s.docs.pages(ctx, &x.host, s.local.Addrs()[0], s.stored, o.Page, way.tag)
			if err != nil {
				return err
			}
			subjects[i] = s.subject(x, w, way.name)
		}
		ratios, err := x.beside(ctx, o.Lists, o.Turns, subjects[0], subjects[1])
		if err != nil {
			return err
		}
		for i := range ratios {
			ratios[i] = over(1, ratios[i])
		}
		x.median(Figure{
			Name: "time of a " + way.name + ", large over small", Unit: "×", Most: promised(scaleListPromise),
			Note: fmt.Sprintf("any page of %d, out of %d and out of %d packages", o.Page, many.stored, few.stored),
		}, ratios)
	}
	return nil
}

// puts compares puts.
func (o ScaleOptions) puts(ctx context.Context, x *experiment, few, many *scaled) error {
	var subjects [2]*Subject
	for i, s := range []*scaled{few, many} {
		subjects[i] = s.subject(x, s.docs.puts(s.stored, o.Puts.Clients), "put")
	}
	ratios, err := x.beside(ctx, o.Puts, o.Turns, subjects[0], subjects[1])
	if err != nil {
		return err
	}
	x.median(Figure{
		Name: "puts, huge over small", Unit: "×", Least: promised(scalePutPromise),
		Note: fmt.Sprintf("any package, with %d and with %d stored", many.stored, few.stored),
	}, ratios)
	return nil
}

// beside measures two subjects in turns and returns the throughput of the second divided by that of
// the first, turn by turn.
func (x *experiment) beside(ctx context.Context, load Load, turns int, base, other *Subject) ([]float64, error) {
	recorders := []*recorder{{subject: base}, {subject: other}}
	defer func() {
		for _, r := range recorders {
			x.run.Subjects = append(x.run.Subjects, r.report())
		}
	}()
	var ratios []float64
	for turn := range turns {
		var rates [2]float64
		for i, r := range recorders {
			t, err := x.turn(ctx, r, load, turn+1, turns)
			if err != nil {
				return ratios, err
			}
			rates[i] = t.OpsPerSecond
		}
		ratios = append(ratios, over(rates[1], rates[0]))
	}
	return ratios, nil
}
