package model

import (
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// checker walks a document and reports every rule it breaks. Each method below checks one member of
// the current value.
type checker struct{ problems }

func isAlphanumeric(c byte) bool {
	return '0' <= c && c <= '9' || 'a' <= c && c <= 'z' || 'A' <= c && c <= 'Z'
}

// name checks a name that must be usable as a URL path segment without escaping, and as part of a
// storage key.
func (c *checker) name(member, value string) {
	if message := nameProblem(value); message != "" {
		c.reportAt(member, "%s", message)
	}
}

// nameProblem describes what is wrong with a name, or returns "".
func nameProblem(value string) string {
	switch {
	case value == "":
		return requiredText
	case len(value) > MaxNameLength:
		return "must be at most " + strconv.Itoa(MaxNameLength) + " characters, got " + strconv.Itoa(len(value))
	case value == "." || value == "..":
		return "must not be " + decode.Quote(value) + ", which cannot be addressed in a URL"
	}
	for i := range len(value) {
		if c := value[i]; !isAlphanumeric(c) && c != '.' && c != '_' && c != '-' {
			return "may only hold letters, digits, '.', '_' and '-', got " + decode.Quote(value)
		}
	}
	return ""
}

// environmentProblem describes what is wrong with an environment name, or returns "". The name
// becomes part of ids and DNS labels.
func environmentProblem(value string) string {
	switch {
	case value == "":
		return "must not be empty"
	case len(value) > MaxEnvironmentLength:
		return "must be at most " + strconv.Itoa(MaxEnvironmentLength) + " characters, got " + strconv.Itoa(len(value))
	}
	for i := range len(value) {
		if c := value[i]; !isAlphanumeric(c) && c != '_' && c != '-' {
			return "may only hold letters, digits, '_' and '-', got " + decode.Quote(value)
		}
	}
	return ""
}

// line checks a single-line text, which may be empty.
func (c *checker) line(member, value string) {
	if message := lineProblem(value, MaxLineLength); message != "" {
		c.reportAt(member, "%s", message)
	}
}

func (c *checker) optionalLine(member string, value *string) {
	if value != nil {
		c.line(member, *value)
	}
}

// lineProblem describes what is wrong with a single-line text, or returns "".
func lineProblem(value string, limit int) string {
	if len(value) > limit {
		return "must be at most " + strconv.Itoa(limit) + " bytes, got " + strconv.Itoa(len(value))
	}
	for i := range len(value) {
		if value[i] < ' ' || value[i] == 0x7f {
			return "must not hold control characters, got " + decode.Quote(value)
		}
	}
	return ""
}

// text checks free text of any number of lines.
func (c *checker) text(member string, value *string) {
	if value == nil {
		return
	}
	if message := textProblem(*value); message != "" {
		c.reportAt(member, "%s", message)
	}
}

// textProblem describes what is wrong with free text, or returns "".
func textProblem(value string) string {
	switch {
	case len(value) > MaxTextLength:
		return "must be at most " + strconv.Itoa(MaxTextLength) + " bytes, got " + strconv.Itoa(len(value))
	case strings.IndexByte(value, 0) >= 0:
		return "must not hold NUL"
	}
	return ""
}

// oneOf checks an enum.
func (c *checker) oneOf(member, value string, allowed []string) {
	switch {
	case value == "":
		c.reportAt(member, requiredText)
	case !slices.Contains(allowed, value):
		c.reportAt(member, "must be one of %s, got %s", strings.Join(allowed, ", "), decode.Quote(value))
	}
}

// fraction checks a number between 0 and 1.
func (c *checker) fraction(member string, value *float64) {
	if value != nil && !(*value >= 0 && *value <= 1) {
		c.reportAt(member, "must be between 0 and 1, got %v", *value)
	}
}

// amount checks a finite number that is not negative.
func (c *checker) amount(member string, value float64) {
	if !(value >= 0 && value <= math.MaxFloat64) {
		c.reportAt(member, "must not be negative or infinite, got %v", value)
	}
}

// atLeastOne checks a count that must not be zero when it is given.
func (c *checker) atLeastOne(member string, value *uint32) {
	if value != nil && *value < 1 {
		c.reportAt(member, "must be at least 1, got %d", *value)
	}
}

// timestamp checks an RFC 3339 time that is kept as text.
func (c *checker) timestamp(member string, value *string) {
	if value == nil {
		return
	}
	if _, err := parseTime(*value); err != nil {
		c.reportAt(member, "must be an RFC 3339 time such as 2006-01-02T15:04:05Z, got %s", decode.Quote(*value))
	}
}

// size checks the length of a list or map and reports whether it may be walked.
func (c *checker) size(member string, length, limit int) bool {
	if length > limit {
		c.reportAt(member, "must not have more than %d items, got %d", limit, length)
		return false
	}
	return true
}

// each checks every element of a list of strings.
func (c *checker) each(member string, values []string, limit int, problem func(string) string) {
	if len(values) == 0 || !c.size(member, len(values), limit) {
		return
	}
	c.enter(member)
	defer c.leave()
	for i, value := range values {
		if message := problem(value); message != "" {
			c.enterIndex(i)
			c.report("%s", message)
			c.leave()
		}
	}
}

// eachOnce is like each, but also rejects duplicates.
func (c *checker) eachOnce(member string, values []string, limit int, problem func(string) string) {
	var met seen
	c.each(member, values, limit, func(value string) string {
		if message := problem(value); message != "" {
			return message
		}
		if !met.add(value) {
			return "names " + decode.Quote(value) + " a second time"
		}
		return ""
	})
}

// textMap checks a map of strings whose keys are non-empty lines.
func (c *checker) textMap(member string, values map[string]string) {
	if !c.size(member, len(values), MaxEntries) || !hasEntryProblem(values) {
		return
	}
	for _, key := range sortedKeys(values) {
		if message := entryProblem(key, values[key]); message != "" {
			c.enter(member)
			c.reportAt(key, "%s", message)
			c.leave()
		}
	}
}

// hasEntryProblem reports whether any entry is invalid. Only then are the entries worth sorting.
func hasEntryProblem(values map[string]string) bool {
	for key, value := range values {
		if entryProblem(key, value) != "" {
			return true
		}
	}
	return false
}

// entryProblem describes what is wrong with an entry of a map of strings, or returns "".
func entryProblem(key, value string) string {
	if key == "" {
		return "the name must not be empty"
	}
	if found := lineProblem(key, MaxNameLength); found != "" {
		return "the name " + found
	}
	return textProblem(value)
}

// seen is a set of strings. It is usually small, so a linear search is faster than creating a map.
type seen struct {
	// unknown means that there were too many values to check, so none counts as missing.
	unknown bool
	count   int
	few     [8]string
	// many holds all values once they no longer fit in few.
	many map[string]struct{}
}

func (s *seen) has(value string) bool {
	if s.many != nil {
		_, have := s.many[value]
		return have
	}
	return slices.Contains(s.few[:s.count], value)
}

// lacks reports whether value is known to be absent.
func (s *seen) lacks(value string) bool { return !s.unknown && !s.has(value) }

// names returns all values, sorted.
func (s *seen) names() []string {
	if s.many != nil {
		return sortedKeys(s.many)
	}
	names := slices.Clone(s.few[:s.count])
	slices.Sort(names)
	return names
}

// add inserts value and reports whether it is new.
func (s *seen) add(value string) bool {
	switch {
	case s.has(value):
		return false
	case s.many != nil:
		s.many[value] = struct{}{}
	case s.count < len(s.few):
		s.few[s.count] = value
		s.count++
	default:
		s.many = make(map[string]struct{}, 2*len(s.few))
		for _, one := range s.few {
			s.many[one] = struct{}{}
		}
		s.many[value] = struct{}{}
	}
	return true
}

func sortedKeys[V any](m map[string]V) []string {
	if len(m) == 0 {
		return nil
	}
	keys := make([]string, 0, len(m))
	for key := range m {
		keys = append(keys, key)
	}
	slices.Sort(keys)
	return keys
}
