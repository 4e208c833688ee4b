package decision

import (
	"cmp"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// applyCondition copies the result of a status call into a record. Each part of the record has a function of its own.
func applyCondition(record model.UnitStatus, o Result, now time.Time) model.UnitStatus {
	before := record
	record.UnitStorage = observeStorage(&before, o, now)
	record.UnitProtection = observeProtection(&before, record.UnitStorage, o, now)
	record.UnitRollout = observeRollout(&before, o)
	record.UnitCall = observeProcess(&before, o)
	if o.Phase == "" {
		return record // unknown to the CRM or to us: keep the last known state
	}
	isNews := hasNewVerdict(&before, o) || replacesMessage(&before, o)
	record = enter(record, o.Phase, "", now)
	if isNews {
		record.Reason, record.Message, record.Part, record.Function = o.Reason, o.Message, o.Part, o.Function
	}
	record.Stuck = o.Stuck
	// A pod that stops later is part of no change.
	record.OldPods = o.OldPods && o.Phase == model.UnitRunning && (before.OldPods || before.Phase != o.Phase)
	return record.WithReason() // as it will be read
}

// observeStorage returns what is known about a unit's volume after a status call.
func observeStorage(before *model.UnitStatus, o Result, now time.Time) model.UnitStorage {
	next := before.UnitStorage
	if next.Volume == nil {
		return next
	}
	switch {
	case o.Generation == 0:
	case o.Generation < next.RuntimeGeneration:
		next.RuntimeGeneration, next.WentBack = o.Generation, now.UnixMilli()
	case o.Phase == model.UnitRunning && before.Phase != o.Phase: // a newer generation alone is not worth a write
		next.RuntimeGeneration = o.Generation
	}
	if o.Process == "" {
		return next
	}
	next.SiteReplaced, next.Claim = o.SiteReplaced, ""
	if o.Claim == model.OtherClaim(next.Volume.Claim) {
		next.Claim = o.Claim
	}
	// While the guard is silent, the last id stays, unless the volume is expected to be another one.
	if o.VolumeID != "" || next.Claim != before.Claim || next.SiteReplaced != before.SiteReplaced {
		next.VolumeID = o.VolumeID
	}
	return next
}

// observeProtection records the guard's report, and when a volume has lost its files. seen is the result of observeStorage.
func observeProtection(before *model.UnitStatus, seen model.UnitStorage, o Result, now time.Time) model.UnitProtection {
	next := before.UnitProtection
	if o.Disk != nil {
		next.Disk = *o.Disk
	}
	switch {
	case seen.Volume == nil, o.Process == "":
	case seen.Claim != before.Claim && seen.SiteReplaced == before.SiteReplaced: // a restore has switched the claims
		next.EmptiedAt = 0
	case before.VolumeID != "" && seen.VolumeID != before.VolumeID:
		next.EmptiedAt = now.UnixMilli()
	}
	return next
}

// observeRollout records that a unit has run at its site.
func observeRollout(before *model.UnitStatus, o Result) model.UnitRollout {
	next := before.UnitRollout
	next.Untried = next.Untried && o.Phase != model.UnitRunning
	return next
}

// observeProcess returns what is known about the process of a unit's data grid, and its modules, after a status call.
func observeProcess(before *model.UnitStatus, o Result) model.UnitCall {
	next, runs := before.UnitCall, o.Phase == model.UnitRunning
	next.Modules = cmp.Or(o.Modules, next.Modules)
	next.Modules.NeverRan = next.Modules.NeverRan && !runs
	// Modules can keep a unit from running that has served for long, such as an adopted one.
	mayHaveRun := next.Modules.GridPod != "" && !next.Modules.NeverRan
	next.Served = next.Served || before.Stateful && (before.Phase == model.UnitRunning || runs || mayHaveRun)
	switch {
	case o.Process == "":
		return next
	case before.Volume != nil: // the data grid accepts writes, even if the functions are not running
		next.Served, next.GridPod = true, o.Process
	case runs, next.GridPod != "" && o.Modules.GridPod == o.Process:
		// A restart is reported at once, although the modules may take minutes to load, or never do.
		next.GridPod = o.Process
	}
	if o.Process == next.GridPod {
		next.Images = o.Images
	}
	return next
}

// hasNewVerdict reports whether a status call has news about the modules, or about a new process on a volume. The message
// says what that is. But a running unit keeps a message that is about something else than its modules.
func hasNewVerdict(before *model.UnitStatus, o Result) bool {
	keepsMessage := o.Phase == model.UnitRunning && before.Message != "" && before.Message != before.Modules.Message
	hasNewModules := cmp.Or(o.Modules, before.Modules) != before.Modules
	hasNewProcess := before.Volume != nil && o.Process != "" && o.Process != before.GridPod
	return hasNewModules && !keepsMessage || hasNewProcess
}

// replacesMessage reports whether the message of a status call replaces the recorded one. A unit that is not running
// keeps its first message, unless the result has ReplacesMessage, because a constantly changing message must not cause a
// write each time.
func replacesMessage(before *model.UnitStatus, o Result) bool {
	if o.Phase != before.Phase || o.Message == before.Message { // an old record may have the same message without its reason
		return true
	}
	return o.Phase != model.UnitRunning && HasMessage(o) && (before.Message == "" || o.ReplacesMessage || o.Stuck && !before.Stuck)
}
