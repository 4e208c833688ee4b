package suite

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/bench"
)

// Options scales the suite; what it measures is fixed, so that reports can
// be compared.
type Options struct {
	// Only lists the steps to measure; empty means all.
	Only []string
	// Warmup, Turn and Turns apply to the loads.
	Warmup time.Duration
	Turn   time.Duration
	Turns  int
	// Documents is the number of documents to read and write, and DocumentBytes the size of each.
	Documents     int
	DocumentBytes int
	// Seed decides the documents of the step width; 0 draws a new one.
	Seed uint64
	// Smoke makes the experiments small, too.
	Smoke bool
}

// DefaultOptions returns options for a run of about two hours on two processors.
func DefaultOptions() Options {
	return Options{
		Warmup: 400 * time.Millisecond, Turn: 1500 * time.Millisecond, Turns: 3,
		Documents: 1000, DocumentBytes: 2 << 10,
	}
}

// SmokeOptions returns options for a run of about two minutes. That is enough to see that
// everything works, but too short for meaningful figures.
func SmokeOptions() Options {
	return Options{
		Warmup: 20 * time.Millisecond, Turn: 100 * time.Millisecond, Turns: 2,
		Documents: 300, DocumentBytes: 2 << 10, Smoke: true,
	}
}

// Validate returns what is wrong with o.
func (o Options) Validate() error {
	names := Steps()
	for _, name := range o.Only {
		if !slices.Contains(names, name) {
			return fmt.Errorf("step %q is not one of %s", name, strings.Join(names, ", "))
		}
	}
	if o.Documents < maxSuiteClients {
		return fmt.Errorf("number of documents is %d, must be at least %d, one for each client that writes", o.Documents, maxSuiteClients)
	}
	if o.Turns < 1 {
		return fmt.Errorf("number of turns is %d, must be at least 1", o.Turns)
	}
	return bench.Load{Clients: 1, Warmup: o.Warmup, Duration: o.Turn}.Validate()
}

// suiteStep is a part of the suite that can be measured by itself.
type suiteStep struct {
	name string
	// seconds is the approximate duration of the full step on two processors, and smokeSeconds that
	// of the smoke run. They are used only for progress output.
	seconds, smokeSeconds float64
	run                   func(ctx context.Context, s *suite) error
}

// Steps are the values of Options.Only, in the order of measuring.
func Steps() []string {
	var names []string
	for _, step := range suiteSteps() {
		names = append(names, step.name)
	}
	return names
}

// Run measures the project's goals, step by step. If a step fails, the other steps still run
// and the suite fails at the end. Slowness is not a failure. The report always holds what was
// measured.
func Run(ctx context.Context, h bench.Host, o Options) (*bench.Report, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	s := &suite{host: h, options: o, report: bench.NewReport(h.Version, time.Now())}
	s.report.Smoke = o.Smoke
	others, took, err := bench.OthersDuring(func() error { return s.all(ctx) })
	s.report.Seconds, s.report.OthersShare = took.Seconds(), others
	s.report.Goals = goalsOf(s.report)
	if len(o.Only) > 0 { // the error names a step that has failed
		s.report.Goals = slices.DeleteFunc(s.report.Goals, func(p bench.Goal) bool { return p.Value == nil })
	} else if err == nil {
		err = unmeasured(s.report.Goals)
	}
	return s.report, err
}

// unmeasured fails if a goal has no figure although all steps ran. That means that a step and
// the table of goals disagree.
func unmeasured(goals []bench.Goal) error {
	var names []string
	for _, p := range goals {
		if p.Value == nil {
			names = append(names, p.Name())
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("not measured: %s", strings.Join(names, "; "))
	}
	return nil
}

// suite is one call of Run.
type suite struct {
	host    bench.Host
	options Options
	report  *bench.Report
}

func (s *suite) all(ctx context.Context) error {
	chosen := suiteSteps()
	if len(s.options.Only) > 0 {
		chosen = slices.DeleteFunc(chosen, func(step suiteStep) bool { return !slices.Contains(s.options.Only, step.name) })
	}
	began := time.Now()
	var errs []error
	for i, step := range chosen {
		s.host.Logf("== step %d of %d: %s (%s)", i+1, len(chosen), step.name, s.left(chosen, i, time.Since(began)))
		known := len(s.report.Runs)
		others, _, err := bench.OthersDuring(func() error { return step.run(ctx, s) })
		for i := known; i < len(s.report.Runs); i++ {
			s.report.Runs[i].OthersShare = others
		}
		if ctx.Err() != nil {
			return errors.Join(append(errs, context.Cause(ctx))...)
		}
		if err != nil {
			s.host.Logf("== step %s did not work: %v", step.name, err)
			s.report.Failures = append(s.report.Failures, bench.Failure{Step: step.name, Error: err.Error()})
			errs = append(errs, fmt.Errorf("step %s: %w", step.name, err))
		}
	}
	return errors.Join(errs...)
}

// left estimates the time for step i and the following steps, based on how long the earlier steps
// took.
func (s *suite) left(steps []suiteStep, i int, elapsed time.Duration) string {
	var before, after float64
	for n, step := range steps {
		expected := step.seconds
		if s.options.Smoke {
			expected = step.smokeSeconds
		}
		if n < i {
			before += expected
		} else {
			after += expected
		}
	}
	if before > 0 {
		after *= elapsed.Seconds() / before
	}
	return "about " + (time.Duration(after) * time.Second).String() + " left"
}

// experimentStep turns an experiment into a step.
func experimentStep(name string, seconds, smokeSeconds float64, full, smoke bench.Experiment) suiteStep {
	return suiteStep{name: name, seconds: seconds, smokeSeconds: smokeSeconds, run: func(ctx context.Context, s *suite) error {
		e := full
		if s.options.Smoke {
			e = smoke
		}
		if err := e.Validate(); err != nil {
			return err
		}
		return s.host.PerformInto(ctx, e, s.report)
	}}
}
