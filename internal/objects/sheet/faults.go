package sheet

import (
	"fmt"
	"io"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// This file collects the bad rows of a table, so that a single error can list everything that the user must fix.

const (
	// The error lists the first maxListedRows bad rows. It lists a later row only if that row has a new kind of fault,
	// up to maxListedFaults lines in all.
	maxListedRows, maxListedFaults = 10, 30
	// sampleRows is how many rows are searched for a column that could provide the ids.
	sampleRows = 10_000
)

// fault is one reason to refuse a row. Faults with the same cause have the same fix.
type fault struct {
	row         int
	cause, text string
}

func rowFault(row int, format string, args ...any) *fault {
	return &fault{row, format, fmt.Sprintf("row %d ", row) + fmt.Sprintf(format, args...)}
}

func (c *column) fault(at cell, format string, args ...any) *fault {
	return &fault{at.row, c.title + format, fmt.Sprintf("row %d, column %.80q: %.80q ", at.row, c.title, at.text) + fmt.Sprintf(format, args...)}
}

// faults collects the faults of a table. They must be added in the order of their rows.
type faults struct {
	lines  []string
	causes map[string]bool
	// rows counts all bad rows, and listed counts those that appear in lines. last and lastListed are the numbers of
	// the latest bad row and the latest listed row.
	rows, listed, last, lastListed int
}

// add records a fault. It does nothing if f is nil.
func (all *faults) add(f *fault) {
	if f == nil {
		return
	}
	isFirstOfRow := f.row != all.last
	if isFirstOfRow {
		all.rows, all.last = all.rows+1, f.row
	}
	isEarly := isFirstOfRow && all.rows <= maxListedRows
	if !isEarly && (all.causes[f.cause] || len(all.lines) >= maxListedFaults) {
		return
	}
	if all.causes == nil {
		all.causes = map[string]bool{}
	}
	all.lines, all.causes[f.cause] = append(all.lines, f.text), true
	if f.row != all.lastListed {
		all.listed, all.lastListed = all.listed+1, f.row
	}
}

// refuseFaults returns one error that lists the table's faults, or nil if there are none.
func (t *table) refuseFaults() error {
	lines := t.faults.lines
	if more := t.faults.rows - t.faults.listed; more > 0 {
		lines = append(lines, "and "+model.Counted(more, "more bad row"))
	}
	if t.repeats > 1 {
		lines = append(lines, fmt.Sprintf("%d rows repeat an earlier id, as the variants or images of a product do; keep one row for each id, or join two columns, as in --id '{SKU}-{size}'", t.repeats))
	}
	if c := t.emptyIDColumn(); c != nil {
		lines = append(lines, fmt.Sprintf("the column %.80q is empty in all rows, and the id needs it", c.title))
	}
	if t.badIDs+t.repeats > 1 || t.emptyIDColumn() != nil {
		lines = append(lines, t.adviceOnIDs())
	}
	switch len(lines) {
	case 0:
		return nil
	case 1:
		return refusal("%s", lines[0])
	}
	return refusal("the table is refused:\n  %s", strings.Join(lines, "\n  "))
}

// emptyIDColumn returns a column that is needed to form the object ids but is empty in all rows, or nil.
func (t *table) emptyIDColumn() *column {
	for i := range t.used {
		if c := &t.used[i]; c.isID && c.filled == 0 && t.rows > 0 {
			return c
		}
	}
	return nil
}

// adviceOnIDs names the columns that could give each row an id.
func (t *table) adviceOnIDs() string {
	seen := make([]map[string]bool, len(t.columns))
	for i := range seen {
		seen[i] = map[string]bool{}
	}
	_ = t.eachRow(func(*fault) {}, func(row int, cells []string) error { // the error only ends the search
		for i, text := range cells {
			if id, err := model.ObjectID(text); err != nil || seen[i][id] {
				seen[i] = nil
			} else if seen[i] != nil {
				seen[i][id] = true
			}
		}
		if row > sampleRows {
			return io.EOF
		}
		return nil
	})
	var names []string
	for i, ids := range seen {
		if len(ids) > 0 && t.columns[i].title != "" {
			names = append(names, t.columns[i].title)
		}
	}
	if len(names) == 0 {
		return "no column gives each row an id of its own; give each item a unique code in the source system, export it again, and delete the rows without one"
	}
	return fmt.Sprintf("these columns could give the ids with --id: %.40q", names[:min(len(names), maxListedRows)])
}
