package dispatch

import (
	"fmt"
	"slices"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// failure returns why the rollout cannot continue, or "" if nothing has failed yet.
func (r rollout) failure(p *progress, wave waveState, away absence) (model.RolloutReason, string) {
	if wave.reason == model.RolloutCheckFailed {
		return wave.reason, wave.trouble
	}
	var refused, late []clusterState
	// The turn of an offline cluster comes when no other cluster is left.
	last := wave.done && !r.awaitsApproval() && !slices.ContainsFunc(r.clusters, clusterState.waits)
	for _, place := range r.clusters {
		switch {
		case place.offline:
			if place.lost() && !away.excused || place.behind() && last && (!away.excused || len(away.behind) == len(r.clusters)) {
				late = append(late, place)
			}
		case place.stage != stageMoving:
		case place.refused:
			refused = append(refused, place)
		default:
			late = append(late, place)
		}
	}
	reason, waitsFor := model.RolloutNotRunning, model.RolloutChanging
	if len(r.unknown) == 0 && !slices.ContainsFunc(late, func(c clusterState) bool { return !c.offline }) {
		waitsFor = model.RolloutClustersOffline
		if !slices.ContainsFunc(late, clusterState.lost) {
			reason = waitsFor
		}
	}
	limit := r.limit()
	left := limit - r.stalled(waitsFor)
	missing := append(namesOf(late), r.unknown...)
	if len(missing) > 0 && left > 0 {
		p.sooner(left)
	}
	switch {
	case len(refused) > 0:
		return model.RolloutNotRunning, withReasons("refused by "+model.NameList(namesOf(refused)), refused)
	case len(missing) > 0 && left <= 0:
		return reason, withReasons(fmt.Sprintf("not running within %s in %s", span(limit), model.NameList(missing)), late)
	}
	return "", ""
}

// staysFailed reports whether a rollout that has failed still waits for a user. If it failed only
// because clusters were offline before their turn, it goes on when one returns.
func (r rollout) staysFailed(away absence) bool {
	returned := r.stopped(model.RolloutFailed, model.RolloutClustersOffline) &&
		slices.ContainsFunc(r.before.BehindClusters(), func(cluster string) bool { return !slices.Contains(away.behind, cluster) })
	return r.carried(model.RolloutFailed) && !returned
}

// blockers returns the clusters whose unit must be running before the next wave starts.
func (r rollout) blockers(away absence) (blockers []clusterState) {
	asked := r.stopped(model.RolloutPaused, model.RolloutAwaitingApproval) || r.stopped(model.RolloutPaused, model.RolloutNoCanary)
	late := asked || r.staysFailed(away) || r.stalled(model.RolloutChanging) >= r.limit()
	for _, place := range r.clusters {
		switch {
		case place.offline:
			if place.lost() && !away.excused {
				blockers = append(blockers, place) // it keeps its place, because the revision may have killed it
			}
		case place.stage != stageMoving:
		case r.continues() && (place.refused || late):
		case r.returning && place.unit.Revision != r.revision: // the rollback has not changed it
		default:
			blockers = append(blockers, place)
		}
	}
	return blockers
}

// overdue reports whether a cluster that went offline in its wave has kept its place until the deadline.
func (r rollout) overdue(away absence) bool {
	return !away.excused && slices.ContainsFunc(r.clusters, clusterState.lost) && r.stalled(model.RolloutClustersOffline) >= r.limit()
}

// limit returns how long the rollout may go without progress.
func (r rollout) limit() time.Duration { return r.spec.ProgressDeadline.Or(r.deadline) }

// stalled returns how long the rollout has made no progress, if it now waits for the given reason.
func (r rollout) stalled(reason model.RolloutReason) time.Duration {
	if !r.carried(model.RolloutProgressing) || r.restartsDeadline(reason) {
		return 0
	}
	return r.stood
}

// restartsDeadline reports whether a wait for the given reason gets a whole deadline, because it
// follows a wait that had none. A unit that stops during its soak gets none: that is what a soak finds.
func (r rollout) restartsDeadline(reason model.RolloutReason) bool {
	was := r.before.Reason
	return was != reason && (was == model.RolloutCheckUnreachable || was == model.RolloutSoaking && reason == model.RolloutClustersOffline)
}
