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

// occasion differs after a restart, a restore or a delivery.
type occasion struct {
	process, published string
	began              int64
}

func occasionOf(u *model.UnitStatus) occasion {
	return occasion{u.GridPod, u.Disk.Published, u.LastTransitionTime.UnixNano()}
}

// untilNext returns the time until the next call for a unit. The caller holds mu.
func (x *checks) untilNext(state *unitCheck, unit *model.UnitStatus) time.Duration {
	left, longest := time.Until(state.due), x.cfg.WatchedPollInterval
	switch {
	case unit.InWave, state.calls == 0:
		return left
	case state.Okay:
		return left + longest
	case state.calls < model.CheckFailures:
		return left
	}
	return left + schedule.Doubled(firstRestIntervals*x.cfg.CheckInterval, longest, state.calls-model.CheckFailures)
}

// askAgain ends the rest of a failing check, because a pod of its unit has changed. No record shows a restart of functions.
func (x *checks) askAgain(unit inspection.UnitKey) {
	x.mu.Lock()
	defer x.mu.Unlock()
	if state := x.units[unit.Deployment][unit.UnitRef]; state != nil && !state.Okay && state.calls >= model.CheckFailures {
		state.calls = 0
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
