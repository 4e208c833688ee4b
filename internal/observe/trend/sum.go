package trend

import (
	"math"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Sum adds up the per-minute counts of all nodes over the hour that ends now. rings has one element for each node,
// which is empty if the node could not be asked.
func Sum(now time.Time, rings [][]Minute) []model.TrendMinute {
	first := now.Unix()/60 - minutes + 1
	var known [minutes][]Minute
	for _, ring := range rings {
		for _, m := range ring {
			if i := m.UnixMinute - first; i >= 0 && i < minutes && m.Seconds > 0 {
				known[i] = append(known[i], m)
			}
		}
	}
	sums := make([]model.TrendMinute, minutes)
	for i := range sums {
		sums[i] = sumOf(known[i])
		sums[i].At = time.Unix((first+int64(i))*60, 0).UTC()
		sums[i].Partial = len(known[i]) > 0 && len(known[i]) < len(rings)
	}
	// Nodes sample at different moments, so some may not have begun the current minute yet.
	if last := &sums[minutes-1]; last.Partial && len(known[minutes-2]) == len(rings) {
		*last = model.TrendMinute{At: last.At, UnitsRunning: last.UnitsRunning, Edits: last.Edits}
	}
	return sums
}

// sumOf adds up what the nodes know about one minute.
func sumOf(known []Minute) (sum model.TrendMinute) {
	if len(known) == 0 {
		return sum
	}
	var changes, calls float64
	var requests [buckets]float64
	units, led := -1, false
	for _, m := range known {
		// Add up rates instead of counts. Nodes sample at different moments, so each has covered a different part of
		// the current minute.
		changes += float64(m.Changes) / float64(m.Seconds)
		calls += float64(m.CRMCalls) / float64(m.Seconds)
		units = max(units, int(m.Units)) // every node sees all units
		led = led || m.WasLeader
		sum.Edits += int(m.Edits)
		for i, n := range m.Requests {
			requests[i] += float64(n)
		}
	}
	if units >= 0 {
		sum.UnitsRunning = &units
	}
	sum.ChangesPerSecond, sum.LatencyMS = rounded(changes), percentile(requests, 0.99)
	// The leader makes nearly all CRM calls. Without the leader's counts, the sum would wrongly show no calls.
	if led {
		sum.CRMCallsPerSecond = rounded(calls)
	}
	return sum
}

// percentile estimates a percentile in milliseconds. Like Prometheus, it assumes that the requests
// are spread evenly within each bucket. It returns nil if there were none.
func percentile(requests [buckets]float64, share float64) *float64 {
	total := 0.0
	for _, n := range requests {
		total += n
	}
	if total == 0 {
		return nil
	}
	rank, lower := share*total, 0.0
	for i, bound := range bounds {
		upper := bound.Seconds() * 1000
		if rank <= requests[i] {
			return rounded(lower + (upper-lower)*rank/requests[i])
		}
		rank, lower = rank-requests[i], upper
	}
	return &lower
}

func rounded(value float64) *float64 { return new(math.Round(value*100) / 100) }
