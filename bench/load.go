package bench

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"
)

// Load sets the intensity and duration of one turn.
type Load struct {
	Clients  int
	Warmup   time.Duration
	Duration time.Duration
	// Rate is how many operations all clients together start per second (an open loop). If it is 0,
	// each client starts its next operation when the previous one completes (a closed loop).
	Rate float64
}

// Validate returns what is wrong with l.
func (l Load) Validate() error {
	switch {
	case l.Clients < 1 || l.Clients > maxClients:
		return fmt.Errorf("number of clients is %d, must be 1 to %d", l.Clients, maxClients)
	case l.Warmup < 0:
		return fmt.Errorf("warm-up is %s, must not be negative", l.Warmup)
	case l.Duration <= 0:
		return fmt.Errorf("duration is %s, must be positive", l.Duration)
	case l.Rate < 0 || l.Rate > maxRate:
		return fmt.Errorf("rate is %g, must be 0 to %d operations per second", l.Rate, maxRate)
	case l.Rate > 0 && l.Rate*l.Duration.Seconds() < 1:
		return fmt.Errorf("at a rate of %g per second nothing begins within %s", l.Rate, l.Duration)
	}
	return nil
}

const (
	// maxClients bounds the memory of the histograms (32 KiB each).
	maxClients = 10_000
	// maxSamples bounds the errors that a turn quotes.
	maxSamples = 3
	// errorPause keeps a client from spinning on a server that rejects its requests.
	errorPause = 10 * time.Millisecond
)

// turnResult is the result of one turn.
type turnResult struct {
	latency Histogram
	// operations counts correct responses, and missed counts operations that were due but never
	// started. latency includes both.
	operations, missed uint64
	// series counts the responses in each seriesStep.
	series []uint32
	// elapsed is the time from the end of the warm-up to the last response.
	elapsed time.Duration
	tally   tally
}

// tally counts what went wrong in a whole turn, the warm-up included.
type tally struct {
	errors, wrong uint64
	samples       []string
}

func (t *tally) add(err error) {
	if _, ok := errors.AsType[*WrongAnswerError](err); ok {
		t.wrong++
	} else {
		t.errors++
	}
	t.sample(err.Error())
}

func (t *tally) sample(text string) {
	if len(t.samples) < maxSamples && !slices.Contains(t.samples, text) {
		t.samples = append(t.samples, text)
	}
}

func (t *tally) merge(other *tally) {
	t.errors += other.errors
	t.wrong += other.wrong
	for _, text := range other.samples {
		t.sample(text)
	}
}

// seriesStep is the resolution of the throughput over time.
const seriesStep = 100 * time.Millisecond

// runTurn applies load l to s. atStart and atEnd are called at the start and end of the measured
// period. An operation counts if it started in that period, and runTurn waits for it however long
// it takes, so slow operations at the end count too. If a client was never scheduled in that
// period, as on a busy machine, it runs one more operation, so that every client contributes.
func runTurn(ctx context.Context, s *Subject, l Load, atStart, atEnd func()) (*turnResult, error) {
	start := time.Now()
	begin := start.Add(l.Warmup)
	workers := make([]*worker, l.Clients)
	for i := range workers {
		workers[i] = &worker{session: s.Open(i), begin: begin, end: begin.Add(l.Duration), last: begin}
	}
	var group sync.WaitGroup
	if l.Rate > 0 {
		due := newSchedule(start, l)
		// Give clients that are behind as much time again as the turn lasts.
		cutoff := begin.Add(2 * l.Duration)
		for _, w := range workers {
			group.Go(func() { w.runOpen(ctx, due, cutoff) })
		}
		group.Go(func() { due.run(ctx) })
	} else {
		for _, w := range workers {
			group.Go(func() { w.run(ctx) })
		}
	}
	if Pause(ctx, time.Until(begin)) == nil {
		atStart()
	}
	group.Wait()
	atEnd()
	if err := context.Cause(ctx); err != nil {
		return nil, err
	}
	return mergeWorkers(workers, begin), nil
}

// mergeWorkers adds up what the clients counted from begin on.
func mergeWorkers(workers []*worker, begin time.Time) *turnResult {
	result := new(turnResult)
	last := begin
	for _, w := range workers {
		result.latency.Merge(&w.latency)
		result.missed += w.missed
		result.tally.merge(&w.tally)
		for i, n := range w.series {
			if i == len(result.series) {
				result.series = append(result.series, 0)
			}
			result.series[i] += n
		}
		if w.last.After(last) {
			last = w.last
		}
	}
	result.operations = result.latency.Count() - result.missed
	result.elapsed = last.Sub(begin)
	return result
}

// worker is one client of one turn.
type worker struct {
	session    Session
	begin, end time.Time
	// tried is set once an operation has started after the warm-up. last is when the last counted
	// response arrived.
	tried   bool
	last    time.Time
	latency Histogram
	missed  uint64
	series  []uint32
	tally   tally
}

// done counts a completed operation that was scheduled to start at intended.
func (w *worker) done(intended time.Time) {
	w.last = time.Now()
	w.latency.Record(w.last.Sub(intended))
	step := int(w.last.Sub(w.begin) / seriesStep)
	for len(w.series) <= step {
		w.series = append(w.series, 0)
	}
	w.series[step]++
}

func (w *worker) run(ctx context.Context) {
	defer w.session.Close()
	for ctx.Err() == nil {
		began := time.Now()
		if w.tried && !began.Before(w.end) {
			return
		}
		counts := !began.Before(w.begin)
		w.tried = w.tried || counts
		if err := w.session.Do(ctx, began); err != nil {
			if ctx.Err() != nil {
				return
			}
			w.tally.add(err)
			if Pause(ctx, errorPause) != nil {
				return
			}
			continue
		}
		if counts {
			w.done(began)
		}
	}
}
