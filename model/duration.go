package model

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/model/internal/decode"
)

// Duration is a length of time as text: 90s, 5m, 1h30m, or a bare number of
// seconds.
type Duration string

// Value returns the length of d. It returns 0 if d is nil or invalid.
func (d *Duration) Value() time.Duration {
	if d == nil {
		return 0
	}
	value, err := d.parse()
	if err != nil {
		return 0
	}
	return value
}

// Or returns the length of d, or otherwise when d is nil.
func (d *Duration) Or(otherwise time.Duration) time.Duration {
	if d == nil {
		return otherwise
	}
	return d.Value()
}

func (d Duration) parse() (time.Duration, error) {
	if seconds, err := strconv.ParseUint(string(d), 10, 31); err == nil {
		return time.Duration(seconds) * time.Second, nil
	}
	value, err := time.ParseDuration(string(d))
	if err != nil || value < 0 {
		return 0, fmt.Errorf("must be a duration such as 30s or 5m, got %s", decode.Quote(string(d)))
	}
	return value, nil
}

// Share is a part of a number of things: a count such as 2, or a percentage
// such as 25%.
type Share string

// Of returns the share of total, rounded up and clamped between low and total. If s is nil, it
// returns otherwise.
func (s *Share) Of(total, low, otherwise int) int {
	count := otherwise
	if s != nil {
		count = s.count(total, 99)
	}
	return max(low, min(count, total))
}

// AtMost returns the share of total, rounded down, for limits that must not be exceeded. If s is nil,
// it returns 0.
func (s *Share) AtMost(total int) int {
	if s == nil {
		return 0
	}
	return s.count(total, 0)
}

// count adds roundUp hundredths to a percentage of total before it rounds down.
func (s Share) count(total, roundUp int) int {
	if percent, isPercent := strings.CutSuffix(string(s), "%"); isPercent {
		value, _ := strconv.ParseUint(percent, 10, 31)
		return (total*int(min(value, 100)) + roundUp) / 100
	}
	value, _ := strconv.ParseUint(string(s), 10, 31)
	return int(value)
}
