package bench

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"
)

// WriteTable writes the report for people.
func (r *Report) WriteTable(w io.Writer) error {
	out := bufio.NewWriter(w)
	fmt.Fprintf(out, "oprc-pm %s, %s\n", r.Version, r.Machine)
	if r.Smoke {
		fmt.Fprintln(out, "SMOKE: "+smokeText)
	}
	if text := OthersText(r.OthersShare); text != "" {
		fmt.Fprintf(out, "NOT QUIET: %s\n", text)
	}
	for i := range r.Runs {
		fmt.Fprintln(out)
		r.Runs[i].writeTable(out)
	}
	for _, f := range r.Failures {
		fmt.Fprintf(out, "\nstep %s did not work: %s\n", f.Step, f.Error)
	}
	// Print it last, so that it stays on the screen.
	if len(r.Goals) > 0 {
		fmt.Fprintln(out)
		r.writeGoals(out)
	}
	if err := out.Flush(); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

const smokeText = "all of it in small, to see that it works; the figures mean nothing"

// String describes the machine in a line.
func (m Machine) String() string {
	parts := []string{fmt.Sprintf("%d × %s", m.CPUs, cmp.Or(m.CPUModel, "unknown processor")), m.OS + "/" + m.Arch}
	if m.MemoryBytes > 0 {
		parts = append(parts, fmt.Sprintf("%.1f GiB", float64(m.MemoryBytes)/(1<<30)))
	}
	if m.Kernel != "" {
		parts = append(parts, "kernel "+m.Kernel)
	}
	return strings.Join(append(parts, m.Go), ", ")
}

func (r *Run) writeTable(out io.Writer) {
	head := append([]string{r.turnsText()}, r.settingsTexts()...)
	fmt.Fprintf(out, "%s: %s\n", r.Name, strings.Join(head, ", "))
	r.writeSubjects(out)
	for _, ratio := range r.Ratios {
		fmt.Fprintf(out, "  %s\n", ratio)
	}
	for _, figure := range r.Figures {
		fmt.Fprintf(out, "  %s\n", figure)
	}
}

// writeSubjects writes the table of subjects, if there are any.
func (r *Run) writeSubjects(out io.Writer) {
	if len(r.Subjects) == 0 {
		return
	}
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(columns, "\tops/s\tmin\tmax\tp50\tp90\tp99\tp99.9\tmax\terrors\tserver CPU/op\tclient CPU/op\tallocs/op\tanonymous\tresident\t")
	for i := range r.Subjects {
		s := &r.Subjects[i]
		fmt.Fprintf(columns, "%s\t%.0f\t%.0f\t%.0f\t%s\t\n", s.Name, s.OpsPerSecond.Median, s.OpsPerSecond.Min, s.OpsPerSecond.Max, strings.Join(s.costCells(), "\t"))
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
}

// String is the figure in a line, with what was promised.
func (f Figure) String() string {
	value := strconv.FormatFloat(f.Value, 'g', 4, 64)
	if f.Value >= 1000 {
		value = strconv.FormatFloat(f.Value, 'f', 0, 64)
	}
	text := fmt.Sprintf("%s: %s %s", f.Name, value, f.Unit)
	if f.Unit == UnitYesNo {
		text = f.Name + ": " + yesNo(f.Value)
	}
	if f.Spread != nil {
		text += fmt.Sprintf(" (%.4g–%.4g)", f.Spread.Min, f.Spread.Max)
	}
	if f.Most != nil {
		text += fmt.Sprintf(", at most %g: %s", *f.Most, verdict(f.Value <= *f.Most))
	}
	if f.Least != nil {
		text += fmt.Sprintf(", at least %g: %s", *f.Least, verdict(f.Value >= *f.Least))
	}
	if f.Note != "" {
		text += " [" + f.Note + "]"
	}
	return text
}

func verdict(met bool) string {
	if met {
		return "met"
	}
	return "MISSED"
}

// turnsText says how many turns the run had, and how long each took.
func (r *Run) turnsText() string {
	text := CountText(r.Turns, "turn")
	if r.TurnSeconds > 0 {
		text += " of " + seconds(r.TurnSeconds).String()
	}
	return text
}

// settingsTexts lists the settings of the run in the order of their names.
func (r *Run) settingsTexts() []string {
	var texts []string
	for _, name := range slices.Sorted(maps.Keys(r.Settings)) {
		if value := r.Settings[name]; value != "" {
			texts = append(texts, strings.ReplaceAll(name, "_", " ")+" "+value)
		}
	}
	return texts
}

// String is the ratio in a line, with its target when it has one.
func (r Ratio) String() string {
	text := fmt.Sprintf("%s is %.2f × %s (%.2f–%.2f)", r.Subject, r.Median, r.Baseline, r.Min, r.Max)
	if r.ServerCPU > 0 {
		text += fmt.Sprintf(", at %.2f × its server CPU/op", r.ServerCPU)
	}
	if r.Target != 0 {
		text += fmt.Sprintf(", target %.2f: %s", r.Target, verdict(r.Median >= r.Target))
	}
	return text
}

// costCells returns the columns of a subject that follow its throughput.
func (s *SubjectReport) costCells() []string {
	var failed uint64
	for _, t := range s.Turns {
		failed += t.Errors + t.WrongAnswers
	}
	return []string{
		MicroText(s.Latency.P50), MicroText(s.Latency.P90), MicroText(s.Latency.P99), MicroText(s.Latency.P999), MicroText(s.Latency.Max),
		strconv.FormatUint(failed, 10),
		MicroText(s.ServerCPUMicros), MicroText(s.ClientCPUMicros),
		allocsText(s.ServerAllocsPerOp), memoryText(s.AnonymousBytes), memoryText(s.ResidentBytes),
	}
}

// MicroText formats a time given in microseconds, with three digits.
func MicroText(us float64) string {
	switch {
	case us == 0:
		return "-"
	case us < 10:
		return fmt.Sprintf("%.2f µs", us)
	case us < 100:
		return fmt.Sprintf("%.1f µs", us)
	case us < 1e3:
		return fmt.Sprintf("%.0f µs", us)
	case us < 1e4:
		return fmt.Sprintf("%.2f ms", us/1e3)
	case us < 1e5:
		return fmt.Sprintf("%.1f ms", us/1e3)
	case us < 1e6:
		return fmt.Sprintf("%.0f ms", us/1e3)
	}
	return fmt.Sprintf("%.2f s", us/1e6)
}

func allocsText(n float64) string {
	if n == 0 {
		return "-"
	}
	return roundText(n)
}

func memoryText(bytes uint64) string {
	if bytes == 0 {
		return "-"
	}
	return fmt.Sprintf("%.0f MiB", float64(bytes)/(1<<20))
}

func seconds(s float64) time.Duration {
	return time.Duration(s * float64(time.Second)).Round(time.Millisecond)
}
