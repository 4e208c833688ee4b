package dispatch

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/crm/dispatch/schedule"
	"github.com/oprc/oprc-pm/crm/inspection"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file spaces out the calls of a rollout's check method for units that the rollout is not changing right now.
// There, a check may keep failing for days, and a site may pay for its traffic. So the calls back off exponentially,
// until something happens that may change their result.

// firstBackoffIntervals is the first backoff, in multiples of Config.CheckInterval.
const firstBackoffIntervals = 5

// maxCatchUpBackoff limits the backoff for a unit that is catching up with the good revision, the newest one that has
// passed its rollout. The limit is short, because the unit's failing check keeps other sites from catching up, and must
// not block them for a whole night.
const maxCatchUpBackoff = time.Hour

// rest is the backoff state of one unit's check.
type rest struct {
	// calls counts the calls since the last success. restarts counts how many of them were made early because of
	// retrySoon, for example after a pod restart.
	calls, restarts int
	// retrySoon means that something that may change the check's result has happened since the last call began.
	retrySoon bool
	// These fields hold what the last reconcile saw: the data grid's process, the publications (files of objects that
	// every site must get) on the unit's volume, and the deployment's revision.
	process, published string
	revision           uint64
}

// follow sets retrySoon if the data grid has restarted, if its objects were restored or a publication was delivered, or
// if a new revision was released while the check fails.
func (r *rest) follow(u *model.UnitStatus, revision uint64) {
	if r.published != u.Disk.Published || r.calls > 0 && r.revision != revision {
		r.retrySoon, r.restarts = true, 0
	}
	r.retrySoon = r.retrySoon || r.process != u.GridPod
	r.process, r.published, r.revision = u.GridPod, u.Disk.Published, revision
}

// backoffOf returns how long to wait after the last call of a check, in addition to Config.CheckInterval.
func (x *checks) backoffOf(state *unitCheck, unit *model.UnitStatus) time.Duration {
	interval, longest := x.cfg.CheckInterval, x.cfg.WatchedPollInterval
	if unit.Unchecked {
		longest = maxCatchUpBackoff
	}
	switch {
	case unit.InWave, !state.Okay && state.calls < model.CheckFailures:
		return 0
	case state.retrySoon: // the call itself may be what restarts the pod, so these back off too
		return schedule.ExponentialDelay(interval, longest, state.restarts) - interval
	case state.Okay:
		return longest
	}
	return schedule.ExponentialDelay(firstBackoffIntervals*interval, longest, state.calls-model.CheckFailures)
}

// callIfDue starts a call, or returns the time until it is due. The caller holds mu.
func (x *checks) callIfDue(ctx context.Context, decided *decision.Decision, call decision.CheckCall, state *unitCheck) time.Duration {
	state.follow(&call.Unit, decided.Observed.Revision)
	if state.Busy {
		return 0
	}
	if left := time.Until(state.due.Add(x.backoffOf(state, &call.Unit))); left > 0 {
		return left
	}
	if state.retrySoon {
		state.restarts++
	}
	state.retrySoon = false
	x.enqueue(ctx, call.Unit.DeploymentKey, call, state)
	return 0
}

// requestRetry cuts short the backoff of a failing check, because a watch has seen a pod of the unit change. This is
// needed because the unit's record does not show when function pods restart.
func (x *checks) requestRetry(unit inspection.UnitKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if state := x.units[unit.Deployment][unit.UnitRef]; state != nil && state.calls > 0 && !state.retrySoon {
		state.retrySoon = true
		x.queue.Add(unit.Deployment)
	}
}

// spotCheck starts the spot checks that are due, and returns the time until the next one. A spot check calls the
// running revision's check between releases. The backoff state of a spot check survives an outage of the site, so that
// a flaky uplink causes no extra calls.
func (x *checks) spotCheck(ctx context.Context, d *model.Deployment, decided *decision.Decision) (again time.Duration) {
	if x.cfg.InspectDelay == 0 {
		return 0
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	states, now := map[storage.UnitRef]*unitCheck{}, attemptOf(d, decided.Observed.Revision)
	for ref, state := range x.units[d.Key] {
		if unit, exists := storage.FindUnit(decided.Units, ref); exists && !unit.InWave && !unit.FailsCheck {
			states[ref] = state
			if unit.Trouble != "" { // the next start may fix it, so only another failure brings the mark back
				state.Failures = min(state.Failures, model.CheckFailures-1)
			}
		}
	}
	for _, call := range decided.SpotChecks {
		ref := storage.RefOf(call.Unit)
		states[ref] = states[ref].renewed(now, &call.Unit)
		again = decision.Sooner(again, x.callIfDue(ctx, decided, call, states[ref]))
	}
	keep(x.units, d.Key, states)
	return again
}
