package cli

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Output formats of get and similar commands.
const (
	OutputTable = "table"
	OutputWide  = "wide"
	OutputJSON  = "json"
	OutputYAML  = "yaml"
)

var outputFormats = []string{OutputTable, OutputWide, OutputJSON, OutputYAML}

// CheckOutput rejects a format that does not exist.
func CheckOutput(format string) error {
	if slices.Contains(outputFormats, format) {
		return nil
	}
	return Usagef("--output %q is not one of %s", format, strings.Join(outputFormats, ", "))
}

// PrintStructured prints v as JSON or YAML.
func (p *Env) PrintStructured(format string, v any) error {
	switch format {
	case OutputJSON:
		text, err := IndentedJSON(v, "")
		if err != nil {
			return fmt.Errorf("encode output: %w", err)
		}
		p.Printf("%s\n", text)
	case OutputYAML:
		text, err := model.MarshalYAML(v)
		if err != nil {
			return fmt.Errorf("encode output: %w", err)
		}
		p.Printf("%s", text)
	default:
		return Usagef("--output %q is neither json nor yaml", format)
	}
	return nil
}

// PrintReport prints v as JSON or YAML if format is one of them, and otherwise calls asText.
func (p *Env) PrintReport(format string, v any, asText func()) error {
	if format == OutputJSON || format == OutputYAML {
		return p.PrintStructured(format, v)
	}
	asText()
	return nil
}

// PrintText calls asText unless format is JSON or YAML.
func (p *Env) PrintText(format string, asText func()) {
	if format != OutputJSON && format != OutputYAML {
		asText()
	}
}

// IndentedJSON formats v as indented JSON; prefix begins every line but the first. It escapes all
// characters that a terminal could interpret, although JSON requires that for only some.
func IndentedJSON(v any, prefix string) ([]byte, error) {
	text, err := json.MarshalIndent(v, prefix, "  ")
	return []byte(Escaped(string(text))), err
}

// Table is text in columns.
type Table struct {
	Header []string
	Rows   [][]string
}

// TableOf returns a table with one row for each item.
func TableOf[T any](items []T, header []string, row func(T) []string) Table {
	t := Table{Header: header}
	for _, item := range items {
		t.Rows = append(t.Rows, row(item))
	}
	return t
}

const columnGap = 3

// Write prints the table with each column as wide as its widest cell.
func (t Table) Write(w io.Writer) {
	t.WriteWidths(w, t.Widths(nil), true)
}

// Widths returns the columns' widths, at least those given.
func (t Table) Widths(atLeast []int) []int {
	widths := make([]int, len(t.Header))
	copy(widths, atLeast)
	for _, row := range append([][]string{t.Header}, t.Rows...) {
		for i, cell := range row {
			widths[i] = max(widths[i], ColumnsOf(Escaped(cell)))
		}
	}
	return widths
}

// WriteWidths prints the table in columns of these widths, so that it can continue an earlier one.
func (t Table) WriteWidths(w io.Writer, widths []int, header bool) {
	var text bytes.Buffer
	rows := t.Rows
	if header {
		rows = append([][]string{t.Header}, rows...)
	}
	for _, row := range rows {
		var line strings.Builder
		for i, cell := range row {
			cell = Escaped(cell)
			line.WriteString(cell)
			if i < len(row)-1 {
				line.WriteString(strings.Repeat(" ", widths[i]-ColumnsOf(cell)+columnGap))
			}
		}
		text.WriteString(strings.TrimRight(line.String(), " "))
		text.WriteByte('\n')
	}
	_, _ = w.Write(text.Bytes())
}

// Optional returns *value, or the zero value if value is nil.
func Optional[T any](value *T) (zero T) {
	if value == nil {
		return zero
	}
	return *value
}

// Age formats the time since t.
func Age(now time.Time, t *time.Time) string {
	if t == nil || t.IsZero() {
		return ""
	}
	return HumanDuration(now.Sub(*t))
}

// HumanDuration keeps the one or two units that matter: 45s, 7m, 3h20m, 5d.
func HumanDuration(d time.Duration) string {
	seconds := int64(max(d, 0) / time.Second)
	minutes, hours, days := seconds/60, seconds/3600, seconds/86400
	two := func(a int64, unit string, b int64, small string) string {
		if b == 0 {
			return strconv.FormatInt(a, 10) + unit
		}
		return strconv.FormatInt(a, 10) + unit + strconv.FormatInt(b, 10) + small
	}
	switch {
	case seconds < 120:
		return strconv.FormatInt(seconds, 10) + "s"
	case minutes < 10:
		return two(minutes, "m", seconds%60, "s")
	case minutes < 120:
		return strconv.FormatInt(minutes, 10) + "m"
	case hours < 10:
		return two(hours, "h", minutes%60, "m")
	case hours < 48:
		return strconv.FormatInt(hours, 10) + "h"
	case days < 730:
		return strconv.FormatInt(days, 10) + "d"
	}
	return strconv.FormatInt(days/365, 10) + "y"
}

// PrintIndented prints a line break, and then a table that belongs to the text above it.
func (p *Env) PrintIndented(t Table) {
	var text strings.Builder
	t.Write(&text)
	p.Printf("\n")
	for line := range strings.Lines(text.String()) {
		p.Printf("  %s", line)
	}
}

// YesNo formats a truth value for a table.
func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// UintText formats a number in decimal.
func UintText(n uint64) string { return strconv.FormatUint(n, 10) }

// ShareText formats a fraction, such as an availability, without rounding 0.9999 up to 1.
func ShareText(share float64) string { return strconv.FormatFloat(share, 'g', 8, 64) }
