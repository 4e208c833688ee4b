package model

import (
	"errors"
	"fmt"
	"math"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// textOf returns the text of a scalar that is acceptable as a string: a string, or any unquoted
// YAML scalar exactly as written.
func textOf(n *node) (string, bool) {
	if n.kind == nodeText || (n.plain && n.kind < nodeText) {
		return n.text, true
	}
	return "", false
}

// notText explains why a value is not acceptable as a string.
func notText(n *node) string {
	if n.kind == nodeNumber || n.kind == nodeBool {
		return fmt.Sprintf("must be text, got %s: put it in quotes", n.describe())
	}
	return "must be text, got " + n.describe()
}

// ambiguousText describes the problem with an unquoted scalar that may or may not be meant
// literally, or returns "". If prose is set, typographic quotes are allowed.
func ambiguousText(n *node, prose bool) string {
	switch {
	case !n.plain:
		return ""
	case n.kind == nodeNull && strings.HasPrefix(n.text, "#"):
		return fmt.Sprintf(`is a comment to YAML: write %q for the text, or "" for an empty one`, cut(n.text))
	case n.kind == nodeNull && n.text != "":
		return fmt.Sprintf(`is null for some and text for others: write %q for the text, or "" for an empty one`, n.text)
	case inTypographicQuotes(n.text) && !(prose && strings.Contains(n.text, " ")):
		return fmt.Sprintf(`is in typographic quotes, which are part of the text: use " in place of them, got %s`, cut(n.text))
	}
	return ""
}

const typographicQuotes = "\u2018\u2019\u201a\u201b\u201c\u201d\u201e\u201f\u00ab\u00bb"

// inTypographicQuotes reports whether text is enclosed in the quotes that word processors write.
func inTypographicQuotes(text string) bool {
	first, size := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	return len(text) > size && strings.ContainsRune(typographicQuotes, first) && strings.ContainsRune(typographicQuotes, last)
}

func bindText(b *binding, n *node, v reflect.Value) {
	text, ok := textOf(n)
	switch problem := ambiguousText(n, true); {
	case n.kind == nodeNull && n.plain:
		// An absent value.
	case !ok:
		b.report("%s", notText(n))
	case problem != "":
		b.report("%s", problem)
	default:
		v.SetString(text)
	}
}

func makeEnumBinder(allowed []string, anyCase bool) bindFunc {
	return func(b *binding, n *node, v reflect.Value) {
		text, ok := textOf(n)
		at := slices.IndexFunc(allowed, func(value string) bool {
			return value == text || anyCase && strings.EqualFold(value, text)
		})
		switch {
		case n.kind == nodeNull && n.plain:
			// An absent value.
		case !ok:
			b.report("must be one of %s, got %s", strings.Join(allowed, ", "), n.describe())
		case at < 0:
			b.report("must be one of %s, got %s", strings.Join(allowed, ", "), echo(text))
		default:
			v.SetString(allowed[at])
		}
	}
}

// bindNumberText is for text that may also be given as a number: 30 for "30".
func bindNumberText(b *binding, n *node, v reflect.Value) {
	switch {
	case n.kind != nodeNumber:
		bindText(b, n, v)
	case !b.leadingZero(n):
		v.SetString(n.text)
	}
}

func bindBool(b *binding, n *node, v reflect.Value) {
	scalar := n.kind == nodeBool || n.kind == nodeText && !n.plain // templates write "true" in quotes
	switch {
	case scalar && strings.EqualFold(n.text, "true"):
		v.SetBool(true)
	case !scalar || !strings.EqualFold(n.text, "false"):
		b.report("must be true or false, got %s", n.describe())
	}
}

// number returns the text of a number. It accepts quoted numbers: templates and spreadsheets write
// them, and they are unambiguous.
func (b *binding) number(n *node, wanted string) (text string, ok bool) {
	if n.kind != nodeNumber && (n.kind != nodeText || n.plain || !isNumber(n.text)) {
		b.report("must be %s, got %s", wanted, n.describe())
		return "", false
	}
	return n.text, !b.leadingZero(n)
}

// leadingZero rejects numbers with a leading zero, because YAML parsers disagree on whether it
// means octal.
func (b *binding) leadingZero(n *node) bool {
	digits := strings.TrimLeft(n.text, "+-")
	if len(digits) < 2 || digits[0] != '0' || digits[1]-'0' > 9 {
		return false
	}
	b.report("must not begin with 0, which makes an octal number of it for some, got %s", cut(n.text))
	return true
}

func bindUint(b *binding, n *node, v reflect.Value) {
	text, ok := b.number(n, "a whole number")
	if !ok {
		return
	}
	limit := uint64(math.MaxUint64) >> (64 - v.Type().Bits())
	value, err := parseUint(text, n.plain)
	switch {
	case strings.HasPrefix(text, "-") && strings.Trim(text, "-0.") != "":
		b.report("must not be negative, got %s", cut(text))
	case errors.Is(err, strconv.ErrRange), err == nil && value > limit:
		b.report("must be at most %d, got %s", limit, cut(text))
	case err != nil:
		b.report("must be a whole number, got %s", cut(text))
	default:
		v.SetUint(value)
	}
}

var yamlRadixes = []struct {
	prefix string
	base   int
}{{"0x", 16}, {"0o", 8}, {"0b", 2}}

// parseUint parses an integer, even if it is written as 80.0 or 8e1. In YAML it also accepts 0x, 0o
// and 0b.
func parseUint(text string, isYAML bool) (uint64, error) {
	if isYAML {
		text = strings.TrimPrefix(text, "+")
		for _, radix := range yamlRadixes {
			if digits, ok := strings.CutPrefix(text, radix.prefix); ok {
				return strconv.ParseUint(digits, radix.base, 64)
			}
		}
	}
	if !strings.ContainsAny(text, ".eE") {
		return strconv.ParseUint(text, 10, 64)
	}
	return wholeNumber(text)
}

// wholeNumber parses an integer written with a zero fraction or an exponent. The exact range of a
// float is enough: nobody writes larger integers this way.
func wholeNumber(text string) (uint64, error) {
	const exact = 1 << 53
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err != nil:
		return 0, err
	case value != math.Trunc(value) || value < 0:
		return 0, strconv.ErrSyntax
	case value > exact:
		return 0, strconv.ErrRange
	}
	return uint64(value), nil
}

// isNumber reports whether text is a decimal number.
func isNumber(text string) bool {
	if strings.Trim(text, "+-.0123456789eE") != "" || len(text) > maxQuantityLength {
		return false
	}
	_, err := strconv.ParseFloat(text, 64)
	return err == nil || errors.Is(err, strconv.ErrRange)
}

func bindFloat(b *binding, n *node, v reflect.Value) {
	text, ok := b.number(n, "a number")
	if !ok {
		return
	}
	if strings.Trim(text, "+-.0123456789eE") != "" {
		b.report("must be a decimal number, got %s", cut(text))
		return
	}
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		b.report("is out of range: %s", cut(text))
	case err != nil:
		b.report("must be a decimal number, got %s", cut(text))
	default:
		v.SetFloat(value)
	}
}

func bindTime(b *binding, n *node, v reflect.Value) {
	text, ok := textOf(n)
	if !ok {
		b.report("must be an RFC 3339 time, got %s", n.describe())
		return
	}
	at, err := parseTime(text)
	if err != nil {
		b.report("must be an RFC 3339 time such as 2006-01-02T15:04:05Z, got %s", echo(text))
		return
	}
	v.Set(reflect.ValueOf(at))
}

// parseTime reads an RFC 3339 time and refuses one that cannot be written back
// in UTC.
func parseTime(text string) (time.Time, error) {
	at, err := time.Parse(time.RFC3339, text)
	if err != nil {
		return time.Time{}, err
	}
	// The standard library accepts these two invalid forms.
	if text[len("2006-01-02T15")] != ':' || strings.Contains(text, ",") {
		return time.Time{}, errors.New("not RFC 3339")
	}
	at = at.UTC()
	if year := at.Year(); year < 0 || year > 9999 {
		return time.Time{}, errors.New("year out of range")
	}
	return at, nil
}
