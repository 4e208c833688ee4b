package crm

import (
	"fmt"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm/crmpb"
	"github.com/oprc/oprc-pm/model"
)

// These are the names of a unit's conditions and phases, as they are spelled in our HTTP API and by HTTP CRMs.
const (
	conditionPending   = "Pending"
	conditionDeploying = "Deploying"
	conditionRunning   = "Running"
	conditionDown      = "Down"
	conditionDeleted   = "Deleted"
	conditionUnknown   = "Unknown"

	phaseProvisioning = "RESOURCE_PROVISIONING"
	phaseRunning      = "RUNNING"
	phaseFailed       = "FAILED"
	phaseUnknown      = "UNKNOWN"
)

// unitState extracts a unit's state from a status response. known is false if the response only
// shows that the CRM has the unit: the platform's CRMs return OK for every unit that they have,
// even one that they have not started.
func unitState(answer *crmpb.GetDeploymentStatusResponse) (condition, phase string, known bool) {
	switch answer.GetStatus() {
	case crmpb.StatusCode_OK:
		return stateFromMessage(answer.GetMessage())
	case crmpb.StatusCode_NOT_FOUND, crmpb.StatusCode_INVALID_REQUEST, crmpb.StatusCode_ERROR, crmpb.StatusCode_INTERNAL_ERROR:
		return conditionDown, phaseFailed, true
	}
	return conditionPending, phaseUnknown, true
}

// runningMessages are the exact messages that prove that a unit is running. A longer message with
// the same prefix may say the opposite.
var runningMessages = map[string]bool{"available": true, "running": true}

// notRunningWords are the first words of messages that mean that a unit is not running although the
// status is OK.
var notRunningWords = map[string]struct{ condition, phase string }{
	"progressing":  {conditionDeploying, phaseProvisioning},
	"deploying":    {conditionDeploying, phaseProvisioning},
	"provisioning": {conditionDeploying, phaseProvisioning},
	"pending":      {conditionPending, phaseProvisioning},
	"degraded":     {conditionDown, phaseFailed},
	"down":         {conditionDown, phaseFailed},
	"failed":       {conditionDown, phaseFailed},
	"deleted":      {conditionDeleted, phaseUnknown},
	"deleting":     {conditionDeleted, phaseUnknown},
	"terminated":   {conditionDeleted, phaseUnknown},
}

func stateFromMessage(message string) (condition, phase string, known bool) {
	word := strings.ToLower(strings.TrimSpace(message))
	if runningMessages[word] {
		return conditionRunning, phaseRunning, true
	}
	if end := strings.IndexFunc(word, func(r rune) bool { return r < 'a' || r > 'z' }); end >= 0 {
		word = word[:end]
	}
	if state, idle := notRunningWords[word]; idle {
		return state.condition, state.phase, true
	}
	return conditionUnknown, phaseUnknown, false
}

// statusFromProto converts a unit's status. known is false if the response does not show whether the unit is running;
// see unitState.
func statusFromProto(answer *crmpb.GetDeploymentStatusResponse, id string, now time.Time) (status model.CRMStatus, known bool) {
	condition, phase, known := unitState(answer)
	return model.CRMStatus{
		ID: id, Status: condition, Phase: phase, Message: printablePointer(answer.Message),
		LastUpdated: now.UTC().Format(time.RFC3339Nano),
	}, known
}

// statusFromRecord completes an inconclusive status from the unit's record, which may be nil.
func statusFromRecord(status model.CRMStatus, record *crmpb.ClassRuntimeSummary) model.CRMStatus {
	state := record.GetStatus()
	if condition := conditionFromProto(state.GetCondition()); condition != conditionUnknown {
		status.Status, status.Phase = condition, phaseFromProto(state.GetPhase())
		if text := recordMessage(state); text != "" {
			status.Message = &text
		}
		return status
	}
	said := "no state"
	if status.Message != nil && *status.Message != "" {
		said = fmt.Sprintf("its only status is %q", *status.Message)
	}
	text := Printable("cannot tell whether it is running: no record, and " + said)
	status.Message = &text
	return status
}

// recordMessage returns the message of a unit's record. If a function is not ready and says why, recordMessage appends
// the key and the explanation of the first such function.
func recordMessage(state *crmpb.ClassRuntimeStatus) string {
	texts := []string{state.GetMessage()}
	for _, function := range state.GetFunctions() {
		if function == nil || function.Ready == nil || function.GetReady() {
			continue
		}
		if function.GetReason() == "" && (function.GetMessage() == "" || function.GetMessage() == state.GetMessage()) {
			continue // it adds no information
		}
		texts = append(texts, function.GetFunctionKey(), function.GetReason(), function.GetMessage())
		break
	}
	var said []string
	for _, text := range texts {
		if text = Printable(text); text != "" && (len(said) == 0 || said[len(said)-1] != text) {
			said = append(said, text)
		}
	}
	return Printable(strings.Join(said, ": "))
}

func conditionFromProto(condition crmpb.DeploymentCondition) string {
	switch condition {
	case crmpb.DeploymentCondition_PENDING:
		return conditionPending
	case crmpb.DeploymentCondition_DEPLOYING:
		return conditionDeploying
	case crmpb.DeploymentCondition_RUNNING:
		return conditionRunning
	case crmpb.DeploymentCondition_DOWN:
		return conditionDown
	case crmpb.DeploymentCondition_DELETED:
		return conditionDeleted
	case crmpb.DeploymentCondition_DEPLOYMENT_CONDITION_UNKNOWN:
	}
	return conditionUnknown
}

func phaseFromProto(phase crmpb.DeploymentPhase) string {
	switch phase {
	case crmpb.DeploymentPhase_RESOURCE_PROVISIONING:
		return phaseProvisioning
	case crmpb.DeploymentPhase_PHASE_RUNNING:
		return phaseRunning
	case crmpb.DeploymentPhase_FAILED:
		return phaseFailed
	case crmpb.DeploymentPhase_DEPLOYMENT_PHASE_UNKNOWN:
	}
	return phaseUnknown
}
