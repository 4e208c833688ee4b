package decision

import (
	"cmp"
	"errors"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/crm/plan"
	"github.com/oprc/oprc-pm/crm/unitphase"
	"github.com/oprc/oprc-pm/model"
)

// Result is the result of a call to a CRM.
type Result struct {
	Call string
	Err  error
	// CRMID is the CRM's id of a deployed unit.
	CRMID string
	// FoundUnit is set if the cluster runs a unit of the deployment that has no record. It is that unit's note, the
	// metadata in Kubernetes that names its deployment.
	FoundUnit *crm.Note
	// Observation is the result of a CallVerify.
	Observation *UnitObservation
	// Verdict is the unit's phase and message, as a status call found them. A refused change call sets only
	// Verdict.Phase, and a failed deploy call only Verdict.NoVolume. ReplacesMessage means that the verdict's message
	// may replace the recorded message.
	unitphase.Verdict
	ReplacesMessage bool
	// GridMayStillRun means that the cluster confirmed the unit's deletion, but we cannot see whether its data grid has
	// stopped.
	GridMayStillRun bool
	// SiteReplaced is when the site was last joined with --replace, by which a user confirms that its old volumes are
	// gone. It is stored in model.UnitStatus.SiteReplaced.
	SiteReplaced int64
	// Content identifies the version of the unit that the call was made for.
	Content string
	// ComparisonError applies to a unit whose objects move to other clusters. It says why we could not find out whether
	// the units there, its successors, have all the objects.
	ComparisonError string
	// ObjectsCopied means that the unit's successors in other clusters have all its objects. CopiedAt is when the
	// successors were seen to receive new objects.
	ObjectsCopied bool
	CopiedAt      time.Time
	// Attempt and RetryAt are set for a failed call: the number of consecutive failures including
	// this one, and the time of the retry.
	Attempt uint32
	RetryAt time.Time
	// Revoked means that no call was made, because the cluster's maintenance window closed before the change began.
	// MayHaveArrived means that we cannot see whether an earlier call for this change has reached the cluster.
	Revoked, MayHaveArrived bool
	// IsRepeatedFailure means that the call failed like the previous one, so its error is already recorded.
	IsRepeatedFailure bool
	// DeletionUncertain means that an earlier deploy call may still arrive, so a deletion is not final yet.
	DeletionUncertain bool
}

// ApplyResult updates a record with the result of a call. It is pure. gone reports that the unit
// no longer exists and the record can be removed. If the desired state changed meanwhile and the
// result no longer matches the record's phase, only the facts learned from the call are kept.
func ApplyResult(record model.UnitStatus, o Result, now time.Time) (next model.UnitStatus, gone bool) {
	if o.Revoked {
		return revoke(record, o, now), false
	}
	next = record
	if o.Err == nil && o.Call == CallDeploy && o.FoundUnit == nil && o.Observation == nil {
		next.CRMID, next.RuntimeGeneration = o.CRMID, 0
	}
	if o.Err == nil && o.Call == CallDelete {
		next.OldRevision = 0 // its data grid is stopping
	}
	switch {
	case o.Call != NextCall(record, true, true), o.Call == CallChange && o.Content != record.Content():
		return next, false // the desired content has changed meanwhile
	case o.Err != nil:
		return applyFailure(next, o, now), false
	case o.Observation != nil:
		return applyObservation(next, o.Observation, now)
	case o.Call == CallDelete && o.DeletionUncertain && o.GridMayStillRun:
		return withMessage(next, "", lingersText), false
	case o.Call == CallDelete:
		return next, !o.DeletionUncertain
	case o.FoundUnit != nil:
		return next, true // the unit that was found replaces this one
	case o.Call == CallDeploy:
		next = enter(next, model.UnitDeploying, "", now)
	case o.Call == CallChange:
		next = enter(withMessage(next, "", ""), model.UnitDeploying, "", now)
		next.Runs, next.OldRevision = "", 0
	case o.Call == CallStatus:
		next = applyCondition(next, o, now)
		if o.Differs && next.Runs == "" {
			next.Runs = unknownContent
			next.Phase = model.UnitRunning
			next = enter(next, model.UnitDeploying, "it runs something else than is wanted", now)
		}
		if o.ObjectsCopied {
			next = sayReason(enter(next, model.UnitDeleting, "", now), model.ReasonObjectsCarried)
		}
	}
	next.LastError, next.Attempts, next.NextRetryAt = o.ComparisonError, 0, nil
	return next, false
}

const lingersText = "deleted; its data grid may go on for half a minute, which nobody can see without access to Kubernetes"

// unknownContent is recorded when we do not know what a unit runs.
const unknownContent = plan.UnknownContent

func applyFailure(record model.UnitStatus, o Result, now time.Time) model.UnitStatus {
	class := crm.ClassOf(o.Err)
	switch {
	case class == crm.ClassCanceled:
		return record
	case class == crm.ClassPending && errors.Is(o.Err, kube.ErrMachineLost):
		return withMessage(record, model.ReasonMachineLost, failureText(o))
	case class == crm.ClassPending && (errors.Is(o.Err, kube.ErrLayoutMismatch) || errors.Is(o.Err, kube.ErrOtherProject)):
		return withMessage(record, model.ReasonObjectsAtStake, failureText(o))
	case class == crm.ClassPending:
		return withMessage(record, "", failureText(o))
	case (o.Call == CallStatus || o.Call == CallChange) && class == crm.ClassNotFound:
		return lose(record, now)
	case o.Call == CallChange && crm.IsRejection(o.Err) && o.Phase != model.UnitDown:
		record = sayReason(enter(record, model.UnitDeploying, "", now), model.ReasonRefused) // the unit goes on serving
	case (o.Call == CallDeploy || o.Call == CallChange) && crm.IsRejection(o.Err):
		record = sayReason(enter(record, model.UnitDown, "", now), model.ReasonRefused)
	}
	if IsSettled(record) {
		// A unit that is not in transition gets only status calls, so a repeated failure is not recorded each time.
		if !o.IsRepeatedFailure || record.LastError == "" {
			record.LastError = failureText(o)
		}
		return record
	}
	record.LastError, record.Attempts = failureText(o), o.Attempt
	if !o.RetryAt.IsZero() {
		record.NextRetryAt = &o.RetryAt
	}
	return record
}

// lose updates the record of a unit that its cluster no longer has.
func lose(record model.UnitStatus, now time.Time) model.UnitStatus {
	record = enter(record, model.UnitPending, lostText, now)
	record.CRMID, record.Runs = "", ""
	return record
}

// fencedText explains why a cluster refuses the term of a node that is still the leader. If the node had been deposed,
// its dispatcher would have stopped.
const fencedText = "the cluster has seen a newer term than that of this leader, of another control plane or of this one before it was rebuilt"

const lostText = "cluster no longer knew the unit"

// failureText describes a failure for a record. The same failure always gives the same text.
func failureText(o Result) string {
	var call *crm.CallError
	switch {
	case crm.ClassOf(o.Err) == crm.ClassFenced && errors.As(o.Err, &call):
		return o.Call + ": " + call.Message + ": " + fencedText
	case errors.As(o.Err, &call):
		return o.Call + ": " + call.Message
	}
	return o.Call + ": " + crm.Printable(o.Err.Error())
}

// HasMessage reports whether a result has a message that says more than the unit's phase does.
func HasMessage(o Result) bool { return o.Message != "" && !o.MessageRepeatsCondition }

// StatusResult returns the result of a status call, with a message that is safe to store.
func StatusResult(v unitphase.Verdict, err error) Result {
	if err != nil {
		return Result{Call: CallStatus, Err: err}
	}
	v.NoVolume = crm.Printable(v.NoVolume)
	if !v.NoTruncate {
		v.Message = crm.Printable(v.Message)
	}
	return Result{Call: CallStatus, Verdict: v}
}

// ReportedResult returns the result of a status call from the state that the CRM reports for a unit. If the CRM reports
// the unit as deleted or terminated, the unit counts as lost.
func ReportedResult(cluster string, f unitphase.Facts) Result {
	if unitphase.Gone(f.Report.Condition) {
		return StatusResult(unitphase.Verdict{}, LostError(cluster, "says that the unit is "+strings.ToLower(f.Report.Condition)))
	}
	return StatusResult(unitphase.Decide(f), nil)
}

// LostError returns the error for a unit that the cluster no longer has.
func LostError(cluster, reason string) error {
	return &crm.CallError{Cluster: cluster, Call: CallStatus, Class: crm.ClassNotFound, Message: reason}
}

// UnitObservation is what a CallVerify has found out about a unit in its cluster.
type UnitObservation struct {
	Gone bool
	// FunctionsDigest is a digest of the functions that the unit has in the cluster. It is empty if NoKubernetesAccess
	// is set.
	FunctionsDigest    string
	NoKubernetesAccess bool
	// OtherUnits are the deployment's other units in the cluster.
	OtherUnits []crm.Note
}

// applyObservation updates a record with the result of a CallVerify. The data grid of a unit never changes, so only its
// functions can differ from the record. A record that ends up in the state Differs may still match the plan, see
// verifier.adopt.
func applyObservation(record model.UnitStatus, seen *UnitObservation, now time.Time) (next model.UnitStatus, gone bool) {
	recorded := record.Verification.Functions
	record.Verification, record.LastError, record.Attempts, record.NextRetryAt = model.Verification{}, "", 0, nil
	switch {
	case seen.Gone && len(seen.OtherUnits) > 0:
		return record, true
	case seen.Gone && plan.CouldServe(record):
		if seen.NoKubernetesAccess { // a newer unit may run in its place
			record.Verification.State = model.Differs
		}
		return lose(record, now), false
	case seen.Gone:
	case seen.NoKubernetesAccess:
		record.Verification = model.Verification{State: model.Unseen, Functions: recorded}
	case seen.FunctionsDigest != recorded, record.Phase == model.UnitDeleting: // a later rollback may have kept the unit
		if !plan.CouldServe(record) {
			record = enter(record, model.UnitDeploying, foundText, now)
		}
		record.CRMID, record.StandsFor, record.Runs = cmp.Or(record.CRMID, record.ID), unknownContent, ""
		record.Verification = model.Verification{State: model.Differs, Functions: seen.FunctionsDigest}
	}
	return record, false
}
