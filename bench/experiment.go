package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// Experiment is a scenario that is run and measured as a whole, such as killing, watching or
// filling servers. It starts its own processes and verifies that all acknowledged writes are
// present. It fails if something does not work, but never because something is slow.
type Experiment interface {
	// Validate returns what is wrong with the options.
	Validate() error
	// Run runs the experiment. After an error, the result holds what was measured so far.
	Run(ctx context.Context, h Host) (Run, error)
}

// Perform runs one experiment and returns its report. After an error, the report holds what was
// measured so far.
func Perform(ctx context.Context, h Host, e Experiment) (*Report, error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	began := time.Now()
	report := NewReport(h.Version, began)
	run, err := e.Run(ctx, h)
	if len(run.Figures)+len(run.Subjects) > 0 {
		report.Runs = append(report.Runs, run)
	}
	report.Seconds = time.Since(began).Seconds()
	return report, err
}

// experiment is an experiment in progress.
type experiment struct {
	host Host
	// dir is for the files of its processes.
	dir string
	run Run
}

// perform runs the steps of an experiment in its own folder, and stops at the first error.
func (h Host) perform(ctx context.Context, run Run, steps ...func(context.Context, *experiment) error) (_ Run, err error) {
	dir, remove, err := h.scratch()
	if err != nil {
		return run, err
	}
	x := &experiment{host: h, dir: dir, run: run}
	x.run.Kind = KindExperiment
	x.run.Turns = max(run.Turns, 1)
	x.setting("filesystem", filesystemOf(dir))
	for _, step := range steps {
		if err = step(ctx, x); err != nil {
			break
		}
	}
	if err = errors.Join(err, remove()); err != nil {
		return x.run, fmt.Errorf("run %s: %w", x.run.Name, err)
	}
	return x.run, nil
}

// setting records a setting in the report, unless it is empty.
func (x *experiment) setting(name, value string) {
	if value == "" {
		return
	}
	if x.run.Settings == nil {
		x.run.Settings = map[string]string{}
	}
	x.run.Settings[name] = value
}

// figure adds a figure to the report and prints it as progress.
func (x *experiment) figure(f Figure) {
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

// checkAtRate is check for a turn at a fixed rate. If the machine was too slow to run any due
// operation, the result is slow, but not an error.
func (t Turn) checkAtRate() error {
	if t.Operations == 0 && t.Missed > 0 {
		t.Operations = t.Missed
	}
	return t.check(0)
}
