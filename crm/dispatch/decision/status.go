package decision

import (
	"cmp"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// applyCondition copies the result of a status call into a record. Each struct that the record embeds is updated by one
// of the observe functions below.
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
	// OldPods stays set only from the moment that the unit starts running until its old pods are gone. A pod that stops
	// at any later time has nothing to do with a change of the unit.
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
	// The volume's id comes from the guard, a sidecar in the data grid's pod. If the guard has not answered, keep the
	// last id, unless the unit now uses another PersistentVolumeClaim or the site was replaced.
	if o.VolumeID != "" || next.Claim != before.Claim || next.SiteReplaced != before.SiteReplaced {
		next.VolumeID = o.VolumeID
	}
	return next
}

// observeProtection records what the guard sidecar reports about the unit's disk. If the volume's id has changed
// unexpectedly, the volume has lost its files, and observeProtection records the time. seen is the result of
// observeStorage.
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

// observeRollout clears Untried once a status call shows the unit running at its site.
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
	// A unit may have served for long and still not count as running, because its WebAssembly modules fail to load. An
	// adopted unit is an example.
	mayHaveRun := next.Modules.GridPod != "" && !next.Modules.NeverRan
	next.Served = next.Served || before.Stateful && (before.Phase == model.UnitRunning || runs || mayHaveRun)
	switch {
	case o.Process == "":
		return next
	case before.Volume != nil: // the data grid accepts writes, even if the functions are not running
		next.Served, next.GridPod = true, o.Process
	case runs, next.GridPod != "" && o.Modules.GridPod == o.Process:
		// Record the new process at once, so that a restart of the data grid is reported even if its modules take
		// minutes to load, or never do.
		next.GridPod = o.Process
	}
	if o.Process == next.GridPod {
		next.Images = o.Images
	}
	return next
}

// hasNewVerdict reports whether the message of a status call must be recorded because the state of the unit's
// WebAssembly modules has changed, or because a data grid on a volume has a new process. As an exception, a change of
// the modules does not replace a running unit's message about something else.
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
