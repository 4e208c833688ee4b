package sheet

import (
	"cmp"
	"encoding/json/jsontext"
	"regexp"
	"strings"
)

// This file decides the type of each column, and turns cells into values.

// kind is the type of a column, as a header names it.
type kind string

const asText, asNumber, asBoolean kind = "text", "number", "boolean"

type cell struct {
	row  int
	text string
}

type column struct {
	// title is the column's name in the header, and name is the name of the entry that it becomes. place is the
	// column's index, from 0.
	title, name string
	place       int
	kind        kind
	// isDeclared means that the user has given the column's type, as in price:number.
	isDeclared, isID, isEntry bool
	// filled counts the non-empty cells. amounts counts the cells that look like numbers, with or without a currency,
	// and words counts those that look like text. hasCodes means that some cell would lose digits as a number, such as
	// 007.
	filled, amounts, words int
	hasCodes               bool
	// point is the first cell that is a valid number only with a decimal point, and comma is the first that is one only
	// with a decimal comma.
	point, comma cell
	signs        signs
}

func columnOf(title string) column {
	if at := strings.LastIndexByte(title, ':'); at > 0 {
		if k := kind(strings.ToLower(strings.TrimSpace(title[at+1:]))); k == asText || k == asNumber || k == asBoolean {
			name := strings.TrimSpace(title[:at])
			return column{title: name, name: name, kind: k, isDeclared: true}
		}
	}
	return column{title: title, name: title}
}

const digits = "0123456789"

func isNumber(text string) bool { return withPoint.read(text) != "" || withComma.read(text) != "" }

// notation is a number format, with a decimal point or a decimal comma. Its regexp captures the sign, the integer part
// with any thousands separators, and the fraction.
type notation struct{ form *regexp.Regexp }

func newNotation(decimal, group string) *notation {
	return &notation{regexp.MustCompile(`^([-−]?)(\d*|[1-9]\d{0,2}(?:[` + group + `'’\p{Zs}]\d{3})+)(?:[` + decimal + `](\d+))?$`)}
}

// read returns the number in text in its shortest JSON form, so that the cell's formatting doesn't affect the stored
// value. It returns "" if text is not a number in this notation.
func (n *notation) read(text string) string {
	parts := n.form.FindStringSubmatch(text)
	if parts == nil || parts[2]+parts[3] == "" {
		return ""
	}
	whole := strings.Join(strings.FieldsFunc(parts[2], func(r rune) bool { return r < '0' || r > '9' }), "")
	number := strings.TrimSuffix(cmp.Or(strings.TrimLeft(whole, "0"), "0")+"."+strings.TrimRight(parts[3], "0"), ".")
	if parts[1] != "" && number != "0" {
		return "-" + number
	}
	return number
}

var (
	withPoint, withComma = newNotation(".", ","), newNotation(",", ".")
	// code matches strings of digits that would lose digits as a number, such as 007. rounded matches a number that the
	// spreadsheet has already rounded, such as 4.00638E+12.
	code, rounded = regexp.MustCompile(`^(0\d+|\d{16,})$`), regexp.MustCompile(`^\d([.,]\d+)?E\+\d\d$`)
	// decorated matches a number with a currency, a percent sign or other formatting that we don't parse.
	decorated = regexp.MustCompile(`^[-+('\p{Sc}\p{Zs}]*((kr\.?|[A-Z]{3})\p{Zs})?\d+([.,'\p{Zs}]\d{3})*([.,]\d+)?([eE][-+]\d+)?(,-|\p{Zs}?(kr\.?|zł|Kč|EUR|USD)|\p{Zs}[A-Z]{3})?[-)%\p{Sc}\p{Zs}]*$`)
	// gap matches placeholders for a missing value, such as n/a. Such cells say nothing about the type of their column.
	gap = regexp.MustCompile(`^(?i)([-–—?]+|n/?a|nan|null|none)$`)
	// failed matches what a spreadsheet shows for a broken formula, in English or German, or for a column that is too
	// narrow.
	failed = regexp.MustCompile(`^(#(N/A|NV|[A-Z/0]+[!?]|##+)|(Err|Fehler):\d{3})$`)

	booleans = map[string]string{
		"true": "true", "yes": "true", "1": "true", "wahr": "true", "ja": "true", "y": "true", "vrai": "true", "verdadero": "true", "vero": "true", "waar": "true", "prawda": "true",
		"false": "false", "no": "false", "0": "false", "falsch": "false", "nein": "false", "n": "false", "faux": "false", "falso": "false", "onwaar": "false", "fałsz": "false",
	}
)

// checkCorrupted returns a fault if the spreadsheet has destroyed the cell's value, by rounding it or by replacing it
// with an error text.
func (c *column) checkCorrupted(at cell) *fault {
	isText := c.isDeclared && c.kind == asText
	switch {
	case strings.Contains(at.text, "E+") && rounded.MatchString(at.text):
		return c.fault(at, "is a number that the spreadsheet has rounded; format the column as text or as a plain number, and fetch its values again")
	case !isText && strings.ContainsAny(at.text, "#:") && failed.MatchString(at.text):
		return c.fault(at, "is an error of the spreadsheet; correct its formula")
	}
	return nil
}

func (c *column) observe(at cell) {
	if at.text == "" {
		return
	}
	c.filled++
	if c.isID && !c.isDeclared { // it holds text
		return
	}
	byPoint, byComma := withPoint.form.MatchString(at.text), withComma.form.MatchString(at.text)
	switch {
	case gap.MatchString(at.text):
	case byPoint, byComma, decorated.MatchString(at.text):
		c.amounts++
		c.hasCodes = c.hasCodes || code.MatchString(at.text)
	default:
		c.words++
	}
	if byPoint && !byComma {
		c.point = cmp.Or(c.point, at)
	} else if byComma && !byPoint {
		c.comma = cmp.Or(c.comma, at)
	}
}

// chooseTypes decides the type of each column, and the file's decimal sign. A column becomes numeric if at least half
// of its cells look like numbers. Its other cells are then refused, instead of turning the whole column into text.
func (t *table) chooseTypes() error {
	var point, comma cell
	var titles []string
	for i := range t.used {
		c := &t.used[i]
		if c.amounts >= max(1, c.words) && !c.hasCodes && !c.isID {
			c.kind = cmp.Or(c.kind, asNumber)
		}
		c.kind = cmp.Or(c.kind, asText)
		if c.kind == asNumber {
			point, comma = cmp.Or(point, c.point), cmp.Or(comma, c.comma)
		}
		if point.row > 0 && comma.row > 0 {
			return refusal("a file has one decimal sign, but row %d has %.80q, and row %d has %.80q; correct one, or name the column %.80q",
				point.row, point.text, comma.row, comma.text, c.name+":text")
		}
		if c.isEntry {
			titles = append(titles, c.name+":"+string(c.kind))
		}
	}
	if point.row > 0 {
		t.decimal = withPoint
	} else if comma.row > 0 {
		t.decimal = withComma
	}
	t.Notes = append(t.Notes, "the entries are "+cmp.Or(strings.Join(titles, ", "), "none"))
	return nil
}

// valueOf returns the JSON value of a cell.
func (t *table) valueOf(c *column, at cell) ([]byte, *fault) {
	switch {
	case at.text == "" && t.RefuseEmpty:
		return nil, c.fault(at, "is empty, and --overwrite would replace a value with null; fill it in")
	case at.text == "":
		return []byte("null"), nil
	case c.kind == asText:
		c.watchText(at)
		value, _ := jsontext.AppendQuote(nil, at.text) // decode has made it UTF-8
		return value, nil
	case c.kind == asBoolean:
		if value, is := booleans[strings.ToLower(at.text)]; is {
			return []byte(value), nil
		}
		return nil, c.fault(at, "is neither true nor false; write one of those, or 1 or 0")
	}
	return t.numberOf(c, at)
}

func (t *table) numberOf(c *column, at cell) ([]byte, *fault) {
	own, other := withPoint, withComma
	if t.decimal == withComma {
		own, other = other, own
	}
	number := own.read(at.text)
	if number == "" {
		return nil, c.fault(at, "is no plain number; write only the number, empty the cell, or name the column %.80q", c.name+":text")
	}
	if c.point.row > 0 || c.comma.row > 0 || !strings.ContainsAny(at.text, ".,") {
		return []byte(number), nil
	}
	second := other.read(at.text)
	isTwofold := second != "" && second != number
	// Refuse a number such as 1.234, which has two readings, unless the file's decimal sign is certain. Files with
	// semicolons as separators normally have decimal commas. In such a file, a point in another column does not prove a
	// decimal point: it may be part of a version such as 5.3.
	if isTwofold && (t.decimal == nil || t.decimal == withPoint && t.separator == ';') {
		return nil, c.fault(at, "can mean %s or %s; save the column without a thousands separator, or with two or four decimals", number, second)
	}
	c.signs.ambiguous.note(at, isTwofold && !c.isDeclared)
	return []byte(number), nil
}
