package sheet

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"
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
	name string
	kind kind
	// amounts counts the cells that are meant as numbers, and words the other filled ones. hasCodes is set by one like 007.
	amounts, words int
	hasCodes       bool
	// point and comma are the first cells that are numbers only with that decimal sign.
	point, comma cell
}

func columnOf(title string) column {
	if at := strings.LastIndexByte(title, ':'); at > 0 {
		if k := kind(strings.ToLower(strings.TrimSpace(title[at+1:]))); k == asText || k == asNumber || k == asBoolean {
			return column{name: strings.TrimSpace(title[:at]), kind: k}
		}
	}
	return column{name: title}
}

func (c *column) refuse(at cell, format string, args ...any) error {
	return refusal("row %d, column %.80q: %.80q %s", at.row, c.name, at.text, fmt.Sprintf(format, args...))
}

// notation is a way to write numbers. Its form has the sign, the whole part with or without groups, and the fraction.
type notation struct{ form *regexp.Regexp }

func newNotation(decimal, group string) *notation {
	return &notation{regexp.MustCompile(`^([-−]?)(\d*|[1-9]\d{0,2}(?:[` + group + `'’\p{Zs}]\d{3})+)(?:[` + decimal + `](\d+))?$`)}
}

// read returns a number in its shortest JSON form, or "". So the format of a cell changes no value.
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
	// code would lose digits as a number. rounded has lost them already.
	code, rounded = regexp.MustCompile(`^(0\d+|\d{16,})$`), regexp.MustCompile(`^\d([.,]\d+)?E\+\d\d$`)
	// decorated is an amount with a currency, a sign or a format that we don't read.
	decorated = regexp.MustCompile(`^[-+('\p{Sc}\p{Zs}]*((kr\.?|[A-Z]{3})\p{Zs})?\d+([.,'\p{Zs}]\d{3})*([.,]\d+)?([eE][-+]\d+)?(,-|\p{Zs}?(kr\.?|zł|Kč|EUR|USD)|\p{Zs}[A-Z]{3})?[-)%\p{Sc}\p{Zs}]*$`)
	// gap stands for a missing value, and so says nothing about its column.
	gap = regexp.MustCompile(`^(?i)([-–—?]+|n/?a|nan|null|none)$`)
	// failed is the result of a broken formula, in English or German, or of a column that is too narrow.
	failed = regexp.MustCompile(`^(#(N/A|NV|[A-Z/0]+[!?]|##+)|(Err|Fehler):\d{3})$`)

	booleans = map[string]string{
		"true": "true", "yes": "true", "1": "true", "wahr": "true", "ja": "true",
		"false": "false", "no": "false", "0": "false", "falsch": "false", "nein": "false",
	}
)

func (c *column) observe(at cell) error {
	if rounded.MatchString(at.text) {
		return c.refuse(at, "is a number that the spreadsheet has rounded; format the column as text or as a plain number, and fetch its values again")
	}
	if failed.MatchString(at.text) && c.kind != asText {
		return c.refuse(at, "is an error of the spreadsheet; correct its formula")
	}
	byPoint, byComma := withPoint.form.MatchString(at.text), withComma.form.MatchString(at.text)
	switch {
	case at.text == "", gap.MatchString(at.text):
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
	return nil
}

// chooseTypes takes a column for numbers if half of its cells are meant as such, so that the others are refused.
func (t *table) chooseTypes() error {
	if err := t.eachRow(func(row int, cells []string) (err error) {
		for i, text := range cells {
			err = cmp.Or(err, t.columns[i].observe(cell{row, text}))
		}
		return err
	}); err != nil {
		return err
	}
	var point, comma cell
	var titles []string
	for i := range t.columns {
		c := &t.columns[i]
		if c.amounts >= max(1, c.words) && !c.hasCodes && !slices.Contains(t.idPlaces, i) {
			c.kind = cmp.Or(c.kind, asNumber)
		}
		if c.kind = cmp.Or(c.kind, asText); c.kind == asNumber {
			point, comma = cmp.Or(point, c.point), cmp.Or(comma, c.comma)
		}
		if point.row > 0 && comma.row > 0 {
			return refusal("a file has one decimal sign, but row %d has %.80q, and row %d has %.80q; correct one, or name the column %.80q",
				point.row, point.text, comma.row, comma.text, c.name+":text")
		}
		if t.isEntry(i) {
			titles = append(titles, c.name+":"+string(c.kind))
		}
	}
	if point.row > 0 {
		t.decimal = withPoint
	} else if comma.row > 0 {
		t.decimal = withComma
	}
	t.notes = append(t.notes, "the entries are "+cmp.Or(strings.Join(titles, ", "), "none"))
	return nil
}

// valueOf returns the JSON value of a cell.
func (t *table) valueOf(c *column, at cell) ([]byte, error) {
	switch {
	case at.text == "" && t.RefuseEmpty:
		return nil, c.refuse(at, "is empty, and --overwrite would replace a value with null; fill it in")
	case at.text == "":
		return []byte("null"), nil
	case c.kind == asText:
		return jsontext.AppendQuote(nil, at.text)
	case c.kind == asBoolean:
		if value, is := booleans[strings.ToLower(at.text)]; is {
			return []byte(value), nil
		}
		return nil, c.refuse(at, "is neither true nor false; write one of those, or 1 or 0")
	}
	// Semicolons go with decimal commas, so a point in another column may be that of a version such as 5.3.
	isSure := t.decimal == withComma || t.decimal == withPoint && (t.separator != ';' || c.point.row > 0)
	number := cmp.Or(t.decimal, withPoint).read(at.text)
	switch {
	case number == "":
		return nil, c.refuse(at, "is no plain number; write only the number, empty the cell, or name the column %.80q", c.name+":text")
	case !isSure && withComma.read(at.text) != "" && number != withComma.read(at.text):
		return nil, c.refuse(at, "can mean %s or %s; save the column without a thousands separator, or with two or four decimals", number, withComma.read(at.text))
	}
	return []byte(number), nil
}
