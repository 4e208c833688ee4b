package sheet

import (
	"bytes"
	"cmp"
	"encoding/csv"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// This file decodes the text, and finds the separator, the header and the rows.

// maxHeaderRow is the last row in which the header is searched. maxColumns is Excel's limit on the number of columns.
const maxHeaderRow, maxColumns = 50, 16384

// grid is CSV text, with the settings that split it into cells.
type grid struct {
	text      []byte
	separator rune
	// hasBareQuotes means that cells such as 12" pizza are not quoted, as in the TSV of Google Sheets.
	hasBareQuotes bool
}

var separatorLine = regexp.MustCompile(`^(?i)"?sep=([,;|\t])"?[,;\t]*\r?\n`)

func (t *table) decode(file []byte) (err error) {
	switch {
	case len(file) > MaxBytes:
		return errTooLarge
	case bytes.HasPrefix(file, []byte("PK\x03\x04")), bytes.HasPrefix(file, []byte("\xd0\xcf\x11\xe0")):
		return refusal(`this is a workbook; open it, and choose File, Save As or Download, and the type "CSV UTF-8" or "Text CSV"`)
	}
	if t.text, err = io.ReadAll(model.NewTextReaderIn(bytes.NewReader(file), t.Encoding)); err != nil {
		return err
	}
	if t.text = bytes.Trim(t.text, "\uFEFF\x1a"); !bytes.ContainsRune(t.text, '\n') {
		t.text = bytes.ReplaceAll(t.text, []byte("\r"), []byte("\n"))
	}
	if found := separatorLine.FindSubmatch(t.text); found != nil { // a spreadsheet shows no row for it
		t.text, t.separator = t.text[len(found[0]):], rune(found[1][0])
	}
	return nil
}

// each visits the rows that have some content, until visit returns an error. It trims their cells.
func (g grid) each(visit func(row int, cells []string) error) error {
	r := csv.NewReader(bytes.NewReader(g.text))
	r.Comma, r.LazyQuotes, r.TrimLeadingSpace, r.FieldsPerRecord, r.ReuseRecord = g.separator, g.hasBareQuotes, g.separator != '\t', -1, true
	for breaks := 0; ; {
		cells, err := r.Read()
		if broken, is := errors.AsType[*csv.ParseError](err); is {
			return quoteError(broken.StartLine-breaks, broken.Err)
		} else if err != nil {
			return nil //nolint:nilerr // A text in memory can only end.
		}
		line, _ := r.FieldPos(0)
		row := line - breaks
		for i, text := range cells {
			breaks, cells[i] = breaks+strings.Count(text, "\n"), strings.TrimSpace(text)
		}
		if g.hasBareQuotes && breaks > 0 { // an open quote has swallowed the next rows
			return quoteError(row, csv.ErrQuote)
		}
		if slices.ContainsFunc(cells, func(text string) bool { return text != "" }) {
			if err := visit(row, cells); err != nil {
				return err
			}
		}
	}
}

func quoteError(row int, cause error) error {
	return &model.Error{Code: model.CodeInvalid, Message: fmt.Sprintf("row %d has a wrong quote, or the file is cut off; save it again as CSV", row), Err: cause}
}

// read is like each, but if it meets a bare quote, it allows bare quotes and starts again. So visit must tolerate
// seeing rows twice.
func (g *grid) read(visit func(row int, cells []string) error) error {
	err := g.each(visit)
	if errors.Is(err, csv.ErrBareQuote) {
		g.hasBareQuotes = true
		return g.each(visit)
	}
	return err
}

// findHeader finds the header, which is the first row that contains the names of all columns that form the object ids
// (t.idNames). It chooses the separator that splits that row into the most cells.
func (t *table) findHeader() error {
	separators := []rune(",;\t")
	if t.separator != 0 {
		separators = []rune{t.separator}
	}
	var header, widest []string
	for _, separator := range separators {
		g := grid{text: t.text, separator: separator}
		_ = g.read(func(row int, cells []string) error { // a wrong separator gives errors
			if row > maxHeaderRow || len(cells) > maxColumns {
				return io.EOF
			}
			if named := slices.DeleteFunc(slices.Clone(cells), func(text string) bool { return text == "" }); len(named) > len(widest) && (len(widest) < 2 || row == 1) {
				widest = named
			}
			places := t.placesIn(cells)
			if slices.Contains(places, -1) {
				return nil
			}
			if len(cells) > len(header) {
				header, t.grid, t.headerRow, t.idPlaces = slices.Clone(cells), g, row, places
			}
			return io.EOF
		})
	}
	if header == nil && slices.ContainsFunc(widest, isNumber) {
		return refusal("the header is missing, because the file begins with the values %.40q; add a first row with the names of the columns, such as id,name,price", widest[:min(len(widest), 30)])
	}
	if header == nil {
		return refusal("no header has the column %.200q, between commas, semicolons or tabs; name the column with the ids, as in --id 'p-{SKU}'. The columns seem to be %.40q",
			strings.Join(t.idNames, " and "), widest[:min(len(widest), 30)])
	}
	return cmp.Or(t.readColumns(header), t.read(func(int, []string) error { return nil }))
}

// placesIn returns the index in header of each column that forms the object ids, with -1 for a missing column.
func (t *table) placesIn(header []string) (places []int) {
	for _, name := range t.idNames {
		places = append(places, slices.IndexFunc(header, func(title string) bool { return strings.EqualFold(columnOf(title).name, name) }))
	}
	return places
}

// eachRow visits the rows below the header, with one cell for each column. For a row that does not fit the header, it
// calls misshapen instead.
func (t *table) eachRow(misshapen func(*fault), visit func(row int, cells []string) error) error {
	return t.each(func(row int, cells []string) error {
		if row <= t.headerRow {
			return nil
		}
		if f := t.checkShape(row, cells); f != nil {
			misshapen(f)
			return nil
		}
		return visit(row, cells[:len(t.columns)])
	})
}

// checkShape returns a fault if a row does not fit the header, or repeats it. It counts the cells even if only some
// columns are read, because a missing quote shifts all later cells.
func (t *table) checkShape(row int, cells []string) *fault {
	switch {
	case len(cells) < len(t.columns):
		return rowFault(row, "has %s, and the header has %d; complete or delete the row, and check that the file is not cut off", model.Counted(len(cells), "cell"), len(t.columns))
	case slices.Equal(t.placesIn(cells), t.idPlaces):
		return rowFault(row, "repeats the header; delete it")
	}
	for i, text := range cells {
		isUnnamed := i >= len(t.columns) || t.columns[i].name == "" && len(t.Columns) == 0
		if text != "" && isUnnamed {
			return rowFault(row, "has %.80q in column %d, which has no name; name or delete that column, or put quotes around a cell with %q", text, i+1, t.separator)
		}
	}
	return nil
}
