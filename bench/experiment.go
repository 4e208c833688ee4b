package bench

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"
)

// Experiment is a scenario that is run and measured as a whole, such as killing, watching or
// filling servers. It usually starts its own processes, and verifies that all acknowledged writes are
// present. It fails if something does not work, but never because something is slow.
type Experiment interface {
	// Validate returns what is wrong with the options.
	Validate() error
	// Describe returns the head of its run: name, settings, clients and turns.
	Describe() Run
	// Measure starts what it needs through x, and adds its figures to x.
	Measure(ctx context.Context, x *Trial) error
}

// Perform runs one experiment and returns its report. After an error, the report holds what was
// measured so far.
func Perform(ctx context.Context, h Host, e Experiment) (*Report, error) {
	if err := e.Validate(); err != nil {
		return nil, err
	}
	began := time.Now()
	report := NewReport(h.Version, began)
	err := h.PerformInto(ctx, e, report)
	report.Seconds = time.Since(began).Seconds()
	return report, err
}

// PerformInto runs a valid experiment and adds its run to the report.
func (h Host) PerformInto(ctx context.Context, e Experiment, report *Report) error {
	run, err := h.Conduct(e.Describe(), func(x *Trial) error { return e.Measure(ctx, x) })
	run.Kind = KindExperiment
	report.Add(run)
	return err
}

// Trial is a run in progress. It owns the folder, the processes and the recorders of the run.
type Trial struct {
	Host Host
	// Dir is for the files of its processes.
	Dir string
	Run Run
	// closers stop what was started, in reverse order.
	closers   []func() error
	recorders []*recorder
	// suffix ends the names of its figures.
	suffix string
}

// Conduct calls fn with a trial that has a folder of its own. Afterwards, even after an error,
// it stops what was started and returns the run with all subjects that had a turn.
func (h Host) Conduct(run Run, fn func(*Trial) error) (Run, error) {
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
	x := &Trial{Host: h, Dir: dir, Run: run, closers: []func() error{remove}}
	err = fn(x)
	Closing(&err, x.Close)
	for _, r := range x.recorders {
		if len(r.turns) > 0 {
			x.Run.Subjects = append(x.Run.Subjects, r.report())
		}
	}
	if err != nil {
		return x.Run, fmt.Errorf("run %s: %w", run.Name, err)
	}
	return x.Run, nil
}

// Close stops what was started.
func (x *Trial) Close() (err error) {
	for _, stop := range slices.Backward(x.closers) {
		Closing(&err, stop)
	}
	return err
}

// Part returns a trial for a smaller size of the same work. At the end of x it stops, and x
// gets its figures, whose names end in suffix.
func (x *Trial) Part(suffix string) *Trial {
	part := &Trial{Host: x.Host, Dir: x.Dir, Run: Run{Name: x.Run.Name}, suffix: suffix}
	x.AtEnd(func() error {
		x.Run.Figures = append(x.Run.Figures, part.Run.Figures...)
		return part.Close()
	})
	return part
}

// AtEnd calls stop at the end of the trial.
func (x *Trial) AtEnd(stop func() error) { x.closers = append(x.closers, stop) }

// Start calls Host.StartLocal or Host.StartEtcd with a new folder. The servers run until the end of
// the trial.
func (x *Trial) Start(ctx context.Context, start func(context.Context, int, string) (*Local, error), nodes int) (*Local, error) {
	dir, err := os.MkdirTemp(x.Dir, "nodes-")
	if err != nil {
		return nil, fmt.Errorf("make folder: %w", err)
	}
	local, err := start(ctx, nodes, dir)
	if err != nil {
		return nil, err
	}
	x.AtEnd(local.Close)
	return local, nil
}

// Spawn starts the program with args, without waiting for it. env is added to its environment. It
// runs until the end of the trial.
func (x *Trial) Spawn(name string, env []string, args ...string) (Process, error) {
	c, err := spawnChild(childConfig{
		name: name, executable: x.Host.Executable, args: args, env: slices.Concat(x.Host.Env, env), logFile: filepath.Join(x.Dir, name+".log"),
	})
	if err != nil {
		return Process{}, err
	}
	x.AtEnd(c.stop)
	return c.process(), nil
}

// record returns a recorder for a subject. The report lists the subjects in the order of these calls.
func (x *Trial) record(s *Subject, l Load) *recorder {
	r := &recorder{subject: s, load: l, check: Turn.checkAtRate, progress: x.Host.TurnProgress(x.Run.Name, x.Run.Turns)}
	x.recorders = append(x.recorders, r)
	return r
}

// InOrder runs steps, and stops at the first error.
func InOrder(ctx context.Context, steps ...func(context.Context) error) error {
	for _, step := range steps {
		if err := step(ctx); err != nil {
			return err
		}
	}
	return nil
}

// AddFigure adds a figure to the report and prints it as progress.
func (x *Trial) AddFigure(f Figure) {
	f.Name += x.suffix
	x.Run.Figures = append(x.Run.Figures, f)
	x.Host.Logf("%s: %s", x.Run.Name, f)
}

// AddMedian adds the median of values, one per turn, with their minimum and maximum.
func (x *Trial) AddMedian(f Figure, values []float64) {
	spread := SpreadOf(values)
	f.Value = spread.Median
	if len(values) > 1 {
		f.Spread = &spread
	}
	x.AddFigure(f)
}

// series adds a series, unless it is empty.
func (x *Trial) series(name, unit string, points [][2]float64) {
	if len(points) > 0 {
		x.Run.Series = append(x.Run.Series, Series{Name: name, Unit: unit, Points: points})
	}
}

// Bound returns a promised bound for a figure.
func Bound(value float64) *float64 { return &value }

// CheckRange checks the range of a numeric option.
func CheckRange(name string, value, least, most int) error {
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
