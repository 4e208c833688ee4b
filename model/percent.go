package model

import "strconv"

// Requirements are given as fractions or in percent: 0.999 and 99.9 mean the same, and 1 means
// 100%. They are stored as written.

// Fractions returns the requirements with all percentages converted to fractions.
func (r NFRRequirements) Fractions() NFRRequirements {
	r.Availability, r.CPUUtilizationTarget = fractionOf(r.Availability), fractionOf(r.CPUUtilizationTarget)
	return r
}

func fractionOf(written *float64) *float64 {
	if written == nil || !(*written > 1) {
		return written
	}
	// Convert through text: 99.9/100 is not exactly 0.999, and unit ids are derived from their
	// content.
	fraction, err := strconv.ParseFloat(strconv.FormatFloat(*written, 'f', -1, 64)+"e-2", 64)
	if err != nil {
		return written // infinite, which no valid document holds
	}
	return &fraction
}

// percentage checks a fraction that may be written in percent.
func (c *checker) percentage(member string, value *float64) {
	if value != nil && !(*value >= 0 && *value <= 100) {
		c.reportAt(member, "must be between 0 and 1, or up to 100 in percent, got %v", *value)
	}
}
