package dispatch

import (
	"errors"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/model"
)

// This file decides whether the result of a call changes a unit's record enough to write it to the store.

// unitMessages tracks the status messages that a cluster has reported for a unit in its current phase.
type unitMessages struct {
	// latest is the cluster's last message, which the record may lack.
	latest string
	// recordedAt is when a message was last recorded, or when the phase began. replacements counts how often a message
	// has replaced another.
	recordedAt   time.Time
	replacements int
	// failure is the kind of the last failure, or "" after a success.
	failure string
}

// changesRecord completes a call's result with the retry and deletion state from the unit's schedule, and reports
// whether the result changes the unit's record. The schedule must already have been updated with the result. The caller
// holds mu.
func (t *unitCache) changesRecord(record *model.UnitStatus, o *decision.Result, now, wallClock time.Time) bool {
	failure := failureKind(o)
	switch {
	case o.Err != nil:
		o.Attempt, o.RetryAt = record.Attempts+1, wallClock.Add(t.schedule.Due().Sub(now))
		o.IsRepeatedFailure = failure == t.messages.failure
	case o.Call == decision.CallDelete:
		o.GridMayStillRun, o.DeletionUncertain = t.schedule.GridMayStillRun(), t.schedule.IsDeletionUncertain(now)
	case o.Differs:
		o.Differs = t.corrected != record.Content() || o.Generation < record.RuntimeGeneration // only once: the CRM may just represent the same content differently
		t.corrected = record.Content()
	}
	t.messages.failure, o.ReplacesMessage = failure, t.messages.mayReplace(o, now)
	next, gone := decision.ApplyResult(*record, *o, wallClock)
	t.messages.follow(record, &next, o, now)
	return gone || o.NoVolume != "" || !decision.SameUnit(*record, next)
}

// minMessageDelay and maxMessageDelay bound the delay before a cluster's new message about a stuck unit is
// recorded. The delay doubles, so a message with a counter or a clock in it is rarely written.
const (
	minMessageDelay = time.Minute
	maxMessageDelay = time.Hour
)

// maxImmediateRemedies is how many times a message that ends with a command to fix the problem may replace the recorded
// message without waiting for minMessageDelay.
const maxImmediateRemedies = 5

// mayReplace reports whether the message of a result may replace the recorded one.
func (m *unitMessages) mayReplace(o *decision.Result, now time.Time) bool {
	hasRemedy := o.NoTruncate && o.Reason != model.ReasonModuleFailed
	return hasRemedy && m.replacements < maxImmediateRemedies || now.Sub(m.recordedAt) >= schedule.ExponentialDelay(minMessageDelay, maxMessageDelay, m.replacements)
}

// follow remembers the cluster's latest message about a unit, and when a message was last written to the record.
func (m *unitMessages) follow(record, next *model.UnitStatus, o *decision.Result, now time.Time) {
	if o.Call == decision.CallStatus && o.Err == nil {
		m.latest = ""
		if decision.HasMessage(*o) {
			m.latest = o.Message
		}
	}
	if next.Phase != record.Phase || next.Message == record.Message {
		return
	}
	m.recordedAt = now
	if record.Message != "" {
		m.replacements++
	}
}

// failureKind classifies a failure, and is "" for a success. A failure is recorded again only if its kind changes.
func failureKind(o *decision.Result) string {
	if o.Err == nil {
		return ""
	}
	if call, is := errors.AsType[*crm.CallError](o.Err); is {
		return fmt.Sprintf("%s %s %d", o.Call, call.Class, call.Status)
	}
	return o.Call
}
