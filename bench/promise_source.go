package bench

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
)

// measurement is what a promise is compared with.
type measurement struct {
	value  float64
	unit   string
	spread *Spread
	note   string
}

// units groups the units of measurement by kind, with the factor that converts each to the first of
// its kind.
var units = map[string]struct {
	kind string
	size float64
}{
	"s": {"time", 1}, "ms": {"time", 1e-3}, "µs": {"time", 1e-6},
	"bytes": {"memory", 1}, "KiB": {"memory", 1 << 10}, "MiB": {"memory", 1 << 20}, "GiB": {"memory", 1 << 30}, "MB": {"memory", 1e6},
}

// in converts the measurement to the given unit if both are of the same kind.
func (m measurement) in(unit string) measurement {
	from, to := units[m.unit], units[unit]
	if m.unit == unit || from.kind == "" || from.kind != to.kind {
		return m
	}
	factor := from.size / to.size
	m.value, m.unit = m.value*factor, unit
	if m.spread != nil {
		m.spread = &Spread{Min: m.spread.Min * factor, Median: m.spread.Median * factor, Max: m.spread.Max * factor}
	}
	return m
}

// promiseSource finds the measurement of a promise in a report.
type promiseSource func(r *Report) (measurement, bool)

// ofRatio measures the throughput of a subject relative to a baseline in the same run, turn by
// turn.
func ofRatio(run, subject, baseline string) promiseSource {
	return ofTurns(run, subject, baseline, func(t Turn) float64 { return t.OpsPerSecond })
}

// ofMedianLatency is ofRatio for the median latency.
func ofMedianLatency(run, subject, baseline string) promiseSource {
	return ofTurns(run, subject, baseline, func(t Turn) float64 { return t.Latency.P50 })
}

func ofTurns(run, subject, baseline string, figure func(Turn) float64) promiseSource {
	return func(r *Report) (measurement, bool) {
		for i := range r.Runs {
			s, base := r.Runs[i].subject(subject), r.Runs[i].subject(baseline)
			if r.Runs[i].Name != run || s == nil || base == nil {
				continue
			}
			ratios := turnRatios(s.Turns, base.Turns, figure)
			if len(ratios) == 0 {
				continue
			}
			spread := spreadOf(ratios)
			return measurement{value: spread.Median, unit: "×", spread: &spread, note: joinNotes(boundNote(r.Machine, s, base), othersText(r.Runs[i].OthersShare))}, true
		}
		return measurement{}, false
	}
}

// ofFigure measures a figure of an experiment. The experiment's name may be followed by a comma and
// its parameters.
func ofFigure(experiment, figure string) promiseSource {
	return func(r *Report) (measurement, bool) {
		for _, run := range r.Runs {
			if name, _, _ := strings.Cut(run.Name, ","); name != experiment {
				continue
			}
			for _, f := range run.Figures {
				if f.Name == figure {
					return measurement{value: f.Value, unit: f.Unit, spread: f.Spread, note: joinNotes(f.Note, othersText(run.OthersShare))}, true
				}
			}
		}
		return measurement{}, false
	}
}

// ofRate measures the operations per second of a subject.
func ofRate(run, subject string) promiseSource {
	return func(r *Report) (measurement, bool) {
		for i := range r.Runs {
			if s := r.Runs[i].subject(subject); s != nil && r.Runs[i].Name == run {
				return measurement{value: s.OpsPerSecond.Median, unit: "/s"}, true
			}
		}
		return measurement{}, false
	}
}

// joinNotes joins notes as sentences.
func joinNotes(notes ...string) string {
	var parts []string
	for _, note := range notes {
		if note != "" {
			first, size := utf8.DecodeRuneInString(note)
			parts = append(parts, string(unicode.ToUpper(first))+note[size:])
		}
	}
	return strings.Join(parts, ". ")
}

func (r *Run) subject(name string) *SubjectReport {
	for i := range r.Subjects {
		if r.Subjects[i].Name == name {
			return &r.Subjects[i]
		}
	}
	return nil
}

// turnRatios returns a figure of subject divided by that of baseline, turn by turn.
func turnRatios(subject, baseline []Turn, figure func(Turn) float64) []float64 {
	var ratios []float64
	for i := range min(len(subject), len(baseline)) {
		if base := figure(baseline[i]); base > 0 {
			ratios = append(ratios, figure(subject[i])/base)
		}
	}
	return ratios
}

// boundNote describes the cost of an operation and how busy the machine was. Servers and load
// generator share its processors.
func boundNote(m Machine, s, base *SubjectReport) string {
	note := fmt.Sprintf("%s/s at %s median, %s %s/s at %s", numberText(s.OpsPerSecond.Median), microText(s.Latency.P50),
		base.Name, numberText(base.OpsPerSecond.Median), microText(base.Latency.P50))
	if s.ServerCPUMicros == 0 {
		return note
	}
	note += fmt.Sprintf(". CPU for one operation, servers + load: %s + %s, %s %s + %s", microText(s.ServerCPUMicros), microText(s.ClientCPUMicros),
		base.Name, microText(base.ServerCPUMicros), microText(base.ClientCPUMicros))
	var cpu, time float64
	for _, t := range s.Turns {
		cpu, time = cpu+t.ClientCPUSeconds, time+t.Seconds
		for _, p := range t.Processes {
			cpu += p.CPUSeconds
		}
	}
	if time > 0 && m.CPUs > 0 {
		note += fmt.Sprintf(". It kept %.0f %% of %s busy", min(100, 100*cpu/time/float64(m.CPUs)), countText(m.CPUs, "processor"))
	}
	return note
}
