package dispatch

import (
	"errors"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/unitphase"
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
	// seen is the result of a look.
	seen *sighting
	// Verdict comes from a status call. A refused change has its Phase, and a failed deploy call its
	// NoVolume. retell means that its message may replace the recorded one.
	unitphase.Verdict
	retell bool
	// lingers means that the cluster confirmed the unit's deletion, but we cannot see the unit
	// stop.
	lingers bool
	// siteReplaced is that of the unitCall.
	siteReplaced int64
	// content is what a unit was changed to.
	content string
	// doubt explains why it is unknown whether the successors have the objects of a leaving unit.
	doubt string
	// carried means that the successors have the objects of a leaving unit. copied is when they were
	// seen to receive some.
	carried bool
	copied  time.Time
	// attempt and retryAt are set for a failed call: the number of consecutive failures including
	// this one, and the time of the retry.
	attempt uint32
	retryAt time.Time
	// revoked means that no call was made, because the window of the change has closed. mayHaveArrived means that we
	// can't see whether an earlier call for it has.
	revoked, mayHaveArrived bool
	// repeated means that the call failed like the previous one, so its error is already recorded.
	repeated bool
	// uncertain means that an earlier deploy call may still arrive, so a deletion is not final yet.
	uncertain bool
}

// applyResult updates a record with the result of a call. It is pure. gone reports that the unit
// no longer exists and the record can be removed. If the desired state changed meanwhile and the
// result no longer matches the record's phase, only the facts learned from the call are kept.
func applyResult(record model.UnitStatus, o callResult, now time.Time) (next model.UnitStatus, gone bool) {
	if o.revoked {
		return revoke(record, o, now), false
	}
	next = record
	if o.err == nil && o.call == callDeploy && o.found == nil && o.seen == nil {
		next.CRMID = o.crmID
	}
	if o.err == nil && o.call == callDelete {
		next.OldRevision = 0 // its data grid is stopping
	}
	switch {
	case o.call != nextCall(record, true, true), o.call == callChange && o.content != record.Content():
		return next, false // the desired content has changed meanwhile
	case o.err != nil:
		return applyFailure(next, o, now), false
	case o.seen != nil:
		return applySighting(next, o.seen, now)
	case o.call == callDelete && o.uncertain && o.lingers:
		return say(next, "", lingersText), false
	case o.call == callDelete:
		return next, !o.uncertain
	case o.found != nil:
		return next, true // the unit that was found replaces this one
	case o.call == callDeploy:
		next = enter(next, model.UnitDeploying, "", now)
	case o.call == callChange:
		next = enter(say(next, "", ""), model.UnitDeploying, "", now)
		next.Runs, next.OldRevision = "", 0
	case o.call == callStatus:
		next = applyCondition(next, o, now)
		if o.Differs && next.Runs == "" {
			next.Runs = unknownContent
			next.Phase = model.UnitRunning
			next = enter(next, model.UnitDeploying, "it runs something else than is wanted", now)
		}
		if o.carried {
			next = sayFrozen(enter(next, model.UnitDeleting, "", now), model.ReasonObjectsCarried)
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
	case class == crm.ClassPending && errors.Is(o.err, kube.ErrMachineLost):
		return say(record, model.ReasonMachineLost, failureText(o))
	case class == crm.ClassPending && errors.Is(o.err, kube.ErrOtherLayout):
		return say(record, model.ReasonObjectsAtStake, failureText(o))
	case class == crm.ClassPending:
		return say(record, "", failureText(o))
	case (o.call == callStatus || o.call == callChange) && class == crm.ClassNotFound:
		return lose(record, now)
	case o.call == callChange && crm.Refused(o.err) && o.Phase != model.UnitDown:
		record = sayFrozen(enter(record, model.UnitDeploying, "", now), model.ReasonRefused) // the unit goes on serving
	case (o.call == callDeploy || o.call == callChange) && crm.Refused(o.err):
		record = sayFrozen(enter(record, model.UnitDown, "", now), model.ReasonRefused)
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

// lose updates the record of a unit that its cluster no longer has.
func lose(record model.UnitStatus, now time.Time) model.UnitStatus {
	record = enter(record, model.UnitPending, lostText, now)
	record.CRMID, record.Runs = "", ""
	return record
}

// fencedText explains why a cluster refuses a leader that is still in office. If the leader had
// been deposed, the run would have ended.
const fencedText = "the cluster has seen a newer term than that of this leader, of another control plane or of this one before it was rebuilt"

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

// applyCondition copies the verdict of a status call into the record. For a unit that is not
// running, it keeps the first message and replaces it only when retell allows: a constantly
// changing message must not cause a write each time.
func applyCondition(record model.UnitStatus, o callResult, now time.Time) model.UnitStatus {
	before := record
	if o.Modules != (model.UnitModules{}) {
		record.Modules = o.Modules
	}
	if o.Disk != nil {
		record.Disk = *o.Disk
	}
	// A new verdict replaces the message at once, but a running unit keeps one that has another source.
	news := record.Modules != before.Modules && (o.Phase != model.UnitRunning || before.Message == "" || before.Message == before.Modules.Message)
	record.Modules.NeverRan = record.Modules.NeverRan && o.Phase != model.UnitRunning
	record.Untried = record.Untried && o.Phase != model.UnitRunning
	// Modules can keep a unit from running that has served for long, such as an adopted one.
	mayHaveRun := record.Modules.GridPod != "" && !record.Modules.NeverRan
	record.Served = record.Served || record.Stateful && (record.Phase == model.UnitRunning || o.Phase == model.UnitRunning || mayHaveRun)
	if record.Volume != nil && o.Process != "" {
		news = news || o.Process != record.GridPod      // the message says whether the new process is verified
		record.Served, record.GridPod = true, o.Process // the data grid accepts writes, even if the functions are not running
		if record.SiteReplaced, record.Claim = o.siteReplaced, ""; o.Claim == model.OtherClaim(record.Volume.Claim) {
			record.Claim = o.Claim
		}
	}
	// A restart is reported at once, although the modules may take minutes to load, or never do.
	if o.Process != "" && (o.Phase == model.UnitRunning || record.GridPod != "" && o.Modules.GridPod == o.Process) {
		record.GridPod = o.Process
	}
	if o.Phase == "" {
		return record // unknown to the CRM or to us: keep the last known state
	}
	// An earlier release may have recorded the same message without its reason.
	news = news || o.Phase != before.Phase || o.Message == before.Message ||
		o.Phase != model.UnitRunning && says(o) && (before.Message == "" || o.retell || o.Stuck && !before.Stuck)
	if record = enter(record, o.Phase, "", now); news {
		record.Reason, record.Message, record.Part, record.Function = o.Reason, o.Message, o.Part, o.Function
	}
	// A pod that stops later is part of no change.
	record.Stuck, record.OldPods = o.Stuck, o.OldPods && o.Phase == model.UnitRunning && (before.OldPods || before.Phase != o.Phase)
	return record.WithReason() // as it will be read
}

// says reports whether a message adds anything to its phase.
func says(o callResult) bool { return o.Message != "" && !o.Echo }

// statusResult returns the result of a status call, with a message that is safe to store.
func statusResult(v unitphase.Verdict, err error) callResult {
	if err != nil {
		return callResult{call: callStatus, err: err}
	}
	if v.NoVolume = crm.Printable(v.NoVolume); !v.Whole {
		v.Message = crm.Printable(v.Message)
	}
	return callResult{call: callStatus, Verdict: v}
}

// reported is statusResult for a CRM's word. If the CRM only remembers that it once had the unit, the unit
// counts as lost.
func reported(cluster string, f unitphase.Facts) callResult {
	if unitphase.Gone(f.Report.Condition) {
		return statusResult(unitphase.Verdict{}, missing(cluster, "says that the unit is "+strings.ToLower(f.Report.Condition)))
	}
	return statusResult(unitphase.Decide(f), nil)
}

// missing returns the error for a unit that the cluster no longer has.
func missing(cluster, reason string) error {
	return &crm.CallError{Cluster: cluster, Call: callStatus, Class: crm.ClassNotFound, Message: reason}
}
