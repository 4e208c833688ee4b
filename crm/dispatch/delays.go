package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// patientAfter is how many consecutive failures are retried with the short backoff.
const patientAfter = 10

// retryDelay returns the delay before a retry. It doubles up to a limit, with jitter so that calls
// that failed together are not retried together.
func (r *run) retryDelay(failures int) time.Duration {
	delay := doubled(r.cfg.BackoffMin, r.cfg.BackoffMax, failures-1)
	if failures > patientAfter {
		delay = doubled(r.cfg.BackoffMax, r.cfg.BackoffLong, failures-patientAfter)
	}
	return wait.Jitter(delay, 0.3)
}

// doubled doubles low the given number of times, up to high.
func doubled(low, high time.Duration, times int) time.Duration {
	for range times {
		if low >= high/2 {
			return high
		}
		low *= 2
	}
	return low
}

// delay returns the time until the next call, based on the result of the last one.
func (r *run) delay(t *unitCache, record model.UnitStatus, o *decision.Result, now time.Time) time.Duration {
	switch class := crm.ClassOf(o.Err); {
	case o.Revoked:
		t.failures, t.polls = 0, 0
		return 0
	case crm.Refused(o.Err) && o.Call == decision.CallChange:
		// Only this call finds out whether the unit still serves.
		t.failures++
		return wait.Jitter(min(r.cfg.RefusedRetryInterval, r.cfg.SettledPollInterval), 0.1)
	case crm.Refused(o.Err):
		t.failures++
		return wait.Jitter(r.cfg.RefusedRetryInterval, 0.1)
	case class == crm.ClassFenced:
		t.failures++
		return min(r.retryDelay(t.failures), fencedMax)
	case class == crm.ClassPending:
		t.polls++
		return wait.Jitter(r.pollWait(t.polls), 0.1)
	case class == crm.ClassNotFound:
		// The first time, the unit is simply deployed again. A CRM that keeps losing it is treated
		// as failing.
		t.lost++
		if t.lost == 1 {
			return 0
		}
		return r.retryDelay(t.lost)
	case class != crm.ClassOK:
		t.failures++
		if o.Call == decision.CallDeploy && crm.MayArrive(o.Err) {
			t.uncertainUntil = now.Add(r.cfg.UncertainPeriod)
		}
		return r.retryDelay(t.failures)
	}
	return r.delayAfterSuccess(t, record, o, now)
}

func (r *run) delayAfterSuccess(t *unitCache, record model.UnitStatus, o *decision.Result, now time.Time) time.Duration {
	switch o.Call {
	case decision.CallDeploy, decision.CallChange:
		t.polls, t.failures = 0, 0
		if t.lost > 0 {
			return r.cfg.PollMin + r.retryDelay(t.lost)/2
		}
		return r.cfg.PollMin
	case decision.CallDelete:
		t.failures = 0
		if of := r.capabilitiesOf(record.Cluster); of.Platform && !of.InPlace && record.Stateful && !t.ended {
			// We cannot see when the data grid has stopped, and a second one next to it would
			// confuse the gateways.
			t.ended = true
			t.uncertainUntil = now.Add(max(r.cfg.GridEnd, t.uncertainUntil.Sub(now)))
		}
		o.Lingers = t.ended
		if o.Uncertain = now.Before(t.uncertainUntil); o.Uncertain {
			t.confirmed++
		}
		return max(0, t.uncertainUntil.Sub(now))
	}
	t.failures, t.lost = 0, 0
	switch {
	case o.Replaced, o.Modules.State == model.ModulesFailed && o.Modules != record.Modules:
		t.polls = 0
	case record.Phase == model.UnitRunning:
		t.polls = 0 // a repair takes several calls, however long the unit has run
	case o.Modules.State == model.ModulesCompiling && t.verdictAge(record.Modules, now) < r.cfg.ProgressDeadline:
		t.polls = min(t.polls, eagerPolls-1) // minutes are normal here, and somebody waits for the end
	}
	t.polls++
	switch o.Phase {
	case model.UnitRunning:
		if o.OldPods && (record.OldPods || record.Phase != model.UnitRunning) {
			return wait.Jitter(r.cfg.PollMax/3, 0.1) // the rollout waits for them to stop
		}
		if t.leaves {
			t.compared++
			return wait.Jitter(doubled(r.cfg.PollMax/2, r.cfg.SettledPollInterval, t.compared/eagerComparisons), 0.1)
		}
		return wait.Jitter(r.settledWait(record.Cluster), 0.2)
	case model.UnitDown:
		return wait.Jitter(doubled(r.cfg.PollMin, r.cfg.SettledPollInterval, t.polls), 0.2)
	}
	return wait.Jitter(r.pollWait(t.polls), 0.1)
}

// looksPerSecond limits the rate of checks of a cluster's running units if each check is a request
// to Kubernetes.
const looksPerSecond = 20

// settledWait returns the time until a running unit is checked again. If its pods are visible, this
// is a third of the usual interval, because without a watch nothing reports that they are gone.
func (r *run) settledWait(cluster string) time.Duration {
	view, known := r.deps.Inventory.Cluster(cluster)
	if !known || !view.Capabilities().Seen() {
		return r.cfg.SettledPollInterval
	}
	return max(r.cfg.SettledPollInterval/3, time.Duration(view.Units)*time.Second/looksPerSecond)
}

// eagerPolls is how many status calls are made in quick succession for a unit in transition. A unit
// that takes longer is polled less often.
const eagerPolls = 30

func (r *run) pollWait(polls int) time.Duration {
	if polls > eagerPolls {
		return doubled(r.cfg.PollMax, max(r.cfg.PollMax, r.cfg.SettledPollInterval), polls-eagerPolls)
	}
	return doubled(r.cfg.PollMin, r.cfg.PollMax, polls)
}

// fencedMax limits the backoff of a call that was refused as coming from a former leader. The store
// says that this node is the leader, so an operator has to fix something, and will then expect
// progress soon.
const fencedMax = time.Minute
