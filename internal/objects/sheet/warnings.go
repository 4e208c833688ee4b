package sheet

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file warns about cells and rows that the user may have meant differently than they are read. A warning never
// changes an object, because no converter can tell a text such as 500 g from a price such as 1 990 Ft.

// Warning points out a column or a row that may have been misread. Entry is set for a column, and ID for the object of
// a row. Text names the row, and says how to fix the table.
type Warning struct{ Entry, ID, Text string }

// maxRowWarnings bounds the memory for warnings about rows. minSummands is the minimum number of rows that a value must
// be the sum of to count as a total. With fewer, the prices 1, 2 and 3 would look like two rows and their sum.
const maxRowWarnings, minSummands = 1000, 3

// amount matches a number with a short word or a currency sign before or after it. It does not match a code such as
// A17.
var amount = func() *regexp.Regexp {
	const (
		number = `-?\d+(?:[.,'’\p{Zs}]\d+)*`
		before = `\p{L}{0,3}[\p{Sc}./]+\p{Zs}?` + number + `|\p{L}{1,3}\p{Zs}` + number + `|\p{L}{1,3}\d+[.,]` + number
		unit   = `\p{Zs}?(?:\p{L}{1,4}[.\p{Sc}]?|\p{Sc})`
		// A dash may stand for the cents, as in 199,- Kč.
		after = number + `(?:` + unit + `|\p{Zs}?[.,:/][-–=](?:` + unit + `)?)`
	)
	return regexp.MustCompile(`^(?:` + before + `|` + after + `)$`)
}()

// sign counts the cells of a column that match one suspicious pattern, and remembers the first of them.
type sign struct {
	count int
	first cell
}

func (s *sign) note(at cell, isMet bool) {
	if isMet {
		s.count++
	}
	if isMet && s.count == 1 {
		s.first = at
	}
}

// signs collects the evidence in a column's cells from which the warnings are made.
type signs struct {
	booleans, amounts, ambiguous sign
	// section is the sum of the column's numbers since the last row that looked like a total. all is the sum over the
	// whole table, without such rows.
	section, all sum
}

type sum struct {
	value    float64
	summands int
}

func (s sum) is(value float64) bool {
	return s.summands >= minSummands && math.Abs(s.value-value) < 0.0051
}

// watchText counts a cell of a text column if it looks like a boolean or an amount.
func (c *column) watchText(at cell) {
	const longestAmount, longestBoolean = 32, 9
	if c.isDeclared || c.isID {
		return
	}
	hasDigit := strings.ContainsAny(at.text, digits)
	c.signs.booleans.note(at, !hasDigit && len(at.text) <= longestBoolean && booleans[strings.ToLower(at.text)] != "")
	c.signs.amounts.note(at, hasDigit && len(at.text) <= longestAmount && amount.MatchString(at.text))
}

// addUp reports whether a number is the sum of the numbers above it in its column. Otherwise it adds the number to the
// running sums.
func (s *signs) addUp(number string, mayBeSum bool) bool {
	value, _ := strconv.ParseFloat(number, 64) // one that is too large is no sum
	if value == 0 {
		return false
	}
	if mayBeSum && (s.section.is(value) || s.all.is(value)) {
		s.section = sum{}
		return true
	}
	s.section = sum{s.section.value + value, s.section.summands + 1}
	s.all = sum{s.all.value + value, s.all.summands + 1}
	return false
}

// mayBeSum reports whether a row could be a row of totals: it is the last row, its id has no digit, or a cell has a
// label such as Total. Other rows are not checked, because the first rows of a list can add up by chance.
func (t *table) mayBeSum(row int, cells []string) bool {
	return row == t.lastRow || !strings.ContainsAny(cells[t.idPlaces[0]], digits) || slices.ContainsFunc(cells, isTotal)
}

// hasOnlyID reports whether a row fills only the columns that form its object id. It returns false if the table has no
// other columns.
func (t *table) hasOnlyID(cells []string) bool {
	for i, text := range cells {
		if text != "" && !slices.Contains(t.idPlaces, i) {
			return false
		}
	}
	return len(cells) > len(t.idPlaces)
}

func (t *table) warnAboutRow(row int, id, looks string) {
	if len(t.Warnings) < maxRowWarnings {
		t.Warnings = append(t.Warnings, Warning{ID: id, Text: fmt.Sprintf("row %d %s, and becomes the object %s; delete the row if it is no product", row, looks, id)})
	}
}

// warnAboutColumns adds the warnings about columns, ahead of the warnings about rows.
func (t *table) warnAboutColumns() {
	var doubts []Warning
	for i := range t.used {
		c := &t.used[i]
		doubt := func(s sign, format string, args ...any) {
			doubts = append(doubts, Warning{Entry: c.name, Text: c.fault(s.first, format, args...).text})
		}
		switch s := &c.signs; {
		case 2*s.booleans.count > c.filled:
			doubt(s.booleans, "stays text, which is always true in JavaScript; name the column %.80q or %.80q", c.name+":boolean", c.name+":text")
		case 2*s.amounts.count > c.filled:
			doubt(s.amounts, "stays text, though it may be an amount; write only the numbers, or name the column %.80q", c.name+":text")
		case s.ambiguous.count > 0:
			doubt(s.ambiguous, "is read as %s only because of the decimal sign in another column; save it without a thousands separator, or if that is right, name the column %.80q",
				t.decimal.read(s.ambiguous.first.text), c.name+":number")
		}
	}
	t.Warnings = append(doubts, t.Warnings...)
}
