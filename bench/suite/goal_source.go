package suite

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/oprc/oprc-pm/bench"
)

// measurement is what a goal is compared with.
type measurement struct {
	value  float64
	unit   string
	spread *bench.Spread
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
		m.spread = &bench.Spread{Min: m.spread.Min * factor, Median: m.spread.Median * factor, Max: m.spread.Max * factor}
	}
	return m
}

// record puts the measurement into p, and checks whether the goal is met.
func (m measurement) record(p *bench.Goal) {
	p.Value, p.Spread, p.Note = &m.value, m.spread, m.note
	p.Met = (p.AtLeast == nil || m.value >= *p.AtLeast) && (p.AtMost == nil || m.value <= *p.AtMost)
}

// goalSource finds the measurement of a goal in a report.
type goalSource func(r *bench.Report) (measurement, bool)

// ofRatio measures the throughput of a subject relative to a baseline in the same run, turn by
// turn.
func ofRatio(run, subject, baseline string) goalSource {
	return ofTurns(run, subject, baseline, func(t bench.Turn) float64 { return t.OpsPerSecond })
}

// ofMedianLatency is ofRatio for the median latency.
func ofMedianLatency(run, subject, baseline string) goalSource {
	return ofTurns(run, subject, baseline, func(t bench.Turn) float64 { return t.Latency.P50 })
}

func ofTurns(run, subject, baseline string, figure func(bench.Turn) float64) goalSource {
	return func(r *bench.Report) (measurement, bool) {
		for i := range r.Runs {
			s, base := r.Runs[i].FindSubject(subject), r.Runs[i].FindSubject(baseline)
			if r.Runs[i].Name != run || s == nil || base == nil {
				continue
			}
			ratios := bench.TurnRatios(s.Turns, base.Turns, figure)
			if len(ratios) == 0 {
				continue
			}
			spread := bench.SpreadOf(ratios)
			return measurement{value: spread.Median, unit: "×", spread: &spread, note: joinNotes(boundNote(r.Machine, s, base), bench.OthersText(r.Runs[i].OthersShare))}, true
		}
		return measurement{}, false
	}
}

// ofFigure measures a figure of an experiment. The experiment's name may be followed by a comma and
// its parameters.
func ofFigure(experiment, figure string) goalSource {
	return func(r *bench.Report) (measurement, bool) {
		for _, run := range r.Runs {
			if name, _, _ := strings.Cut(run.Name, ","); name != experiment {
				continue
			}
			for _, f := range run.Figures {
				if f.Name == figure {
					return measurement{value: f.Value, unit: f.Unit, spread: f.Spread, note: joinNotes(f.Note, bench.OthersText(run.OthersShare))}, true
				}
			}
		}
		return measurement{}, false
	}
}

// ofRate measures the operations per second of a subject.
func ofRate(run, subject string) goalSource {
	return func(r *bench.Report) (measurement, bool) {
		for i := range r.Runs {
			if s := r.Runs[i].FindSubject(subject); s != nil && r.Runs[i].Name == run {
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

// boundNote describes the cost of an operation and how busy the machine was. Servers and load
// generator share its processors.
func boundNote(m bench.Machine, s, base *bench.SubjectReport) string {
	note := fmt.Sprintf("%s/s at %s median, %s %s/s at %s", bench.NumberText(s.OpsPerSecond.Median), bench.MicroText(s.Latency.P50),
		base.Name, bench.NumberText(base.OpsPerSecond.Median), bench.MicroText(base.Latency.P50))
	if s.ServerCPUMicros == 0 {
		return note
	}
	note += fmt.Sprintf(". CPU for one operation, servers + load: %s + %s, %s %s + %s", bench.MicroText(s.ServerCPUMicros), bench.MicroText(s.ClientCPUMicros),
		base.Name, bench.MicroText(base.ServerCPUMicros), bench.MicroText(base.ClientCPUMicros))
	var cpu, time float64
	for _, t := range s.Turns {
		cpu, time = cpu+t.ClientCPUSeconds, time+t.Seconds
		for _, p := range t.Processes {
			cpu += p.CPUSeconds
		}
	}
	if time > 0 && m.CPUs > 0 {
		note += fmt.Sprintf(". It kept %.0f %% of %s busy", min(100, 100*cpu/time/float64(m.CPUs)), bench.CountText(m.CPUs, "processor"))
	}
	return note
}
