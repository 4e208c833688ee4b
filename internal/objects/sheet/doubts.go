package sheet

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// This file finds what a table may mean otherwise than it is read. No converter can tell 500 g from 1 990 Ft, so a doubt
// changes no object.

// Doubt is about the values of an entry, or about the object of one row. Text names the row, and how to end the doubt.
type Doubt struct{ Entry, ID, Text string }

// mostRowDoubts bounds the memory. leastSummands keeps the prices 1, 2 and 3 from looking like a sum.
const mostRowDoubts, leastSummands = 1000, 3

// amount is a number with a short word or a sign, before or after it. A code such as A17 is none.
var amount = func() *regexp.Regexp {
	const (
		number = `-?\d+(?:[.,'’\p{Zs}]\d+)*`
		before = `\p{L}{0,3}[\p{Sc}./]+\p{Zs}?` + number + `|\p{L}{1,3}\p{Zs}` + number + `|\p{L}{1,3}\d+[.,]` + number
		after  = number + `\p{Zs}?(?:\p{L}{1,4}[.\p{Sc}]?|\p{Sc}|[.,:/][-–=])`
	)
	return regexp.MustCompile(`^(?:` + before + `|` + after + `)$`)
}()

// sign counts the cells of a column that look alike.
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

// signs are what the cells of a column have shown.
type signs struct {
	booleans, amounts, twofold sign
	// section adds up the numbers since the last sum, and all those of the table.
	section, all sum
}

type sum struct {
	value    float64
	summands int
}

func (s sum) is(value float64) bool {
	return s.summands >= leastSummands && math.Abs(s.value-value) < 0.0051
}

// watchText takes a cell of a column that holds text.
func (c *column) watchText(at cell) {
	const longestAmount, longestBoolean = 32, 9
	if c.isDeclared || c.isID {
		return
	}
	hasDigit := strings.ContainsAny(at.text, digits)
	c.signs.booleans.note(at, !hasDigit && len(at.text) <= longestBoolean && booleans[strings.ToLower(at.text)] != "")
	c.signs.amounts.note(at, hasDigit && len(at.text) <= longestAmount && amount.MatchString(at.text))
}

// addUp takes a number of a column, and reports whether it is the sum of those above.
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

// mayBeSum is false for a row that looks like any other. The first rows of a list can add up by chance.
func (t *table) mayBeSum(row int, cells []string) bool {
	return row == t.lastRow || !strings.ContainsAny(cells[t.idPlaces[0]], digits) || slices.ContainsFunc(cells, isTotal)
}

// hasOnlyID reports whether a row leaves all other columns empty, and there are some.
func (t *table) hasOnlyID(cells []string) bool {
	for i, text := range cells {
		if text != "" && !slices.Contains(t.idPlaces, i) {
			return false
		}
	}
	return len(cells) > len(t.idPlaces)
}

func (t *table) doubtRow(row int, id, looks string) {
	if len(t.Doubts) < mostRowDoubts {
		t.Doubts = append(t.Doubts, Doubt{ID: id, Text: fmt.Sprintf("row %d %s, and becomes the object %s; delete the row if it is no product", row, looks, id)})
	}
}

// doubtColumns puts its doubts before those of the rows.
func (t *table) doubtColumns() {
	var doubts []Doubt
	for i := range t.used {
		c := &t.used[i]
		doubt := func(s sign, format string, args ...any) {
			doubts = append(doubts, Doubt{Entry: c.name, Text: c.fault(s.first, format, args...).text})
		}
		switch s := &c.signs; {
		case 2*s.booleans.count > c.filled:
			doubt(s.booleans, "stays text, which is always true in JavaScript; name the column %.80q or %.80q", c.name+":boolean", c.name+":text")
		case 2*s.amounts.count > c.filled:
			doubt(s.amounts, "stays text, though it may be an amount; write only the numbers, or name the column %.80q", c.name+":text")
		case s.twofold.count > 0:
			doubt(s.twofold, "is read as %s only because of the decimal sign in another column; save it without a thousands separator, or if that is right, name the column %.80q",
				t.decimal.read(s.twofold.first.text), c.name+":number")
		}
	}
	t.Doubts = append(doubts, t.Doubts...)
}
