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

// Outside a wave, a check may fail for days, and a site may pay for its traffic. So its calls rest for longer and
// longer, until something happens that may change their result.

// firstRestIntervals is the first rest, in multiples of Config.CheckInterval.
const firstRestIntervals = 5

// longestCatchUpRest is shorter than a night, because a failing catch-up holds the others.
const longestCatchUpRest = time.Hour

// rest is the schedule of one check.
type rest struct {
	// calls counts those since the last success. restarts counts those of them that a restart has asked for.
	calls, restarts int
	// isAsked means that something has happened since the last call began.
	isAsked bool
	// These are what the last reconcile has seen.
	process, published string
	revision           uint64
}

// follow notices a restart, a restore or a delivery, and a release while the check fails.
func (r *rest) follow(u *model.UnitStatus, revision uint64) {
	if r.published != u.Disk.Published || r.calls > 0 && r.revision != revision {
		r.isAsked, r.restarts = true, 0
	}
	r.isAsked = r.isAsked || r.process != u.GridPod
	r.process, r.published, r.revision = u.GridPod, u.Disk.Published, revision
}

// restOf returns how much longer than Config.CheckInterval a check waits after its last call.
func (x *checks) restOf(state *unitCheck, unit *model.UnitStatus) time.Duration {
	interval, longest := x.cfg.CheckInterval, x.cfg.WatchedPollInterval
	if unit.Unchecked {
		longest = longestCatchUpRest
	}
	switch {
	case unit.InWave, !state.Okay && state.calls < model.CheckFailures:
		return 0
	case state.isAsked: // the call itself may be what restarts the pod, so these back off too
		return schedule.Doubled(interval, longest, state.restarts) - interval
	case state.Okay:
		return longest
	}
	return schedule.Doubled(firstRestIntervals*interval, longest, state.calls-model.CheckFailures)
}

// callIfDue starts a call, or returns the time until it is due. The caller holds mu.
func (x *checks) callIfDue(ctx context.Context, decided *decision.Decision, call decision.CheckCall, state *unitCheck) time.Duration {
	state.follow(&call.Unit, decided.Observed.Revision)
	if state.Busy {
		return 0
	}
	if left := time.Until(state.due.Add(x.restOf(state, &call.Unit))); left > 0 {
		return left
	}
	if state.isAsked {
		state.restarts++
	}
	state.isAsked = false
	x.enqueue(ctx, call.Unit.DeploymentKey, call, state)
	return 0
}

// askAgain ends the rest of a failing check, because a pod of its unit has changed. No record shows a restart of functions.
func (x *checks) askAgain(unit inspection.UnitKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if state := x.units[unit.Deployment][unit.UnitRef]; state != nil && state.calls > 0 && !state.isAsked {
		state.isAsked = true
		x.queue.Add(unit.Deployment)
	}
}

// spotCheck is start for the spot checks. Their states outlast an outage, so that a weak uplink causes no calls.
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
			if unit.Trouble != "" { // the next start may mend it, so only another failure brings the mark back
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
