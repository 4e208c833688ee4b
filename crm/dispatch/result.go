package dispatch

import (
	"errors"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/model"
)

// The calls of the dispatcher.
const (
	callDeploy = crm.CallDeploy
	callChange = crm.CallChange
	callStatus = crm.CallStatus
	callDelete = crm.CallDelete
)

// callResult is the result of a call to a CRM.
type callResult struct {
	call string
	err  error
	// crmID is the CRM's id of a deployed unit.
	crmID string
	// found is a unit of the deployment that runs in the cluster but has no record.
	found *crm.Note
	// condition and message come from a status call, and condition also from a refused change;
	// retell means that the message may replace the recorded one.
	condition string
	message   string
	retell    bool
	// oldPods and stuck are those of crm.UnitState.
	oldPods, stuck bool
	// remedy means that the message tells the user what to do.
	remedy bool
	// lingers means that the cluster confirmed the unit's deletion, but we cannot see the unit
	// stop.
	lingers bool
	// content is what a unit was changed to.
	content string
	// differs means that the unit was seen running something other than the desired content.
	differs bool
	// doubt explains why it is unknown whether the successors have the objects of a leaving unit.
	doubt string
	// carried means that the successors have the objects of a leaving unit. copied is when they were
	// seen to receive some.
	carried bool
	copied  time.Time
	// grid identifies the process of the unit's data grid, if it is visible.
	grid string
	// modules is the verdict on the unit's modules. replaced means that the call deleted the pod of
	// a data grid that failed to load them.
	modules  model.UnitModules
	replaced bool
	// noVolume explains why the cluster cannot provide a volume for the unit.
	noVolume string
	// shardType is the unit's shard type, set when it is first seen running in Kubernetes.
	shardType string
	// attempt and retryAt are set for a failed call: the number of consecutive failures including
	// this one, and the time of the retry.
	attempt uint32
	retryAt time.Time
	// repeated means that the call failed like the previous one, so its error is already recorded.
	repeated bool
	// uncertain means that an earlier deploy call may still arrive, so a deletion is not final yet.
	uncertain bool
}

// applyResult updates a record with the result of a call. It is pure. gone reports that the unit
// no longer exists and the record can be removed. If the desired state changed meanwhile and the
// result no longer matches the record's phase, only the facts learned from the call are kept.
func applyResult(record model.UnitStatus, o callResult, now time.Time) (next model.UnitStatus, gone bool) {
	next = record
	if o.err == nil && o.call == callDeploy && o.found == nil {
		next.CRMID = o.crmID
	}
	switch {
	case o.call != nextCall(record, true, true), o.call == callChange && o.content != record.Content():
		return next, false // the desired content has changed meanwhile
	case o.err != nil:
		return applyFailure(next, o, now), false
	case o.call == callDelete && o.uncertain && o.lingers:
		next.Message = lingersText
		return next, false
	case o.call == callDelete:
		return next, !o.uncertain
	case o.found != nil:
		return next, true // the unit that was found replaces this one
	case o.call == callDeploy:
		next = enter(next, model.UnitDeploying, "", now)
	case o.call == callChange:
		next.Runs, next.Message = "", ""
		next = enter(next, model.UnitDeploying, "", now)
	case o.call == callStatus:
		next = applyCondition(next, o, now)
		if o.differs && next.Runs == "" {
			next.Runs = unknownContent
			next.Phase = model.UnitRunning
			next = enter(next, model.UnitDeploying, "it runs something else than is wanted", now)
		}
		if o.carried {
			next = enter(next, model.UnitDeleting, carriedText, now)
		}
	}
	next.LastError, next.Attempts, next.NextRetryAt = o.doubt, 0, nil
	return next, false
}

const lingersText = "deleted; its data grid may go on for half a minute, which nobody can see without access to Kubernetes"

// unknownContent is recorded when we do not know what a unit runs.
const unknownContent = plan.UnknownContent

func applyFailure(record model.UnitStatus, o callResult, now time.Time) model.UnitStatus {
	class := crm.ClassOf(o.err)
	switch {
	case class == crm.ClassCanceled:
		return record
	case class == crm.ClassPending:
		record.Message, record.MachineLost = failureText(o), errors.Is(o.err, kube.ErrMachineLost)
		return record
	case (o.call == callStatus || o.call == callChange) && class == crm.ClassNotFound:
		record = enter(record, model.UnitPending, lostText, now)
		record.CRMID, record.Runs = "", ""
		return record
	case o.call == callChange && crm.Refused(o.err) && crm.PhaseOf(o.condition) != model.UnitDown:
		record = enter(record, model.UnitDeploying, refusedText, now) // the unit goes on serving
		record.Message = refusedText
	case (o.call == callDeploy || o.call == callChange) && crm.Refused(o.err):
		record = enter(record, model.UnitDown, refusedText, now)
	}
	if settled(record) {
		// This call only reads, so a repeated failure is not recorded each time.
		if !o.repeated || record.LastError == "" {
			record.LastError = failureText(o)
		}
		return record
	}
	record.LastError, record.Attempts = failureText(o), o.attempt
	if !o.retryAt.IsZero() {
		record.NextRetryAt = &o.retryAt
	}
	return record
}

// fencedText explains why a cluster refuses a leader that is still in office. If the leader had
// been deposed, the run would have ended.
const fencedText = "the cluster has seen a newer term than that of this leader, of another control plane or of this one before it was rebuilt"

// refusedText marks a refused change in the record of a unit that is not down, see isRefused.
const refusedText = "refused"

const lostText = "cluster no longer knew the unit"

// settled reports whether a unit is not in transition.
func settled(record model.UnitStatus) bool {
	return record.Runs == "" && (record.Phase == model.UnitRunning || record.Phase == model.UnitDown && record.CRMID != "")
}

// failureText describes a failure for a record. The same failure always gives the same text.
func failureText(o callResult) string {
	var call *crm.CallError
	switch {
	case crm.ClassOf(o.err) == crm.ClassFenced && errors.As(o.err, &call):
		return o.call + ": " + call.Message + ": " + fencedText
	case errors.As(o.err, &call):
		return o.call + ": " + call.Message
	}
	return o.call + ": " + crm.Printable(o.err.Error())
}

// applyCondition copies the state that a CRM reports into the record. For a unit that is not
// running, it keeps the first message and replaces it only when retell allows: a constantly
// changing message must not cause a write each time.
func applyCondition(record model.UnitStatus, o callResult, now time.Time) model.UnitStatus {
	phase := crm.PhaseOf(o.condition)
	record = applyModules(record, o)
	// Modules can keep a unit from running that has served for long, such as an adopted one.
	mayHaveRun := record.Modules.GridPod != "" && !record.Modules.NeverRan
	record.Served = record.Served || record.Stateful && (record.Phase == model.UnitRunning || phase == model.UnitRunning || mayHaveRun)
	if record.Volume != nil && o.grid != "" {
		if o.grid != record.GridPod && phase == record.Phase {
			record.Message = o.message // it says whether the new process is verified
		}
		record.Served, record.GridPod = true, o.grid // the data grid accepts writes, even if the functions are not running
	}
	// A restart is reported at once, although the modules may take minutes to load, or never do.
	if o.grid != "" && (phase == model.UnitRunning || record.GridPod != "" && o.modules.GridPod == o.grid) {
		record.GridPod = o.grid
	}
	stuck := o.stuck && phase == model.UnitDeploying
	// A pod that stops later is part of no change.
	oldPods := o.oldPods && phase == model.UnitRunning && (record.OldPods || record.Phase != phase)
	switch {
	case phase == "": // unknown to the CRM or to us: keep the last known state
		return record
	case phase != record.Phase:
		record = enter(record, phase, o.message, now)
	case phase != model.UnitRunning && says(o) && (record.Message == "" || o.retell || stuck && !record.Stuck):
		record.Message = o.message
	}
	record.Stuck, record.OldPods = stuck, oldPods
	return record
}

// says reports whether a CRM's message adds anything to its condition.
func says(o callResult) bool { return o.message != "" && !strings.EqualFold(o.message, o.condition) }

// answered returns the result of a status check. If the CRM only remembers that it once had the
// unit, the unit counts as lost.
func answered(cluster, condition, message string) callResult {
	o := callResult{call: callStatus, condition: condition, message: crm.Printable(message)}
	if crm.Gone(condition) {
		o.err = missing(cluster, "says that the unit is "+strings.ToLower(condition))
	}
	return o
}

// missing returns the error for a unit that the cluster no longer has.
func missing(cluster, reason string) error {
	return &crm.CallError{Cluster: cluster, Call: callStatus, Class: crm.ClassNotFound, Message: reason}
}
