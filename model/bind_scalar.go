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

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// textOf returns the text of a scalar that is acceptable as a string: a string, or any unquoted
// YAML scalar exactly as written.
func textOf(n *decode.Node) (string, bool) {
	if n.Kind == decode.String || (n.Plain && n.Kind < decode.String) {
		return n.Text, true
	}
	return "", false
}

// notText explains why a value is not acceptable as a string.
func notText(n *decode.Node) string {
	if n.Kind == decode.Number || n.Kind == decode.Bool {
		return fmt.Sprintf("must be text, got %s: put it in quotes", n.Describe())
	}
	return "must be text, got " + n.Describe()
}

// ambiguousText describes the problem with an unquoted scalar that may or may not be meant
// literally, or returns "". If prose is set, typographic quotes are allowed.
func ambiguousText(n *decode.Node, prose bool) string {
	switch {
	case !n.Plain:
		return ""
	case n.Kind == decode.Null && strings.HasPrefix(n.Text, "#"):
		return fmt.Sprintf(`is a comment to YAML: write %q for the text, or "" for an empty one`, decode.Shorten(n.Text))
	case n.Kind == decode.Null && n.Text != "":
		return fmt.Sprintf(`is null for some and text for others: write %q for the text, or "" for an empty one`, n.Text)
	case decode.InTypographicQuotes(n.Text) && !(prose && strings.Contains(n.Text, " ")):
		return fmt.Sprintf(`is in typographic quotes, which are part of the text: use " in place of them, got %s`, decode.Shorten(n.Text))
	}
	return ""
}

func bindText(b *binding, n *decode.Node, v reflect.Value) {
	text, ok := textOf(n)
	switch problem := ambiguousText(n, true); {
	case n.Kind == decode.Null && n.Plain:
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
	return func(b *binding, n *decode.Node, v reflect.Value) {
		text, ok := textOf(n)
		at := slices.IndexFunc(allowed, func(value string) bool {
			return value == text || anyCase && strings.EqualFold(value, text)
		})
		switch {
		case n.Kind == decode.Null && n.Plain:
			// An absent value.
		case !ok:
			b.report("must be one of %s, got %s", strings.Join(allowed, ", "), n.Describe())
		case at < 0:
			b.report("must be one of %s, got %s", strings.Join(allowed, ", "), decode.Quote(text))
		default:
			v.SetString(allowed[at])
		}
	}
}

// bindNumberText is for text that may also be given as a number: 30 for "30".
func bindNumberText(b *binding, n *decode.Node, v reflect.Value) {
	switch {
	case n.Kind != decode.Number:
		bindText(b, n, v)
	case !b.leadingZero(n):
		v.SetString(n.Text)
	}
}

func bindBool(b *binding, n *decode.Node, v reflect.Value) {
	scalar := n.Kind == decode.Bool || n.Kind == decode.String && !n.Plain // templates write "true" in quotes
	switch {
	case scalar && strings.EqualFold(n.Text, "true"):
		v.SetBool(true)
	case !scalar || !strings.EqualFold(n.Text, "false"):
		b.report("must be true or false, got %s", n.Describe())
	}
}

// number returns the text of a number. It accepts quoted numbers: templates and spreadsheets write
// them, and they are unambiguous.
func (b *binding) number(n *decode.Node, wanted string) (text string, ok bool) {
	if n.Kind != decode.Number && (n.Kind != decode.String || n.Plain || !isNumber(n.Text)) {
		b.report("must be %s, got %s", wanted, n.Describe())
		return "", false
	}
	return n.Text, !b.leadingZero(n)
}

// leadingZero rejects numbers with a leading zero, because YAML parsers disagree on whether it
// means octal.
func (b *binding) leadingZero(n *decode.Node) bool {
	digits := strings.TrimLeft(n.Text, "+-")
	if len(digits) < 2 || digits[0] != '0' || digits[1]-'0' > 9 {
		return false
	}
	b.report("must not begin with 0, which makes an octal number of it for some, got %s", decode.Shorten(n.Text))
	return true
}

func bindUint(b *binding, n *decode.Node, v reflect.Value) {
	text, ok := b.number(n, "a whole number")
	if !ok {
		return
	}
	limit := uint64(math.MaxUint64) >> (64 - v.Type().Bits())
	value, err := parseUint(text, n.Plain)
	switch {
	case strings.HasPrefix(text, "-") && strings.Trim(text, "-0.") != "":
		b.report("must not be negative, got %s", decode.Shorten(text))
	case errors.Is(err, strconv.ErrRange), err == nil && value > limit:
		b.report("must be at most %d, got %s", limit, decode.Shorten(text))
	case err != nil:
		b.report("must be a whole number, got %s", decode.Shorten(text))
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

func bindFloat(b *binding, n *decode.Node, v reflect.Value) {
	text, ok := b.number(n, "a number")
	if !ok {
		return
	}
	if strings.Trim(text, "+-.0123456789eE") != "" {
		b.report("must be a decimal number, got %s", decode.Shorten(text))
		return
	}
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case errors.Is(err, strconv.ErrRange):
		b.report("is out of range: %s", decode.Shorten(text))
	case err != nil:
		b.report("must be a decimal number, got %s", decode.Shorten(text))
	default:
		v.SetFloat(value)
	}
}

func bindTime(b *binding, n *decode.Node, v reflect.Value) {
	text, ok := textOf(n)
	if !ok {
		b.report("must be an RFC 3339 time, got %s", n.Describe())
		return
	}
	at, err := parseTime(text)
	if err != nil {
		b.report("must be an RFC 3339 time such as 2006-01-02T15:04:05Z, got %s", decode.Quote(text))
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
