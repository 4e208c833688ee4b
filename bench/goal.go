package bench

import (
	"cmp"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
)

// Goal is one number that the project aims at, together with the measured value.
type Goal struct {
	// Work and Must are the text of a row in the table of goals. If a row has several
	// numbers, it has a Goal for each, and Part distinguishes them.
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

// target is the number that was promised.
func (p *Goal) target() *float64 {
	return cmp.Or(p.AtLeast, p.AtMost)
}

func (p *Goal) wantedText() string {
	switch {
	case p.AtLeast != nil:
		return atLeastText(*p.AtLeast, p.Unit)
	case p.AtMost != nil:
		return "≤ " + targetText(*p.AtMost, p.Unit)
	}
	return ""
}

func atLeastText(v float64, unit string) string {
	if unit == UnitYesNo {
		return yesNo(v)
	}
	return "≥ " + targetText(v, unit)
}

// targetText formats a target, which is a round number, with its unit.
func targetText(v float64, unit string) string { return strings.TrimSpace(roundText(v) + " " + unit) }

func (p *Goal) valueText() string {
	if p.Value == nil {
		return "–"
	}
	return ValueText(*p.Value, p.Unit)
}

// verdict is met, missed, or not measured.
func (p *Goal) verdict() string {
	if p.Value == nil {
		return "not measured"
	}
	return verdictClass(p.Met)
}

// class returns the CSS class of the verdict.
func (p *Goal) class() string {
	if p.Value == nil {
		return "absent"
	}
	return verdictClass(p.Met)
}

// Name is the goal in a few words.
func (p *Goal) Name() string {
	if p.Part == "" {
		return p.Work
	}
	return p.Work + ": " + p.Part
}

func tallyGoals(goals []Goal) (met, missed, absent int) {
	for _, p := range goals {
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

// writeGoals writes the table of goals, with a note on what limited each missed one.
func (r *Report) writeGoals(out io.Writer) {
	met, missed, absent := tallyGoals(r.Goals)
	fmt.Fprintf(out, "Promises: %d met, %d missed, %d not measured\n", met, missed, absent)
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "\t\tmust reach\tmeasured\tlowest–highest\t\t")
	last := ""
	for _, p := range r.Goals {
		work := p.Work
		if work == last {
			work = ""
		}
		last = p.Work
		fmt.Fprintf(columns, "%s\t%s\t%s\t%s\t%s\t%s\t%s\n", work, p.Part, p.wantedText(), p.valueText(),
			strings.Trim(spreadText(p.Spread, p.Unit), "()"), strings.ToUpper(p.verdict()), p.Beside)
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
	for _, p := range r.Goals {
		if !p.Met && p.Note != "" {
			fmt.Fprintf(out, "  %s: %s\n", p.Name(), p.Note)
		}
	}
}
