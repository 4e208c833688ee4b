package decision

import (
	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/model"
)

// These are the names of the calls that the dispatcher makes for a unit.
const (
	CallDeploy = crm.CallDeploy
	CallChange = crm.CallChange
	CallStatus = crm.CallStatus
	CallDelete = crm.CallDelete
)

// CallVerify reads what a cluster really runs. It verifies a unit record that was restored from a backup, or created
// for a unit that was found running. It is the only call that an unverified record gets, and it changes nothing in the
// cluster.
const CallVerify = "look"

// OnlyReads reports whether a call asks the CRM for no change.
func OnlyReads(call string) bool { return call == CallStatus || call == CallVerify }

// NextCall returns the call that a record needs, or "" for none. wanted means that we know what the unit should run;
// otherwise the unit cannot be deployed or changed. polled means that running units must be polled.
func NextCall(record model.UnitStatus, wanted, polled bool) string {
	if record.Verification.State == model.Unverified {
		return CallVerify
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
