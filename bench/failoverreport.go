package bench

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// report computes figures from what the clients observed.
func (f *failing) report() {
	acks := f.load.acks()
	f.Run.TurnSeconds = acks[len(acks)-1].Seconds()
	f.series("acknowledged writes", "/s", throughput(acks, 100*time.Millisecond))
	f.reportRounds(acks, true, "a kill of the leader", KillGoal)
	f.reportRounds(acks, false, "a stop of the leader", StopGoal)
	f.AddFigure(Figure{Name: "acknowledged writes, all of the time", Value: float64(len(acks)) / f.Run.TurnSeconds, Unit: "/s"})
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// reportRounds computes the figures for the rounds of one kind. A round lasts until the next
// begins, so it includes late effects.
func (f *failing) reportRounds(acks []time.Duration, killed bool, way string, most float64) {
	var gaps, whole, ended []float64
	troubles := [3]troubleCount{{}, {}, {}}
	failed, slowest := 0, time.Duration(0)
	for i, r := range f.rounds {
		if r.killed != killed {
			continue
		}
		until := acks[len(acks)-1]
		if i+1 < len(f.rounds) {
			until = f.rounds[i+1].gone
		}
		gaps = append(gaps, milliseconds(longestGap(acks, r.gone, r.whole)))
		ended = append(ended, milliseconds(r.ended-r.gone))
		whole = append(whole, (r.whole - r.gone).Seconds())
		f.countTroubles(r.gone, until, &troubles)
		lost, slow := f.writesAround(r.gone, until)
		failed, slowest = failed+lost, max(slowest, slow)
	}
	if len(gaps) == 0 {
		return
	}
	f.AddMedian(Figure{Name: "gap in acknowledged writes after " + way, Unit: "ms", Most: Bound(most)}, gaps)
	failures := Figure{Name: "writes that failed at every node after " + way, Value: float64(failed), Unit: "writes"}
	if !killed {
		// A graceful stop must not make any write fail.
		failures.Most = Bound(0)
		f.AddMedian(Figure{Name: "the leader has ended after " + way, Unit: "ms"}, ended)
	}
	f.AddFigure(failures)
	f.AddFigure(troubles[troubleLost].figure("attempts without an answer after " + way))
	f.AddFigure(troubles[troubleUnable].figure("attempts answered with unable after " + way))
	f.AddFigure(Figure{Name: "slowest write around " + way, Value: milliseconds(slowest), Unit: "ms"})
	f.AddMedian(Figure{Name: "whole again after " + way, Unit: "s", Note: fmt.Sprintf("the node is started again %s after it has ended", f.options.Calm)}, whole)
}

// troubleCount counts attempts that were not acknowledged, by their reason.
type troubleCount map[string]int

// figure returns the number of attempts, with the most frequent reason in its note.
func (c troubleCount) figure(name string) Figure {
	f, most := Figure{Name: name, Unit: "attempts"}, 0
	for _, reason := range slices.Sorted(maps.Keys(c)) {
		f.Value += float64(c[reason])
		if c[reason] > most {
			most = c[reason]
			f.Note = "sent again to the next node, with the same Idempotency-Key; most often: " + reason
		}
	}
	return f
}

// countTroubles counts attempts that were not acknowledged, by kind.
func (f *failing) countTroubles(from, to time.Duration, counts *[3]troubleCount) {
	for _, c := range f.load.clients {
		for _, t := range c.troubles {
			if t.at > from && t.at <= to {
				counts[t.kind][t.text]++
			}
		}
	}
}

// writesAround examines the writes acknowledged between two times. It returns how many of them
// first failed as many times as there are nodes, and the duration of the slowest.
func (f *failing) writesAround(from, to time.Duration) (failed int, slowest time.Duration) {
	for _, c := range f.load.clients {
		for _, w := range c.writes {
			if w.acked <= from || w.acked > to {
				continue
			}
			if w.failed >= len(f.cluster.addrs) {
				failed++
			}
			slowest = max(slowest, w.acked-w.began)
		}
	}
	return failed, slowest
}
