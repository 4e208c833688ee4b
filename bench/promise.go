package bench

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// Promise is one number that the project promises, together with the measured value.
type Promise struct {
	// Work and Must are the text of a row in the table of promises. If a row promises several
	// numbers, it has a Promise for each, and Part distinguishes them.
	Work string `json:"work"`
	Must string `json:"must"`
	Part string `json:"part,omitempty"`
	// AtLeast or AtMost is the number, in Unit.
	AtLeast *float64 `json:"at_least,omitempty"`
	AtMost  *float64 `json:"at_most,omitempty"`
	Unit    string   `json:"unit,omitempty"`
	// Value is the measured value (the median if there were several turns), or nil if it was not
	// measured.
	Value  *float64 `json:"value"`
	Spread *Spread  `json:"spread,omitempty"`
	Met    bool     `json:"met"`
	// Beside gives other figures of the same run that help to judge the value, mostly etcd's.
	Beside string `json:"beside,omitempty"`
	// Note explains what limits the value, or why there is none.
	Note string `json:"note,omitempty"`
}

// measured records the measurement and checks whether the promise is met.
func (p *Promise) measured(m measurement) {
	p.Value, p.Spread, p.Note = &m.value, m.spread, m.note
	p.Met = (p.AtLeast == nil || m.value >= *p.AtLeast) && (p.AtMost == nil || m.value <= *p.AtMost)
}

// target is the number that was promised.
func (p *Promise) target() *float64 {
	return cmp.Or(p.AtLeast, p.AtMost)
}

func (p *Promise) wantedText() string {
	switch {
	case p.AtLeast != nil:
		return atLeastText(*p.AtLeast, p.Unit)
	case p.AtMost != nil:
		return "≤ " + targetText(*p.AtMost, p.Unit)
	}
	return ""
}

func atLeastText(v float64, unit string) string {
	if unit == unitYesNo {
		return yesNo(v)
	}
	return "≥ " + targetText(v, unit)
}

// targetText formats a target, which is a round number, with its unit.
func targetText(v float64, unit string) string { return strings.TrimSpace(roundText(v) + " " + unit) }

func (p *Promise) valueText() string {
	if p.Value == nil {
		return "–"
	}
	return valueText(*p.Value, p.Unit)
}

// verdict is met, missed, or not measured.
func (p *Promise) verdict() string {
	if p.Value == nil {
		return "not measured"
	}
	return verdictClass(p.Met)
}

// class returns the CSS class of the verdict.
func (p *Promise) class() string {
	if p.Value == nil {
		return "absent"
	}
	return verdictClass(p.Met)
}

// name is the promise in a few words.
func (p *Promise) name() string {
	if p.Part == "" {
		return p.Work
	}
	return p.Work + ": " + p.Part
}

func tallyPromises(promises []Promise) (met, missed, absent int) {
	for _, p := range promises {
		switch {
		case p.Value == nil:
			absent++
		case p.Met:
			met++
		default:
			missed++
		}
	}
	return met, missed, absent
}

// writePromises writes the table of promises, with a note on what limited each missed one.
func (r *Report) writePromises(out io.Writer) {
	met, missed, absent := tallyPromises(r.Promises)
	fmt.Fprintf(out, "Promises: %d met, %d missed, %d not measured\n", met, missed, absent)
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "\t\tmust reach\tmeasured\tlowest–highest\t\t")
	last := ""
	for _, p := range r.Promises {
		work := p.Work
		if work == last {
			work = ""
		}
		last = p.Work
		fmt.Fprintf(columns, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", work, p.Part, p.wantedText(), p.valueText(),
			strings.Trim(spreadText(p.Spread, p.Unit), "()"), strings.ToUpper(p.verdict()), p.Beside)
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
	for _, p := range r.Promises {
		if !p.Met && p.Note != "" {
			fmt.Fprintf(out, "  %s: %s\n", p.name(), p.Note)
		}
	}
}
