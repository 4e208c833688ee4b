package bench

import "slices"

// Spread summarizes the turns of a run: the median, and the minimum and maximum, which show how
// reliable it is.
type Spread struct {
	Min    float64 `json:"min"`
	Median float64 `json:"median"`
	Max    float64 `json:"max"`
}

// SpreadOf returns the spread of values, or the zero value if there are none.
func SpreadOf(values []float64) Spread {
	if len(values) == 0 {
		return Spread{}
	}
	sorted := slices.Sorted(slices.Values(values))
	middle := len(sorted) / 2
	median := sorted[middle]
	if len(sorted)%2 == 0 {
		median = (sorted[middle-1] + sorted[middle]) / 2
	}
	return Spread{Min: sorted[0], Median: median, Max: sorted[len(sorted)-1]}
}

// apart reports whether the two ranges do not overlap.
func (s Spread) apart(other Spread) bool { return s.Max < other.Min || other.Max < s.Min }

// Ratio compares one subject with another, turn by turn, so that a disturbance that lasts longer
// than two turns affects both.
type Ratio struct {
	Subject  string `json:"subject"`
	Baseline string `json:"baseline"`
	Spread
	// Target is the minimum for the median, or 0 if there is none.
	Target float64 `json:"target,omitempty"`
	// ServerCPU is the subject's server CPU time per operation divided by the baseline's, or 0 if
	// unknown. Other work on the machine hardly affects it.
	ServerCPU float64 `json:"server_cpu_per_op,omitempty"`
}

// ratioOf compares two subjects that were measured in the same turns.
func ratioOf(subject, baseline SubjectReport) Ratio {
	r := Ratio{Subject: subject.Name, Baseline: baseline.Name, ServerCPU: Quotient(subject.ServerCPUMicros, baseline.ServerCPUMicros)}
	r.Spread = SpreadOf(TurnRatios(subject.Turns, baseline.Turns, func(t Turn) float64 { return t.OpsPerSecond }))
	return r
}

// TurnRatios returns a figure of subject divided by that of baseline, turn by turn.
func TurnRatios(subject, baseline []Turn, figure func(Turn) float64) []float64 {
	var ratios []float64
	for i := range min(len(subject), len(baseline)) {
		if base := figure(baseline[i]); base > 0 {
			ratios = append(ratios, figure(subject[i])/base)
		}
	}
	return ratios
}
