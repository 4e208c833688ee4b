package bench

import (
	"fmt"
	"io"
	"text/tabwriter"
)

// FigureComparison is one figure of one experiment in both reports.
type FigureComparison struct {
	Run    string `json:"run"`
	Figure string `json:"figure"`
	Unit   string `json:"unit"`
	// A and B each hold a single value if there was only one turn.
	A Spread `json:"a"`
	B Spread `json:"b"`
	// Ratio is the median of B divided by the median of A, or 0 if A is 0.
	Ratio float64 `json:"ratio"`
	// Clear means that there were several turns, and that those of A and B do not overlap.
	Clear bool `json:"clear"`
}

// GoalComparison is one goal in both reports. A value is nil where it was
// not measured.
type GoalComparison struct {
	Name string   `json:"name"`
	Unit string   `json:"unit,omitempty"`
	A    *float64 `json:"a"`
	B    *float64 `json:"b"`
	MetA bool     `json:"met_a"`
	MetB bool     `json:"met_b"`
	// Wanted is what was promised, in words.
	Wanted string `json:"wanted"`
}

// spread returns the spread of the turns or, without turns, the value as both minimum and maximum.
func (f Figure) spread() Spread {
	if f.Spread != nil {
		return *f.Spread
	}
	return Spread{Min: f.Value, Median: f.Value, Max: f.Value}
}

func (c *Comparison) addFigure(run string, a, b Figure) {
	row := FigureComparison{Run: run, Figure: a.Name, Unit: a.Unit, A: a.spread(), B: b.spread(), Ratio: Quotient(b.Value, a.Value)}
	row.Clear = a.Spread != nil && b.Spread != nil && row.A.apart(row.B)
	c.Figures = append(c.Figures, row)
}

func (c *Comparison) compareGoals(a, b *Report) {
	matched(a.Goals, b.Goals, func(p Goal) string { return p.Name() }, func(a, b Goal) {
		if a.Value != nil || b.Value != nil {
			c.Goals = append(c.Goals, GoalComparison{
				Name: a.Name(), Unit: a.Unit, A: a.Value, B: b.Value, MetA: a.Met, MetB: b.Met, Wanted: b.wantedText(),
			})
		}
	})
}

func (c *Comparison) writeFigures(out io.Writer) {
	if len(c.Figures) == 0 {
		return
	}
	fmt.Fprintln(out)
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', tabwriter.AlignRight)
	fmt.Fprintln(columns, "\tA\tB\tB/A\t\t")
	for _, row := range c.Figures {
		verdict := ""
		if row.A.Min != row.A.Max || row.B.Min != row.B.Max {
			verdict = clearText(row.Clear)
		}
		fmt.Fprintf(columns, "%s: %s\t%s %s\t%s %s\t%s\t%s\t\n", row.Run, row.Figure,
			ValueText(row.A.Median, row.Unit), spreadText(&row.A, row.Unit), ValueText(row.B.Median, row.Unit), spreadText(&row.B, row.Unit),
			knownRatio(row.Ratio), verdict)
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
}

func (c *Comparison) writeGoals(out io.Writer) {
	if len(c.Goals) == 0 {
		return
	}
	fmt.Fprintln(out)
	columns := tabwriter.NewWriter(out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(columns, "promise\t\tA\tB\t")
	for _, p := range c.Goals {
		a, b := Goal{Value: p.A, Unit: p.Unit, Met: p.MetA}, Goal{Value: p.B, Unit: p.Unit, Met: p.MetB}
		change := ""
		if p.A != nil && p.B != nil && p.MetA != p.MetB {
			change = "now " + b.verdict()
		}
		fmt.Fprintf(columns, "%s\t%s\t%s %s\t%s %s\t%s\n", p.Name, p.Wanted, a.valueText(), a.verdict(), b.valueText(), b.verdict(), change)
	}
	_ = columns.Flush() // It writes to out, whose Flush reports errors.
}
