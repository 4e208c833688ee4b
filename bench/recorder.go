package bench

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// recorder measures one subject under one load, and collects its turns.
type recorder struct {
	subject *Subject
	load    Load
	// check decides whether a turn counts.
	check func(Turn) error
	// progress, if not nil, is called after every turn.
	progress func(subject string, turn int, t Turn)
	// during, if not nil, provides what goes on during each turn, such as watchers or backups. It
	// must call turn once.
	during func(ctx context.Context, turn func() error) error

	turns []Turn
	all   Histogram
	// series belongs to the last turn.
	series []Series
}

// takeTurns measures the recorders one after the other, again and again: A B A B … for two.
func takeTurns(ctx context.Context, turns int, recorders ...*recorder) error {
	for range turns {
		for _, r := range recorders {
			if err := r.turn(ctx); err != nil {
				return err
			}
		}
	}
	return nil
}

// turn measures and checks one turn.
func (r *recorder) turn(ctx context.Context) (err error) {
	number := len(r.turns) + 1
	turn := func() error {
		if err := r.measure(ctx); err != nil {
			return err
		}
		return r.accept()
	}
	if r.during != nil {
		err = r.during(ctx, turn)
	} else {
		err = turn()
	}
	if err != nil {
		return fmt.Errorf("%s, turn %d: %w", r.subject.Name, number, err)
	}
	return nil
}

// accept reports the last turn as progress and checks it.
func (r *recorder) accept() error {
	t := r.turns[len(r.turns)-1]
	if r.progress != nil {
		r.progress(r.subject.Name, len(r.turns), t)
	}
	return r.check(t)
}

// measure applies the load once and records the turn.
func (r *recorder) measure(ctx context.Context) error {
	var before, after usageSample
	result, err := runTurn(ctx, r.subject, r.load,
		func() { before = sampleServers(ctx, r.subject.Processes) },
		func() { after = sampleServers(ctx, r.subject.Processes) })
	if err != nil {
		return err
	}
	r.all.Merge(&result.latency)
	r.series = throughputSeries(result.series, r.load.Duration)
	t := Turn{
		Operations:       result.operations,
		Missed:           result.missed,
		Errors:           result.tally.errors,
		WrongAnswers:     result.tally.wrong,
		ErrorSamples:     result.tally.samples,
		Seconds:          result.elapsed.Seconds(),
		Latency:          result.latency.Latency(),
		Processes:        after.since(before),
		ClientCPUSeconds: (after.self - before.self).Seconds(),
		ServerAllocs:     after.allocsSince(before, result.elapsed),
	}
	if result.elapsed > 0 {
		t.OpsPerSecond = float64(t.Operations) / t.Seconds
	}
	r.turns = append(r.turns, t)
	return nil
}

func (r *recorder) report() SubjectReport {
	report := SubjectReport{
		Name: r.subject.Name, Labels: r.subject.Labels, Turns: r.turns, Histogram: &r.all,
		RatePerSecond: r.load.Rate, Series: r.series,
	}
	report.summarize()
	return report
}

// each returns a value for every turn.
func (r *recorder) each(value func(Turn) float64) []float64 {
	values := make([]float64, len(r.turns))
	for i, t := range r.turns {
		values[i] = value(t)
	}
	return values
}

// rates returns the operations per second of every turn.
func (r *recorder) rates() []float64 { return r.each(func(t Turn) float64 { return t.OpsPerSecond }) }

// Ratios divides values by those of a baseline, turn by turn.
func Ratios(values, baseline []float64) []float64 {
	quotients := make([]float64, len(values))
	for i := range values {
		quotients[i] = Quotient(values[i], baseline[i])
	}
	return quotients
}

// losses returns how many percent of the baseline's throughput r lacks, turn by turn.
func (r *recorder) losses(baseline *recorder) []float64 {
	percents := Ratios(r.rates(), baseline.rates())
	for i, ratio := range percents {
		percents[i] = 100 * (1 - ratio)
	}
	return percents
}

// throughputSeries turns the response counts per step into a series. It omits steps that the end of
// the turn cuts off.
func throughputSeries(answers []uint32, duration time.Duration) []Series {
	steps := int(duration / seriesStep)
	if steps == 0 {
		return nil
	}
	s := Series{Name: "throughput", Unit: "ops/s", Points: make([][2]float64, steps)}
	for i := range s.Points {
		s.Points[i][0] = (time.Duration(i) * seriesStep).Seconds()
		if i < len(answers) {
			s.Points[i][1] = float64(answers[i]) / seriesStep.Seconds()
		}
	}
	return []Series{s}
}

// check makes sure that a failed load does not pass for a fast one.
func (t Turn) check(allowedErrors uint64) error {
	switch {
	case t.WrongAnswers > 0:
		return fmt.Errorf("%d wrong answers: %s", t.WrongAnswers, t.sampleText())
	case t.Errors > allowedErrors:
		return fmt.Errorf("%d errors, %d allowed: %s", t.Errors, allowedErrors, t.sampleText())
	case t.Operations == 0:
		return errors.New("no operation was completed")
	}
	return nil
}

// checkAtRate is check for a turn that may have a fixed rate. If the machine was too slow to run any
// due operation, the result is slow, but not an error.
func (t Turn) checkAtRate() error {
	if t.Operations == 0 && t.Missed > 0 {
		t.Operations = t.Missed
	}
	return t.check(0)
}

func (t Turn) sampleText() string {
	if len(t.ErrorSamples) == 0 {
		return "no details"
	}
	return t.ErrorSamples[0]
}
