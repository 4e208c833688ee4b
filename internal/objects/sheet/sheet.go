// Package sheet turns a table that a spreadsheet has saved as CSV into the lines of objects. It does no I/O.
//
// What it promises: it guesses no number. It refuses a cell that is ambiguous or spoilt, and names its row. The line of
// each object has the number of its row, so the messages of later checks fit the table too.
package sheet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// MaxBytes limits a table, and also its lines.
const MaxBytes = model.MaxPublicationBytes

var errTooLarge = refusal("the table or its objects have more than %d MiB; split the file", MaxBytes>>20)

func refusal(format string, args ...any) error {
	return model.Errorf(model.CodeInvalid, format, args...)
}

// Options of Convert.
type Options struct {
	// ID is a pattern such as p-{SKU}, with the names of columns in any case. Empty means {id}.
	ID string
	// RefuseEmpty refuses an empty cell, which otherwise becomes null.
	RefuseEmpty bool
}

var placeholder = regexp.MustCompile(`\{[^{}]+\}`)

// total is the label of a sum, which must not become a product.
var total = regexp.MustCompile(`^(?i)((sub|grand )?totals?|sum|summe|gesamt):?$`)

// Convert returns JSON Lines. The notes tell the user how it has read the table. Errors have the code invalid.
func Convert(file []byte, options Options) (lines []byte, notes []string, _ error) {
	pattern := cmp.Or(options.ID, "{id}")
	t := &table{Options: options, between: placeholder.Split(pattern, -1)}
	for _, name := range placeholder.FindAllString(pattern, -1) {
		t.idNames = append(t.idNames, strings.TrimSpace(name[1:len(name)-1]))
	}
	if len(t.idNames) == 0 {
		return nil, nil, refusal("--id must name a column in braces, as in --id 'p-{SKU}'")
	}
	if err := t.decode(file); err != nil {
		return nil, nil, err
	}
	for _, step := range []func() error{t.findHeader, t.chooseTypes, t.writeLines} {
		if err := step(); err != nil {
			return nil, nil, err
		}
	}
	return t.lines, t.notes, nil
}

// table is one conversion. It reads the text once for each step, and so holds only one row at a time.
type table struct {
	Options
	grid
	// The id joins the texts in between with the cells of the columns idNames, which are at idPlaces.
	between, idNames []string
	idPlaces         []int
	headerRow        int
	columns          []column
	// decimal is the file's decimal sign, if some cell shows it.
	decimal *notation

	lines []byte
	notes []string
}

func (t *table) writeLines() error {
	line, lowered := 1, ""
	err := t.eachRow(func(row int, cells []string) error {
		given := t.between[0]
		for i, place := range t.idPlaces {
			if cells[place] == "" {
				return t.columns[place].refuse(cell{row, ""}, "is empty, and the id needs it; fill it in, or delete the row")
			}
			if total.MatchString(cells[place]) {
				return t.columns[place].refuse(cell{row, cells[place]}, "seems to begin a row of totals; delete that row")
			}
			given += cells[place] + t.between[i+1]
		}
		id, err := model.ObjectID(given)
		if err != nil {
			return refusal("row %d has the id %.200q, but %v; change it, or choose another column with --id", row, given, err)
		}
		if id != given && lowered == "" {
			lowered = fmt.Sprintf("ids are stored in lower case, such as %s for %s; a module must ask for them in lower case", id, given)
			t.notes = append(t.notes, lowered)
		}
		entries, err := t.entriesOf(row, cells)
		t.lines = model.Object{ID: id, Entries: entries}.AppendJSON(append(t.lines, strings.Repeat("\n", row-line)...))
		if line = row; len(t.lines) >= MaxBytes {
			return errTooLarge
		}
		return err
	})
	if err == nil && len(t.lines) == 0 {
		return refusal("the table has no rows below its header")
	}
	t.lines = append(t.lines, '\n')
	return err
}

func (t *table) entriesOf(row int, cells []string) (map[string]model.ObjectValue, error) {
	entries := make(map[string]model.ObjectValue, len(t.columns))
	for i := range t.columns {
		if c := &t.columns[i]; t.isEntry(i) {
			value, err := t.valueOf(c, cell{row, cells[i]})
			if err != nil {
				return nil, err
			}
			entries[c.name] = model.ObjectValue{Data: value}
		}
	}
	return entries, nil
}

// isEntry is false for a column without a name, and for the column id if it gives the id.
func (t *table) isEntry(place int) bool {
	name := t.columns[place].name
	return name != "" && !(strings.EqualFold(name, "id") && slices.Contains(t.idPlaces, place))
}
