package telemetry

import (
	"bytes"
	"slices"
	"strings"
)

// Kind is the type of a metric.
type Kind string

// The metric types, as the Prometheus and OpenMetrics text formats name them.
const (
	Counter   Kind = "counter"
	Gauge     Kind = "gauge"
	Histogram Kind = "histogram"
)

// Metric describes one metric.
type Metric struct {
	Name string
	Kind Kind
	// Labels documents the label names and values, in Markdown.
	Labels string
	Help   string
}

// find returns the metric that a sample belongs to.
func find(sample string) (Metric, bool) {
	at, found := slices.BinarySearchFunc(table, sample, func(m Metric, name string) int { return strings.Compare(m.Name, name) })
	if found {
		return table[at], true
	}
	for _, suffix := range []string{"_bucket", "_sum", "_count"} {
		if name, cut := strings.CutSuffix(sample, suffix); cut {
			if m, found := find(name); found && m.Kind == Histogram {
				return m, true
			}
		}
	}
	return Metric{}, false
}

// Media types of the formats.
const (
	TextType        = "text/plain; version=0.0.4; charset=utf-8"
	OpenMetricsType = "application/openmetrics-text; version=1.0.0; charset=utf-8"
)

// Describe takes samples, one per line, and inserts the help and the type before the first sample
// of each metric in the table. If open is true, it writes OpenMetrics, and otherwise the Prometheus
// text format.
func Describe(samples []byte, open bool) []byte {
	var out bytes.Buffer
	out.Grow(len(samples) + len(samples)/2)
	before := ""
	for line := range bytes.Lines(samples) {
		if line[0] == '#' {
			continue
		}
		end := bytes.IndexAny(line, "{ ")
		if m, known := find(string(line[:max(0, end)])); known && m.Name != before {
			before = m.Name
			describe(&out, m, open)
		}
		if open {
			line = withoutSpaces(line)
		}
		out.Write(line)
	}
	if open {
		out.WriteString("# EOF\n")
	}
	return out.Bytes()
}

// withoutSpaces removes the spaces that the metrics library (VictoriaMetrics) writes between labels in some process
// metrics. OpenMetrics allows none, and Prometheus drops the whole response if it finds one.
func withoutSpaces(line []byte) []byte {
	if !bytes.Contains(line, []byte(", ")) {
		return line
	}
	kept := make([]byte, 0, len(line))
	labels, quoted, escaped := false, false, false
	for _, c := range line {
		if c == ' ' && labels && !quoted {
			continue
		}
		kept = append(kept, c)
		switch {
		case escaped:
			escaped = false
		case quoted && c == '\\':
			escaped = true
		case c == '"':
			quoted = !quoted
		case !quoted && (c == '{' || c == '}'):
			labels = c == '{'
		}
	}
	return kept
}

func describe(out *bytes.Buffer, m Metric, open bool) {
	name := m.Name
	if open && m.Kind == Counter {
		name = strings.TrimSuffix(name, "_total") // in OpenMetrics, only the sample has this suffix
	}
	help := strings.NewReplacer(`\`, `\\`, "\n", `\n`).Replace(m.Help)
	if open {
		help = strings.ReplaceAll(help, `"`, `\"`)
	}
	for _, text := range []string{"# HELP ", name, " ", help, "\n# TYPE ", name, " ", string(m.Kind), "\n"} {
		out.WriteString(text)
	}
}
