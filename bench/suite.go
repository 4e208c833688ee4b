package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

// SuiteOptions scales the suite; what it measures is fixed, so that reports can
// be compared.
type SuiteOptions struct {
	// Only lists the steps to measure; empty means all.
	Only []string
	// Warmup, Turn and Turns apply to the loads.
	Warmup time.Duration
	Turn   time.Duration
	Turns  int
	// Documents is the number of documents to read and write, and DocumentBytes the size of each.
	Documents     int
	DocumentBytes int
	// Smoke makes the experiments small, too.
	Smoke bool
}

// DefaultSuiteOptions returns options for a run of about twenty minutes on two processors.
func DefaultSuiteOptions() SuiteOptions {
	return SuiteOptions{
		Warmup: 400 * time.Millisecond, Turn: 1500 * time.Millisecond, Turns: 3,
		Documents: 1000, DocumentBytes: 2 << 10,
	}
}

// SmokeSuiteOptions returns options for a run of about two minutes. That is enough to see that
// everything works, but too short for meaningful figures.
func SmokeSuiteOptions() SuiteOptions {
	return SuiteOptions{
		Warmup: 20 * time.Millisecond, Turn: 100 * time.Millisecond, Turns: 2,
		Documents: 300, DocumentBytes: 2 << 10, Smoke: true,
	}
}

// Validate returns what is wrong with o.
func (o SuiteOptions) Validate() error {
	names := SuiteSteps()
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
	return Load{Clients: 1, Warmup: o.Warmup, Duration: o.Turn}.Validate()
}

// suiteStep is a part of the suite that can be measured by itself.
type suiteStep struct {
	name string
	// seconds is the approximate duration of the full step on two processors, and smokeSeconds that
	// of the smoke run. They are used only for progress output.
	seconds, smokeSeconds float64
	run                   func(ctx context.Context, s *suite) error
}

// SuiteSteps are the values of SuiteOptions.Only, in the order of measuring.
func SuiteSteps() []string {
	var names []string
	for _, step := range suiteSteps() {
		names = append(names, step.name)
	}
	return names
}

// Suite measures the project's promises, step by step. If a step fails, the other steps still run
// and the suite fails at the end. Slowness is not a failure. The report always holds what was
// measured.
func Suite(ctx context.Context, h Host, o SuiteOptions) (*Report, error) {
	if err := o.Validate(); err != nil {
		return nil, err
	}
	s := &suite{host: h, options: o, report: NewReport(h.Version, time.Now())}
	s.report.Smoke = o.Smoke
	others, took, err := during(func() error { return s.all(ctx) })
	s.report.Seconds, s.report.OthersShare = took.Seconds(), others
	s.report.Promises = promisesOf(s.report)
	if len(o.Only) > 0 { // the error names a step that has failed
		s.report.Promises = slices.DeleteFunc(s.report.Promises, func(p Promise) bool { return p.Value == nil })
	} else if err == nil {
		err = unmeasured(s.report.Promises)
	}
	return s.report, err
}

// unmeasured fails if a promise has no figure although all steps ran. That means that a step and
// the table of promises disagree.
func unmeasured(promises []Promise) error {
	var names []string
	for _, p := range promises {
		if p.Value == nil {
			names = append(names, p.name())
		}
	}
	if len(names) > 0 {
		return fmt.Errorf("not measured: %s", strings.Join(names, "; "))
	}
	return nil
}

// suite is one call of Suite.
type suite struct {
	host    Host
	options SuiteOptions
	report  *Report
}

func (s *suite) all(ctx context.Context) error {
	chosen := suiteSteps()
	if len(s.options.Only) > 0 {
		chosen = slices.DeleteFunc(chosen, func(step suiteStep) bool { return !slices.Contains(s.options.Only, step.name) })
	}
	began := time.Now()
	var errs []error
	for i, step := range chosen {
		s.host.progress("== step %d of %d: %s (%s)", i+1, len(chosen), step.name, s.left(chosen, i, time.Since(began)))
		known := len(s.report.Runs)
		others, _, err := during(func() error { return step.run(ctx, s) })
		for i := known; i < len(s.report.Runs); i++ {
			s.report.Runs[i].OthersShare = others
		}
		if ctx.Err() != nil {
			return errors.Join(append(errs, context.Cause(ctx))...)
		}
		if err != nil {
			s.host.progress("== step %s did not work: %v", step.name, err)
			s.report.Failures = append(s.report.Failures, Failure{Step: step.name, Error: err.Error()})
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
func experimentStep(name string, seconds, smokeSeconds float64, full, smoke Experiment) suiteStep {
	return suiteStep{name: name, seconds: seconds, smokeSeconds: smokeSeconds, run: func(ctx context.Context, s *suite) error {
		e := full
		if s.options.Smoke {
			e = smoke
		}
		if err := e.Validate(); err != nil {
			return err
		}
		return s.host.perform(ctx, e, s.report)
	}}
}
