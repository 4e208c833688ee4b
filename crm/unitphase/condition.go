package unitphase

import (
	"strings"

	"github.com/oprc/oprc-pm/model"
)

// FromCondition maps the condition that a CRM reports for a unit to the unit's phase. It returns "" if the condition is
// inconclusive or the unit is gone; see Gone.
func FromCondition(condition string) model.UnitPhase {
	switch strings.ToLower(condition) {
	case "running", "scaling":
		return model.UnitRunning
	case "pending", "provisioning", "deploying":
		return model.UnitDeploying
	case "down", "failed":
		return model.UnitDown
	}
	return ""
}

// Gone reports whether a condition means that the CRM remembers a unit but no longer runs it.
func Gone(condition string) bool {
	return strings.EqualFold(condition, "deleted") || strings.EqualFold(condition, "terminated")
}
