package bench

import (
	"math"
	"strconv"
	"strings"
)

// axis maps values to positions on a plot.
type axis struct {
	label string
	// lo and hi are the ends of the axis. log selects a logarithmic scale.
	lo, hi float64
	log    bool
	ticks  []tick
}

// tick is a line of the grid; a minor one may have no text.
type tick struct {
	value float64
	text  string
}

// at returns the position of v, from 0 at the low end to 1 at the high end. Values out of range are
// clamped.
func (a axis) at(v float64) float64 {
	lo, hi := a.lo, a.hi
	if a.log {
		lo, hi, v = math.Log(lo), math.Log(hi), math.Log(max(v, a.lo))
	}
	if hi <= lo {
		return 0
	}
	return min(max((v-lo)/(hi-lo), 0), 1)
}

// linearAxis returns an axis from lo to at least hi, with about the given number of ticks at round
// values.
func linearAxis(label string, lo, hi float64, ticks int, text func(float64) string) axis {
	if hi <= lo {
		hi = lo + 1
	}
	step := roundStep((hi - lo) / float64(max(ticks, 1)))
	a := axis{label: label, lo: math.Floor(lo/step) * step}
	a.hi = a.lo
	for i := 0; ; i++ {
		v := a.lo + float64(i)*step
		a.ticks = append(a.ticks, tick{v, text(v)})
		if a.hi = v; v >= hi-step*1e-9 {
			return a
		}
	}
}

// roundStep returns the smallest of 1, 2, 5, 10, 20, … that is not below v.
func roundStep(v float64) float64 {
	power := math.Pow(10, math.Floor(math.Log10(v)))
	for _, factor := range []float64{1, 2, 5} {
		if v <= factor*power*(1+1e-9) {
			return factor * power
		}
	}
	return 10 * power
}

// logAxis returns an axis with ticks at 1, 2 and 5 times each power of ten, from just below lo to
// just above hi. If it spans many powers, only the powers of ten are labeled.
func logAxis(label string, lo, hi float64, text func(float64) string) axis {
	if lo <= 0 {
		lo = hi / 10
	}
	if hi <= 0 {
		lo, hi = 1, 10
	}
	a := axis{label: label, log: true, lo: roundStep(lo), hi: roundStep(hi)}
	if a.lo > lo*(1+1e-9) {
		a.lo = stepBelow(a.lo)
	}
	if a.hi <= a.lo {
		a.hi = roundStep(a.lo * 1.5)
	}
	sparse := a.hi/a.lo > 2e3
	for v := a.lo; v <= a.hi*(1+1e-9); v = roundStep(v * 1.5) {
		t := tick{value: v}
		if !sparse || isPowerOfTen(v) {
			t.text = text(v)
		}
		a.ticks = append(a.ticks, t)
	}
	return a
}

// stepBelow returns the predecessor of v in the series 1, 2, 5, 10, …; v must be in the series.
func stepBelow(v float64) float64 { return roundStep(v / 2.6) }

func isPowerOfTen(v float64) bool {
	l := math.Log10(v)
	return math.Abs(l-math.Round(l)) < 1e-9
}

// percentileAxis returns an axis for -log10(1-q), on which each additional nine has the same
// length. most is the largest such value.
func percentileAxis(most float64) axis {
	a := axis{label: "percentile", hi: max(most, 2)}
	for _, t := range []tick{{0, "0"}, {0.5, "50 %"}, {0.9, "90 %"}, {0.99, "99 %"}, {0.999, "99.9 %"}, {0.9999, "99.99 %"}, {0.99999, "99.999 %"}, {0.999999, "99.9999 %"}} {
		if at := nines(t.value); at <= a.hi+1e-9 {
			a.ticks = append(a.ticks, tick{at, t.text})
		}
	}
	return a
}

// nines returns the position of a quantile on a percentileAxis.
func nines(q float64) float64 { return -math.Log10(1 - q) }

// NumberText formats v with at least three digits and with thousands separators.
func NumberText(v float64) string {
	size := math.Abs(v)
	switch {
	case size >= 999.5:
		return thousands(strconv.FormatFloat(v, 'f', 0, 64))
	case size >= 99.95:
		return strconv.FormatFloat(v, 'f', 0, 64)
	case size >= 9.995:
		return strconv.FormatFloat(v, 'f', 1, 64)
	case size >= 0.9995:
		return strconv.FormatFloat(v, 'f', 2, 64)
	}
	return strconv.FormatFloat(v, 'g', 3, 64)
}

// ratioText formats v with two decimals, or more if it would otherwise look like zero.
func ratioText(v float64) string {
	if math.Abs(v) < 0.095 {
		return strconv.FormatFloat(v, 'g', 2, 64)
	}
	return strconv.FormatFloat(v, 'f', 2, 64)
}

// thousands puts commas into the text of an integer.
func thousands(digits string) string {
	sign := ""
	if strings.HasPrefix(digits, "-") {
		sign, digits = "-", digits[1:]
	}
	for i := len(digits) - 3; i > 0; i -= 3 {
		digits = digits[:i] + "," + digits[i:]
	}
	return sign + digits
}

// roundText is numberText without trailing zeros after the point.
func roundText(v float64) string {
	if math.Abs(v) >= 1000 {
		return NumberText(v)
	}
	return strconv.FormatFloat(v, 'g', 4, 64)
}

// ValueText formats a value with its unit.
func ValueText(v float64, unit string) string {
	switch unit {
	case "s":
		return timeText(v * 1e6)
	case "ms":
		return timeText(v * 1e3)
	case "us", "µs":
		return timeText(v)
	case "bytes":
		return NumberText(v/(1<<20)) + " MiB"
	case "", "count":
		return roundText(v)
	case "/s":
		return NumberText(v) + "/s"
	case UnitYesNo:
		return yesNo(v)
	}
	if strings.HasPrefix(unit, "×") {
		return ratioText(v) + " " + unit
	}
	if v == math.Trunc(v) {
		return roundText(v) + " " + unit
	}
	return NumberText(v) + " " + unit
}

func yesNo(v float64) string {
	if v == 0 {
		return "no"
	}
	return "yes"
}

// timeText is like microText, but treats 0 as a real time.
func timeText(us float64) string {
	if us == 0 {
		return "0"
	}
	return MicroText(us)
}

// spreadText is "(low–high)", or nothing.
func spreadText(s *Spread, unit string) string {
	if s == nil || s.Min == s.Max {
		return ""
	}
	low, high := ValueText(s.Min, unit), ValueText(s.Max, unit)
	for _, suffix := range []string{" " + unit, "/s"} {
		// If both have the same unit, write it only once.
		if strings.HasSuffix(low, suffix) && strings.HasSuffix(high, suffix) {
			low, high = strings.TrimSuffix(low, suffix), strings.TrimSuffix(high, suffix)
		}
	}
	return "(" + low + "–" + high + ")"
}
