package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
)

// parse parses a value of any type that a setting can have. All text goes through it, so every
// source accepts the same syntax.
func parse(v reflect.Value, text, unit string) error {
	switch field := v.Addr().Interface().(type) {
	case *time.Duration:
		value, err := ParseDuration(text)
		*field = value
		return err
	case *[]string:
		*field = splitList(text)
		return nil
	case *map[string]string:
		value, err := parseLabels(text)
		*field = value
		return err
	}
	switch {
	case v.Kind() == reflect.String:
		v.SetString(text)
	case v.Kind() == reflect.Bool:
		value, err := parseBool(text)
		if err != nil {
			return err
		}
		v.SetBool(value)
	case v.CanInt() || v.CanUint() || v.CanFloat():
		value, err := parseNumber(text, unit)
		if err != nil {
			return err
		}
		return setNumber(v, value)
	default:
		return fmt.Errorf("type %v is not supported", v.Type())
	}
	return nil
}

// setNumber stores a number in v, and refuses a value that does not fit v's type. A float64 holds whole numbers exactly
// up to 2^53 (about 9 petabytes, as a size); above that, only the leading digits are kept.
func setNumber(v reflect.Value, value float64) error {
	switch whole := value == math.Trunc(value) && math.Abs(value) < 1<<63; {
	case v.CanFloat():
		v.SetFloat(value)
	case !whole:
		return fmt.Errorf("%v is not a whole number", value)
	case v.CanInt() && !v.OverflowInt(int64(value)):
		v.SetInt(int64(value))
	case v.CanUint() && value < 0:
		return fmt.Errorf("must not be negative, is %v", value)
	case v.CanUint() && !v.OverflowUint(uint64(value)):
		v.SetUint(uint64(value))
	default:
		return fmt.Errorf("%v is too large", value)
	}
	return nil
}

// parseNumber parses a decimal number, including 80.0, 1e3 and 0500, and its unit if it has one.
func parseNumber(text, unit string) (float64, error) {
	if unit == "percent" {
		text = strings.TrimSpace(strings.TrimSuffix(text, "%"))
	}
	value, err := strconv.ParseFloat(text, 64)
	switch {
	case err == nil && !math.IsNaN(value) && !math.IsInf(value, 0) && !strings.ContainsAny(text, "xX_"):
		return value, nil
	case unit == "bytes" && !strings.HasPrefix(text, "0x"):
		if bytes, err := humanize.ParseBytes(text); err == nil {
			return float64(bytes), nil
		}
		return 0, fmt.Errorf("%q is neither a number of bytes nor a size such as 8MiB", text)
	}
	return 0, fmt.Errorf("%q is not a valid number", text)
}

// parseBool parses a boolean in any common spelling, such as true, yes, on or 1, in any letter case.
func parseBool(text string) (bool, error) {
	switch strings.ToLower(text) {
	case "1", "t", "true", "y", "yes", "on":
		return true, nil
	case "0", "f", "false", "n", "no", "off":
		return false, nil
	}
	return false, fmt.Errorf("%q is not a valid boolean (true or false)", text)
}

// ParseDuration reads a Go duration (1m30s), days (7d) or a number of seconds (90).
func ParseDuration(text string) (time.Duration, error) {
	seconds, err := strconv.ParseFloat(text, 64)
	if days, ok := strings.CutSuffix(text, "d"); err != nil && ok {
		seconds, err = strconv.ParseFloat(days, 64)
		seconds *= 24 * 60 * 60
	}
	if err == nil {
		if !(seconds >= 0 && seconds <= 1e9) {
			return 0, fmt.Errorf("%q is out of range", text)
		}
		return time.Duration(seconds * float64(time.Second)), nil
	}
	value, err := time.ParseDuration(text)
	if err != nil {
		return 0, fmt.Errorf("%q is not a duration such as 30s, nor a number of seconds", text)
	}
	return value, nil
}

// parseLabels reads zone=a,tier=edge, or a JSON object.
func parseLabels(text string) (map[string]string, error) {
	var labels map[string]string
	if strings.HasPrefix(text, "{") {
		if err := json.Unmarshal([]byte(text), &labels); err != nil {
			return nil, fmt.Errorf("is not a JSON object of strings: %w", err)
		}
		return labels, nil
	}
	for _, pair := range splitList(text) {
		name, label, ok := strings.Cut(pair, "=")
		if !ok || name == "" {
			return nil, fmt.Errorf("%q is not NAME=VALUE", pair)
		}
		if labels == nil {
			labels = map[string]string{}
		}
		labels[name] = label
	}
	return labels, nil
}

// splitList splits at commas and drops empty items.
func splitList(text string) []string {
	var parts []string
	for part := range strings.SplitSeq(text, ",") {
		if part = strings.TrimSpace(part); part != "" {
			parts = append(parts, part)
		}
	}
	return parts
}

var (
	errOpenQuote = errors.New("has a quote at one end only")
	errComment   = errors.New("has a # after a space, which some tools treat as a comment and others don't: remove the comment, or put the value in quotes")
)

// unquote strips what surrounds the value of an environment variable: spaces, line endings, and the
// quotes that `docker run --env-file` and other tools leave in place. To keep any of these, wrap
// the value in another pair of quotes.
func unquote(text string) (string, error) {
	text = strings.TrimFunc(text, isSpaceOrInvisible)
	if text == "" {
		return "", nil
	}
	first, last := text[0], text[len(text)-1]
	switch opens, closes := isQuote(first), isQuote(last); {
	case !opens && !closes && strings.Contains(strings.ReplaceAll(text, "\t", " "), " #"):
		return text, errComment
	case !opens && !closes:
		return text, nil
	case len(text) > 1 && first == last:
		return text[1 : len(text)-1], nil
	case opens || last == '"':
		return text, errOpenQuote
	}
	return text, nil
}

func isQuote(c byte) bool { return c == '"' || c == '\'' }

// isSpaceOrInvisible reports whether r is a Unicode space or an invisible mark.
func isSpaceOrInvisible(r rune) bool {
	return strings.ContainsRune(" \t\r\n\v\f\u0085\u00a0\u200b\ufeff\x00", r)
}
