package bench

import (
	"context"
	"errors"
	"fmt"
)

// Plan is a run: subjects, measured in turns.
type Plan struct {
	// Name identifies the run in a report. compare matches runs by name.
	Name string
	Load Load
	// Turns is how often each subject is measured: A B A B … for two.
	Turns    int
	Subjects []*Subject
	// Baseline is the subject that the others are compared with; empty: none.
	Baseline string
	// Settings are shown in the report.
	Settings map[string]string
	// AllowedErrors is how many operations of a turn may fail. Wrong answers
	// are never allowed.
	AllowedErrors uint64
	// Progress, if not nil, is called after every turn.
	Progress func(subject string, turn int, t Turn)
}

// Run runs the plan. If a turn did nothing, failed, or got wrong answers, it returns the results so
// far together with the error.
func (p Plan) Run(ctx context.Context) (Run, error) {
	run := newRun(p.Name, p.Load, p.Turns, p.Settings)
	if err := p.validate(); err != nil {
		return run, fmt.Errorf("run %s: %w", p.Name, err)
	}
	recorders := make([]*recorder, len(p.Subjects))
	for i, s := range p.Subjects {
		recorders[i] = &recorder{
			subject: s, load: p.Load, progress: p.Progress,
			check: func(t Turn) error { return t.check(p.AllowedErrors) },
		}
	}
	err := p.runTurns(ctx, recorders)
	for _, r := range recorders {
		run.Subjects = append(run.Subjects, r.report())
	}
	run.addRatios(p.Baseline)
	if err != nil {
		return run, fmt.Errorf("run %s: %w", p.Name, err)
	}
	return run, nil
}

// newRun returns the head of a run in which subjects take turns under a load.
func newRun(name string, l Load, turns int, settings map[string]string) Run {
	return Run{
		Name: name, Settings: settings, Clients: l.Clients, Turns: turns,
		WarmupSeconds: l.Warmup.Seconds(), TurnSeconds: l.Duration.Seconds(),
	}
}

// SettingsOf turns values into the settings of a run.
func SettingsOf(values map[string]any) map[string]string {
	texts := make(map[string]string, len(values))
	for name, value := range values {
		texts[name] = fmt.Sprint(value)
	}
	return texts
}

func (p Plan) validate() error {
	if p.Turns < 1 {
		return fmt.Errorf("number of turns is %d, must be at least 1", p.Turns)
	}
	if len(p.Subjects) == 0 {
		return errors.New("nothing to measure")
	}
	names := make(map[string]bool, len(p.Subjects))
	for _, s := range p.Subjects {
		if names[s.Name] {
			return fmt.Errorf("two subjects are named %s", s.Name)
		}
		names[s.Name] = true
	}
	if p.Baseline != "" && !names[p.Baseline] {
		return fmt.Errorf("baseline %s is not among the subjects", p.Baseline)
	}
	return p.Load.Validate()
}

func (p Plan) runTurns(ctx context.Context, recorders []*recorder) error {
	if err := takeTurns(ctx, p.Turns, recorders...); err != nil {
		return err
	}
	for _, r := range recorders {
		if r.subject.Verify == nil {
			continue
		}
		if err := r.subject.Verify(ctx); err != nil {
			return fmt.Errorf("verify %s: %w", r.subject.Name, err)
		}
	}
	return nil
}
