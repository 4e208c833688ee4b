package rollout

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// failure says why a rollout in progress has failed. reason is empty if the rollout has not failed.
type failure struct {
	reason model.RolloutReason
	text   string
	// clusters are the clusters in which the rollout has failed. They are set only if the failure is new.
	clusters fleet
	// old means that the rollout was Failed before this decision.
	old bool
	// isOfModule means that the cause of the failure is a missing or corrupt WebAssembly module, so the sites that need
	// the module can never get the revision.
	isOfModule bool
	// left is the time until the progress deadline, if the rollout is waiting for some cluster.
	left time.Duration
}

func (r *round) findFailure() failure {
	f := r.findNewFailure()
	if f.old = r.staysFailed(); f.old && f.reason != model.RolloutCheckFailed {
		f.reason, f.text = cmp.Or(r.previous.Reason, model.RolloutNotRunning), r.previous.Message
	}
	return f
}

func (r *round) findNewFailure() failure {
	if r.wave.reason == model.RolloutCheckFailed {
		failing := r.members.where(func(c *Cluster) bool { return c.InWave && c.Check.Failures > 0 })
		return failure{reason: r.wave.reason, text: r.wave.trouble, clusters: failing}
	}
	unusable := r.members.where(func(c *Cluster) bool { return c.Preparation.unprepared && c.Preparation.Update.Unusable && !c.excused })
	if len(unusable) > 0 && (len(r.UntriedMembers) > 0 || !r.members.any((*Cluster).hasTried)) {
		text := fmt.Sprintf("not running within %s in %s: %s", FormatDuration(r.Deadline), unusable, unusable[0].Preparation.Update.Progress)
		return failure{reason: model.RolloutNotRunning, text: text, clusters: unusable, isOfModule: true}
	}
	refused := r.members.where(func(c *Cluster) bool { return c.changing() && c.State == Refused })
	awaited := r.awaited()
	reason, waitsFor := model.RolloutNotRunning, model.RolloutChanging
	if len(r.UnknownTargets) == 0 && !awaited.any((*Cluster).online) {
		waitsFor = model.RolloutClustersOffline
		if !awaited.any((*Cluster).lost) {
			reason = waitsFor
		}
	}
	var f failure
	missing := append(awaited.names(), r.UnknownTargets...)
	if len(missing) > 0 {
		f.left = r.Deadline - r.stalled(waitsFor)
	}
	switch {
	case len(refused) > 0:
		f.reason, f.text = model.RolloutNotRunning, withReasons("refused by "+refused.String(), refused)
		f.clusters = refused
	case len(missing) > 0 && f.left <= 0:
		f.clusters = awaited
		if awaited.any((*Cluster).asked) {
			f.clusters = awaited.where((*Cluster).asked)
			missing = append(f.clusters.names(), r.UnknownTargets...)
		}
		f.reason, f.text = reason, withReasons(fmt.Sprintf("not running within %s in %s", FormatDuration(r.Deadline), model.NameList(missing)), awaited)
	}
	return f
}

// failedIn returns the names of the clusters that cause the failure which status s reports.
func (r *round) failedIn(s model.RolloutStatus) []string {
	if s.Phase == model.RolloutComplete && s.Reason == model.RolloutFailing {
		return r.all.where(r.failsToCatchUp).names()
	}
	return r.failure.clusters.names()
}

// awaited returns the clusters to which the progress deadline applies. An offline cluster that has not begun to change
// counts only when the rollout has no other cluster left to change. A cluster with a maintenance window may be switched
// off at night, so its being offline starts no deadline.
func (r *round) awaited() fleet {
	isAway := func(c *Cluster) bool {
		followsLater := c.Preparation.unprepared || c.followsDependency()
		return c.behind() && c.Window == nil && !followsLater
	}
	away := r.members.count(isAway)
	needsOffline := !r.Rollback && away > r.MaxOffline.AtMost(len(r.members)) || away == len(r.members)
	offlineIsNext := needsOffline && r.wave.done && r.isLastWave()
	return r.members.where(func(c *Cluster) bool {
		if c.online() {
			return c.changing() && c.State != Refused
		}
		return r.blocks(c) || isAway(c) && offlineIsNext
	})
}

// staysFailed reports whether a rollout that has failed must still wait for a user. If it failed only because clusters
// were offline before their change began, it continues when one of them comes back.
func (r *round) staysFailed() bool {
	if !r.wasFor(model.RolloutFailed, model.RolloutClustersOffline) {
		return r.was(model.RolloutFailed)
	}
	return r.absence.behind.count(func(c *Cluster) bool { return r.wasBehind[c.Name] }) == len(r.wasBehind)
}

// needsResume reports whether only a user can restart the rollout, even if all units run. That is so after the
// rollout's check has failed, and after several clusters went offline while they were changing.
func (r *round) needsResume() bool {
	return r.absence.suspicious || r.wasFor(model.RolloutPaused, model.RolloutClustersLost) || r.wasFor(model.RolloutFailed, model.RolloutCheckFailed)
}

// wasGivenUp reports whether an earlier decision gave up the update (the newest revision).
func (r *round) wasGivenUp() bool {
	isHindered := r.previous.Cause == model.CauseRollbackHindered || r.RollsBack && r.Fallback == FallbackHindered // an old status was stored without the cause
	return r.was(model.RolloutRolledBack) || r.was(model.RolloutFailed) && isHindered
}

// givesUp reports whether the update is given up, by this decision or an earlier one.
func (r *round) givesUp() bool {
	switch {
	case r.wasGivenUp():
		return true
	case r.failure.reason == "", r.failure.old, r.completes:
		return false
	case r.Paused, r.needsResume(), r.MismatchMessage != "":
		return false
	}
	return r.RollsBack && r.Fallback != FallbackSame
}

// abandoned reports whether the update was given up, but is still the newest revision because no rollback revision
// could be stored. The update then counts as rejected all the same.
func (r *round) abandoned() bool {
	return r.givesUp() && (r.Fallback == FallbackHindered || r.was(model.RolloutFailed))
}

// goesOnIn reports whether a cluster may still get the update, given the rollout's failures. A parallel rollout has
// reached most clusters by the time it fails, so it continues, except at sites where the deployment never ran and in
// clusters with a maintenance window.
func (r *round) goesOnIn(c *Cluster) bool {
	switch {
	case r.needsResume(), r.givesUp(), r.failure.reason == model.RolloutCheckFailed:
		return false
	case r.failure.reason == "", r.continues():
		return true
	}
	return r.parallel() && !c.NeverRanHere && c.Window == nil
}

// hasFailed reports whether the phase is Failed. With on_failure: continue, a rollout fails only at its end.
func (r *round) hasFailed() bool {
	switch {
	case r.failure.reason == "":
		return false
	case !r.continues(), r.failure.old, r.failure.reason == model.RolloutCheckFailed:
		return true
	}
	goesOn := r.needsApproval || r.members.any(func(c *Cluster) bool { return c.waits() && !c.awaitsHealthyPeer })
	ended := !goesOn && len(r.wave.blockers) == 0 && r.wave.done
	lostForGood := slices.ContainsFunc(r.wave.blockers, (*Cluster).offline) && r.stalled(model.RolloutClustersOffline) >= r.Deadline
	return ended || lostForGood
}

// stalled returns how long the rollout has made no progress, if it now waits for the given reason.
func (r *round) stalled(reason model.RolloutReason) time.Duration {
	if !r.was(model.RolloutProgressing) || r.Progressed || r.restartsDeadline(reason) {
		return 0
	}
	return r.StalledFor
}

// restartsDeadline reports whether a wait for the given reason starts a fresh progress deadline, because the previous
// wait had no deadline. The soak time, for which new units must keep running before the rollout goes on, is an
// exception. A unit that stops then gets no fresh deadline, because the soak exists to find such failures.
func (r *round) restartsDeadline(reason model.RolloutReason) bool {
	was := r.previous.Reason
	if was == model.RolloutSoaking {
		return reason == model.RolloutClustersOffline
	}
	return was != reason && !was.HasDeadline()
}
