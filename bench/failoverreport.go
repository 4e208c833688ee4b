package bench

import (
	"fmt"
	"time"
)

// report computes figures from what the clients observed.
func (f *failing) report() {
	acks := f.load.acks()
	f.run.TurnSeconds = acks[len(acks)-1].Seconds()
	f.series("acknowledged writes", "/s", throughput(acks, 100*time.Millisecond))
	f.reportRounds(acks, true, "a kill of the leader", killPromise)
	f.reportRounds(acks, false, "a stop of the leader", stopPromise)
	seconds := acks[len(acks)-1].Seconds()
	f.figure(Figure{Name: "acknowledged writes, all of the time", Value: float64(len(acks)) / seconds, Unit: "/s"})
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }

// reportRounds computes the figures for the rounds of one kind. A round lasts until the next
// begins, so it includes late effects.
func (f *failing) reportRounds(acks []time.Duration, killed bool, way string, most float64) {
	var gaps, whole, ended []float64
	var troubles [3]troubleCount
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
	f.median(Figure{Name: "gap in acknowledged writes after " + way, Unit: "ms", Most: promised(most)}, gaps)
	failures := Figure{Name: "writes that failed at every node after " + way, Value: float64(failed), Unit: "writes"}
	if !killed {
		// A graceful stop must not make any write fail.
		failures.Most = promised(0)
		f.median(Figure{Name: "the leader has ended after " + way, Unit: "ms"}, ended)
	}
	f.figure(failures)
	f.figure(Figure{Name: "attempts without an answer after " + way, Value: float64(troubles[troubleLost].count), Unit: "attempts", Note: troubles[troubleLost].text()})
	f.figure(Figure{Name: "attempts answered with unable after " + way, Value: float64(troubles[troubleUnable].count), Unit: "attempts", Note: troubles[troubleUnable].text()})
	f.figure(Figure{Name: "slowest write around " + way, Value: milliseconds(slowest), Unit: "ms"})
	f.median(Figure{Name: "whole again after " + way, Unit: "s", Note: fmt.Sprintf("the node is started again %s after it has ended", f.options.Calm)}, whole)
}

// troubleCount counts attempts that were not acknowledged, and why.
type troubleCount struct {
	count int
	texts map[string]int
}

func (c *troubleCount) add(text string) {
	if c.texts == nil {
		c.texts = map[string]int{}
	}
	c.count++
	c.texts[text]++
}

// text returns the most frequent reason.
func (c *troubleCount) text() string {
	most, text := 0, ""
	for t, n := range c.texts {
		if n > most || n == most && t < text {
			most, text = n, t
		}
	}
	if most == 0 {
		return ""
	}
	return "sent again to the next node, with the same Idempotency-Key; most often: " + text
}

// countTroubles counts attempts that were not acknowledged, by kind.
func (f *failing) countTroubles(from, to time.Duration, counts *[3]troubleCount) {
	for _, c := range f.load.clients {
		for _, t := range c.troubles {
			if t.at > from && t.at <= to {
				counts[t.kind].add(t.text)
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
