package bench

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"text/tabwriter"
)

// Comparison is what two reports have in common.
type Comparison struct {
	Rows []ComparisonRow `json:"rows"`
	// Figures compares the figures of experiments, and Goals the goals in both reports.
	Figures []FigureComparison `json:"figures,omitempty"`
	Goals   []GoalComparison   `json:"promises,omitempty"`
	// OnlyA and OnlyB list what only one of the reports measured.
	OnlyA []string `json:"only_a,omitempty"`
	OnlyB []string `json:"only_b,omitempty"`
	// SameMachine is false if the machines differ, in which case the ratios mean little.
	SameMachine bool `json:"same_machine"`
}

// ComparisonRow is one subject of one run in both reports. Ratios are B divided by A, so above 1
// means that B is higher. A ratio is 0 if A has no figure.
type ComparisonRow struct {
	Run     string `json:"run"`
	Subject string `json:"subject"`
	// OpsA and OpsB are operations per second.
	OpsA Spread `json:"ops_per_second_a"`
	OpsB Spread `json:"ops_per_second_b"`
	// Ops is the ratio of the medians. Clear means that the turns of A and B do not overlap.
	Ops       float64 `json:"ops_ratio"`
	Clear     bool    `json:"clear"`
	P50       float64 `json:"p50_ratio"`
	P99       float64 `json:"p99_ratio"`
	ServerCPU float64 `json:"server_cpu_per_op_ratio"`
	Allocs    float64 `json:"server_allocs_per_op_ratio,omitempty"`
	Memory    float64 `json:"anonymous_bytes_ratio,omitempty"`
}

// Compare puts two reports side by side. It fails when they have nothing in
// common.
func Compare(a, b *Report) (*Comparison, error) {
	c := &Comparison{SameMachine: a.Machine == b.Machine}
	compareRuns(c, a, b, func(r Run) []SubjectReport { return r.Subjects }, func(s SubjectReport) string { return s.Name }, c.addSubject)
	compareRuns(c, a, b, func(r Run) []Figure { return r.Figures }, func(f Figure) string { return f.Name }, c.addFigure)
	c.compareGoals(a, b)
	if len(c.Rows)+len(c.Figures) == 0 {
		return nil, errors.New("compare reports: they have no measurement in common")
	}
	return c, nil
}

// matched calls both for every key that is in a and in b, in the order of a, and
// returns those that are only in one of them.
func matched[T any](a, b []T, key func(T) string, both func(a, b T)) (onlyA, onlyB []string) {
	ofB := make(map[string]T, len(b))
	for _, other := range b {
		ofB[key(other)] = other
	}
	for _, one := range a {
		other, ok := ofB[key(one)]
		if !ok {
			onlyA = append(onlyA, key(one))
			continue
		}
		delete(ofB, key(one))
		both(one, other)
	}
	for _, other := range b {
		if _, ok := ofB[key(other)]; ok {
			onlyB = append(onlyB, key(other))
		}
	}
	return onlyA, onlyB
}

// ofRun is a subject or a figure with the name of its run.
type ofRun[T any] struct {
	run  string
	item T
}

// compareRuns calls both for the items of runs that are in both reports, and notes the others in c.
func compareRuns[T any](c *Comparison, a, b *Report, items func(Run) []T, name func(T) string, both func(run string, a, b T)) {
	all := func(r *Report) (found []ofRun[T]) {
		for _, run := range r.Runs {
			for _, item := range items(run) {
				found = append(found, ofRun[T]{run.Name, item})
			}
		}
		return found
	}
	onlyA, onlyB := matched(all(a), all(b),
		func(o ofRun[T]) string { return o.run + ": " + name(o.item) },
		func(a, b ofRun[T]) { both(a.run, a.item, b.item) })
	c.OnlyA, c.OnlyB = append(c.OnlyA, onlyA...), append(c.OnlyB, onlyB...)
}

func (c *Comparison) addSubject(run string, a, b SubjectReport) {
	c.Rows = append(c.Rows, ComparisonRow{
		Run: run, Subject: a.Name,
		OpsA: a.OpsPerSecond, OpsB: b.OpsPerSecond,
		Ops:       Quotient(b.OpsPerSecond.Median, a.OpsPerSecond.Median),
		Clear:     a.OpsPerSecond.apart(b.OpsPerSecond),
		P50:       Quotient(b.Latency.P50, a.Latency.P50),
		P99:       Quotient(b.Latency.P99, a.Latency.P99),
		ServerCPU: Quotient(b.ServerCPUMicros, a.ServerCPUMicros),
		Allocs:    Quotient(b.ServerAllocsPerOp, a.ServerAllocsPerOp),
		Memory:    Quotient(float64(b.AnonymousBytes), float64(a.AnonymousBytes)),
	})
}

// Quotient returns b divided by a, or 0 if a is 0.
func Quotient(b, a float64) float64 {
	if a == 0 {
		return 0
	}
	return b / a
}

// WriteTable writes the comparison for people.
func (c *Comparison) WriteTable(w io.Writer) error {
	out := bufio.NewWriter(w)
	if !c.SameMachine {
		fmt.Fprintln(out, "The reports are of different machines: the ratios say little.")
	}
	c.writeRows(out)
	c.writeFigures(out)
	c.writeGoals(out)
	for _, name := range c.OnlyA {
		fmt.Fprintf(out, "only in A: %s\n", name)
	}
	for _, name := range c.OnlyB {
		fmt.Fprintf(out, "only in B: %s\n", name)
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write comparison: %w", err)
	}
	return nil
}

func (c *Comparison) writeRows(out io.Writer) {
	if len(c.Rows) == 0 {
		return
	}
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(columns, "\tops/s A\tops/s B\tB/A\t\tp50 B/A\tp99 B/A\tserver CPU/op B/A\tallocs/op B/A\tmemory B/A\t")
	for _, row := range c.Rows {
		fmt.Fprintf(columns, "%s: %s\t%.0f (%.0f–%.0f)\t%.0f (%.0f–%.0f)\t%.2f\t%s\t%s\t%s\t%s\t%s\t%s\t\n", row.Run, row.Subject,
			row.OpsA.Median, row.OpsA.Min, row.OpsA.Max, row.OpsB.Median, row.OpsB.Min, row.OpsB.Max,
			row.Ops, clearText(row.Clear), knownRatio(row.P50), knownRatio(row.P99), knownRatio(row.ServerCPU), knownRatio(row.Allocs), knownRatio(row.Memory))
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
}

func clearText(clear bool) string {
	if clear {
		return "clear"
	}
	return "within the noise"
}

// knownRatio is a ratio, or a dash where there is none.
func knownRatio(r float64) string {
	if r == 0 {
		return "-"
	}
	return ratioText(r)
}

// WriteJSON writes the comparison for programs.
func (c *Comparison) WriteJSON(w io.Writer) error { return writeJSON(w, "comparison", c) }
