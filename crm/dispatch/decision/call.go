package decision

import (
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// The calls of the dispatcher.
const (
	CallDeploy = crm.CallDeploy
	CallChange = crm.CallChange
	CallStatus = crm.CallStatus
	CallDelete = crm.CallDelete
)

// CallLook is the only call that an unverified record gets. It changes nothing in the cluster.
const CallLook = "look"

// OnlyReads reports whether a call asks the CRM for no change.
func OnlyReads(call string) bool { return call == CallStatus || call == CallLook }

// NextCall returns the call that a record needs, or "" for none. wanted means that the unit's
// content is known; without it the unit cannot be deployed or changed. polled means that running
// units must be polled.
func NextCall(record model.UnitStatus, wanted, polled bool) string {
	if record.Verification.State == model.Unverified {
		return CallLook
	}
	if record.Runs != "" && record.CRMID != "" && record.Phase != model.UnitPending && record.Phase != model.UnitDeleting {
		if wanted {
			return CallChange
		}
		return ""
	}
	switch record.Phase {
	case model.UnitDeleting:
		return CallDelete
	case model.UnitDeploying:
		return CallStatus
	case model.UnitRunning:
		if polled {
			return CallStatus
		}
		return ""
	case model.UnitDown:
		if record.CRMID != "" {
			return CallStatus
		}
	}
	if wanted {
		return CallDeploy
	}
	return ""
}

// IsSettled reports whether a unit is not in transition.
func IsSettled(record model.UnitStatus) bool {
	return record.Runs == "" && (record.Phase == model.UnitRunning || record.Phase == model.UnitDown && record.CRMID != "")
}
