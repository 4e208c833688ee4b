// Package sheet converts a table that a spreadsheet has saved as CSV into objects, as JSON Lines. It does no I/O.
//
// Guarantees: it never guesses a number. It refuses a cell that is ambiguous or corrupted, and names its row. A table
// gives the same objects in every release. Each object's line number equals its row number, so the messages of later
// checks point to the right row of the table.
package sheet

import (
	"cmp"
	"fmt"
	"hash/maphash"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/text/encoding"

	"github.com/oprc/oprc-pm/model"
)

// MaxBytes limits the size of the CSV file, and also the size of the JSON Lines made from it.
const MaxBytes = model.MaxPublicationBytes

var errTooLarge = refusal("the table or its objects have more than %d MiB; split the file", MaxBytes>>20)

func refusal(format string, args ...any) error {
	return model.Errorf(model.CodeInvalid, format, args...)
}

// Options says how Convert reads a table.
type Options struct {
	// ID is the template for the objects' ids, such as p-{SKU}. Braces hold the name of a column, whose case is
	// ignored. Empty means {id}.
	ID string
	// Columns selects the columns that become entries. Each element is a title (price), a title with a type (ean:text),
	// or an entry name and a title (price=Regular price). If Columns is empty, every column becomes an entry.
	Columns []string
	// RefuseEmpty refuses an empty cell, which otherwise becomes null.
	RefuseEmpty bool
	// Encoding is the text encoding of a file that has no byte order mark. Nil means UTF-8.
	Encoding encoding.Encoding
}

var placeholder = regexp.MustCompile(`\{[^{}]+\}`)

var total = regexp.MustCompile(`^(?i)((sub|grand )?totals?|sum|summe|gesamt):?$`)

// isTotal reports whether a cell is a label such as Total. Such a row holds sums, and must not become an object.
func isTotal(text string) bool { return !strings.ContainsAny(text, digits) && total.MatchString(text) }

// Converted is the result of Convert.
type Converted struct {
	// Lines holds the objects as JSON Lines. Notes tell the user how the table was read.
	Lines    []byte
	Notes    []string
	Warnings []Warning
}

// Convert converts a CSV file into objects. Its errors have model.CodeInvalid.
func Convert(file []byte, options Options) (Converted, error) {
	pattern := cmp.Or(options.ID, "{id}")
	t := &table{Options: options, between: placeholder.Split(pattern, -1), seed: maphash.MakeSeed(), firstRows: map[string]int{}}
	for _, name := range placeholder.FindAllString(pattern, -1) {
		t.idNames = append(t.idNames, strings.TrimSpace(name[1:len(name)-1]))
	}
	if len(t.idNames) == 0 {
		return Converted{}, refusal("--id must name a column in braces, as in --id 'p-{SKU}'")
	}
	if err := t.decode(file); err != nil {
		return Converted{}, err
	}
	for _, step := range []func() error{t.findHeader, t.survey, t.chooseTypes, t.writeLines, t.refuseFaults} {
		if err := step(); err != nil {
			return Converted{}, err
		}
	}
	if t.rows == 0 {
		return Converted{}, refusal("the table has no rows below its header")
	}
	t.warnAboutColumns()
	return t.Converted, nil
}

// table is one conversion. It reads the text once for each step, and so holds only one row at a time.
type table struct {
	Options
	Converted
	grid
	// These fields hold the parsed id template. between has its literal parts, idNames has the column names between
	// them, and idPlaces has the indexes of those columns.
	between, idNames []string
	idPlaces         []int
	headerRow        int
	// columns holds all columns of the header, and used holds the columns that are read.
	columns, used []column
	// decimal is the file's number format, or nil if no cell reveals the decimal sign.
	decimal *notation

	// rows counts the rows below the header, and bareRows counts those that have only an id. lastRow is the number of
	// the last row.
	rows, bareRows, lastRow int
	// These fields find duplicate ids without keeping all ids in memory. repeated holds the id hashes that occur in
	// several rows. firstRows maps each id with such a hash to its first row.
	seed      maphash.Seed
	repeated  map[uint64]bool
	firstRows map[string]int

	faults faults
	// badIDs counts the rows without a valid id, and repeats those with the id of an earlier row.
	badIDs, repeats int
	hasLowered      bool
}

// survey is the first pass over the rows. It gathers the statistics of each column, and finds the id hashes that occur
// more than once.
func (t *table) survey() error {
	var hashes []uint64
	err := t.eachRow(func(*fault) {}, func(row int, cells []string) error {
		for i := range t.used {
			t.used[i].observe(cell{row, cells[t.used[i].place]})
		}
		t.rows, t.lastRow = t.rows+1, row
		if t.hasOnlyID(cells) {
			t.bareRows++
		}
		hashes = append(hashes, maphash.String(t.seed, strings.ToLower(t.givenID(cells))))
		return nil
	})
	slices.Sort(hashes)
	t.repeated = map[uint64]bool{}
	for i := 1; i < len(hashes); i++ {
		if hashes[i] == hashes[i-1] {
			t.repeated[hashes[i]] = true
		}
	}
	return err
}

func (t *table) givenID(cells []string) string {
	given := t.between[0]
	for i, place := range t.idPlaces {
		given += cells[place] + t.between[i+1]
	}
	return given
}

func (t *table) writeLines() error {
	line, hasIDs := 1, t.emptyIDColumn() == nil
	err := t.eachRow(t.faults.add, func(row int, cells []string) error {
		var o model.Object
		if hasIDs {
			o.ID = t.idOf(row, cells)
		}
		o.Entries = t.entriesOf(row, o.ID, cells)
		if t.faults.rows > 0 {
			return nil
		}
		t.Lines = o.AppendJSON(append(t.Lines, strings.Repeat("\n", row-line)...))
		line = row
		if len(t.Lines) >= MaxBytes {
			return errTooLarge
		}
		return nil
	})
	t.Lines = append(t.Lines, '\n')
	return err
}

// idOf returns the object id of a row. If the id is invalid or a duplicate, it records a fault and returns "".
func (t *table) idOf(row int, cells []string) string {
	refuse := func(count *int, f *fault) string {
		*count++
		t.faults.add(f)
		return ""
	}
	for _, place := range t.idPlaces {
		switch at := (cell{row, cells[place]}); {
		case at.text == "":
			return refuse(&t.badIDs, t.columns[place].fault(at, "is empty, and the id needs it; fill it in, or delete the row"))
		case isTotal(at.text):
			return refuse(&t.badIDs, t.columns[place].fault(at, "seems to begin a row of totals; delete that row"))
		}
	}
	given := t.givenID(cells)
	id, err := model.ObjectID(given)
	if err != nil {
		return refuse(&t.badIDs, rowFault(row, "has the id %.200q, but %v; change it, or choose another column with --id", given, err))
	}
	if first := t.firstRows[id]; first > 0 {
		return refuse(&t.repeats, rowFault(row, "has the id %q, which is already in row %d; ids ignore case", id, first))
	}
	if t.repeated[maphash.String(t.seed, id)] {
		t.firstRows[id] = row
	}
	if id != given && !t.hasLowered {
		t.hasLowered = true
		t.Notes = append(t.Notes, fmt.Sprintf("ids are stored in lower case, such as %s for %s; a module must ask for them in lower case", id, given))
	}
	return id
}

func (t *table) entriesOf(row int, id string, cells []string) map[string]model.ObjectValue {
	entries := make(map[string]model.ObjectValue, len(t.used))
	mayBeSum, isSum := t.mayBeSum(row, cells), false
	for i := range t.used {
		c := &t.used[i]
		at := cell{row, cells[c.place]}
		if f := c.checkCorrupted(at); f != nil || !c.isEntry {
			t.faults.add(f)
			continue
		}
		value, f := t.valueOf(c, at)
		t.faults.add(f)
		entries[c.name] = model.ObjectValue{Data: value}
		if c.kind == asNumber && at.text != "" && c.signs.addUp(string(value), mayBeSum) {
			isSum = true
		}
	}
	switch {
	case isSum:
		t.warnAboutRow(row, id, "has the sum of the rows above it")
	case 3*t.bareRows <= t.rows && t.hasOnlyID(cells): // in a list of offers, most rows may be like that
		t.warnAboutRow(row, id, "has only an id, as the heading of a section has")
	}
	return entries
}
