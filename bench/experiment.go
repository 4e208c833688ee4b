package bench

import (
	"context"
	"fmt"
	"os"
	"slices"
	"time"
)

// Experiment is a scenario that is run and measured as a whole, such as killing, watching or
// filling servers. It starts its own processes and verifies that all acknowledged writes are
// present. It fails if something does not work, but never because something is slow.
type Experiment interface {
	// Validate returns what is wrong with the options.
	Validate() error
	// describe returns the head of its run: name, settings, clients and turns.
	describe() Run
	// measure starts what it needs through x, and adds its figures to x.
	measure(ctx context.Context, x *experiment) error
}

// Perform runs one experiment and returns its report. After an error, the report holds what was
// measured so far.
func Perform(ctx context.Context, h Host, e Experiment) (*Report, error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	began := time.Now()
	report := NewReport(h.Version, began)
	err := h.perform(ctx, e, report)
	report.Seconds = time.Since(began).Seconds()
	return report, err
}

// perform runs a valid experiment and adds its run to the report.
func (h Host) perform(ctx context.Context, e Experiment, report *Report) error {
	run, err := h.conduct(e.describe(), func(x *experiment) error { return e.measure(ctx, x) })
	run.Kind = KindExperiment
	report.add(run)
	return err
}

// experiment is a run in progress. It owns the folder, the processes and the recorders of the run.
type experiment struct {
	host Host
	// dir is for the files of its processes.
	dir string
	run Run
	// closers stop what was started, in reverse order.
	closers   []func() error
	recorders []*recorder
	// suffix ends the names of its figures.
	suffix string
}

// conduct calls fn with an experiment that has a folder of its own. Afterwards, even after an error,
// it stops what was started and returns the run with all subjects that had a turn.
func (h Host) conduct(run Run, fn func(*experiment) error) (Run, error) {
	dir, remove, err := h.scratch()
	if err != nil {
		return run, err
	}
	run.Turns = max(run.Turns, 1)
	if filesystem := filesystemOf(dir); filesystem != "" {
		if run.Settings == nil {
			run.Settings = map[string]string{}
		}
		run.Settings["filesystem"] = filesystem
	}
	x := &experiment{host: h, dir: dir, run: run, closers: []func() error{remove}}
	err = fn(x)
	closing(&err, x.close)
	for _, r := range x.recorders {
		if len(r.turns) > 0 {
			x.run.Subjects = append(x.run.Subjects, r.report())
		}
	}
	if err != nil {
		return x.run, fmt.Errorf("run %s: %w", run.Name, err)
	}
	return x.run, nil
}

// close stops what was started.
func (x *experiment) close() (err error) {
	for _, stop := range slices.Backward(x.closers) {
		closing(&err, stop)
	}
	return err
}

// part returns an experiment for a smaller size of the same work. At the end of x it stops, and x
// gets its figures, whose names end in suffix.
func (x *experiment) part(suffix string) *experiment {
	part := &experiment{host: x.host, dir: x.dir, run: Run{Name: x.run.Name}, suffix: suffix}
	x.atEnd(func() error {
		x.run.Figures = append(x.run.Figures, part.run.Figures...)
		return part.close()
	})
	return part
}

// atEnd calls stop at the end of the experiment.
func (x *experiment) atEnd(stop func() error) { x.closers = append(x.closers, stop) }

// start calls Host.startLocal or Host.startEtcd with a new folder. The servers run until the end of
// the experiment.
func (x *experiment) start(ctx context.Context, start func(context.Context, int, string) (*Local, error), nodes int) (*Local, error) {
	dir, err := os.MkdirTemp(x.dir, "nodes-")
	if err != nil {
		return nil, fmt.Errorf("make folder: %w", err)
	}
	local, err := start(ctx, nodes, dir)
	if err != nil {
		return nil, err
	}
	x.atEnd(local.Close)
	return local, nil
}

// record returns a recorder for a subject. The report lists the subjects in the order of these calls.
func (x *experiment) record(s *Subject, l Load) *recorder {
	r := &recorder{subject: s, load: l, check: Turn.checkAtRate, progress: x.host.turnProgress(x.run.Name, x.run.Turns)}
	x.recorders = append(x.recorders, r)
	return r
}

// inOrder runs steps, and stops at the first error.
func inOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// figure adds a figure to the report and prints it as progress.
func (x *experiment) figure(f Figure) {
	f.Name += x.suffix
	x.run.Figures = append(x.run.Figures, f)
	x.host.progress("%s: %s", x.run.Name, f)
}

// median adds the median of values, one per turn, with their minimum and maximum.
func (x *experiment) median(f Figure, values []float64) {
	spread := spreadOf(values)
	f.Value = spread.Median
	if len(values) > 1 {
		f.Spread = &spread
	}
	x.figure(f)
}

// series adds a series, unless it is empty.
func (x *experiment) series(name, unit string, points [][2]float64) {
	if len(points) > 0 {
		x.run.Series = append(x.run.Series, Series{Name: name, Unit: unit, Points: points})
	}
}

// promised returns a promised bound for a figure.
func promised(value float64) *float64 { return &value }

// within checks the range of a numeric option.
func within(name string, value, least, most int) error {
	if value < least || value > most {
		return fmt.Errorf("%s is %d, must be %d to %d", name, value, least, most)
	}
	return nil
}

// longEnough checks that a duration option is positive.
func longEnough(name string, d time.Duration) error {
	if d <= 0 {
		return fmt.Errorf("%s is %s, must be positive", name, d)
	}
	return nil
}

// validSize checks that a package can have a size of so many bytes.
func validSize(bytes int) error {
	_, err := newTemplate("p", bytes)
	return err
}
