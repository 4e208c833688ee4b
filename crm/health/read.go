package health

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Allow reports whether a cluster's CRM may be called now: its circuit breaker is closed, and the fencing term that
// calls must carry is known. While the circuit is half open, only probes are sent. Allow returns true for a cluster
// that is not watched, and on a node that is not the leader.
func (m *Monitor) Allow(cluster string) bool {
	r := m.running.Load()
	if r == nil {
		return true
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	return e == nil || e.callable()
}

// Report receives the result of a call that Allow permitted. err is nil if the call succeeded. An error with which the
// CRM rejects the call also shows that the CRM is alive. Report does not block.
func (m *Monitor) Report(cluster string, err error) {
	r := m.running.Load()
	if r == nil {
		return
	}
	if o, telling := explainCall(err); telling {
		m.announce(r.report(cluster, o))
	}
}

// ClientRenewed tells the monitor that a cluster's client matches the cluster's current settings. If the settings had
// changed, the cluster is probed at once. It does not block.
func (m *Monitor) ClientRenewed(cluster string) {
	if r := m.running.Load(); r != nil {
		r.renewed(cluster)
	}
}

// TimeSinceLastAnswer returns how long ago a cluster last answered a probe or a call. It is 0 on a node that is not the
// leader.
func (m *Monitor) TimeSinceLastAnswer(cluster string) time.Duration {
	r := m.running.Load()
	if r == nil {
		return 0
	}
	live, _, _ := r.liveHealth(cluster)
	return max(0, m.now().Sub(live.LastSeen))
}

// ProbeSoon brings the next probe of a site forward. Call it when a connection to the site has ended. It does not
// block.
func (m *Monitor) ProbeSoon(cluster string) {
	r := m.running.Load()
	if r == nil {
		return
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	// Only sites are probed so rarely that an early probe is worthwhile.
	if e := r.entries[cluster]; e != nil && e.queue != nil && e.state.health.Agent != nil && !e.state.suspect() {
		r.plan(e, max(0, m.cfg.retryAfter()-time.Since(e.begun)))
	}
}

// Refresh probes a cluster now, on any node, and returns the health that this one probe suggests, regardless of earlier
// probes. On the leader the result also updates the cluster's state like any other probe, unless it is a failure right
// after another probe. Errors: not_found, or unavailable if ctx ended before the response. A CRM that does not answer
// is a result, not an error.
func (m *Monitor) Refresh(ctx context.Context, cluster string) (model.ClusterHealth, error) {
	view, known := m.deps.Inventory.Cluster(cluster)
	if !known {
		return model.ClusterHealth{}, model.Errorf(model.CodeNotFound, "cluster %q does not exist", cluster).Because(model.ReasonNoSuchCluster)
	}
	o := m.probe(ctx, view.Spec)
	if ctx.Err() != nil {
		return model.ClusterHealth{}, &model.Error{
			Code: model.CodeUnavailable, Message: "the cluster did not answer before the request ended", Err: context.Cause(ctx),
		}
	}
	now := m.now()
	health := view.Health
	if r := m.running.Load(); r != nil {
		live, n, watched := r.refreshed(cluster, o)
		m.announce(n)
		if watched {
			health = live
		}
	}
	if o.excused {
		return health, nil
	}
	s := state{health: health}
	s.takeAgent(o.agent, now)
	v := verdict{model.ClusterUnhealthy, o.reason, o.message}
	switch o.outcome {
	case answered:
		v = assess(m.cfg, o.report, o.took)
		s.takeFigures(o.report)
		s.health.LastSeen = now
	case unusable:
		v.status = model.ClusterUnknown
	}
	if health.Reason == ReasonTermRefused {
		v = withTermRefusal(v, health.Message) // a probe carries no term
	}
	if v.status != s.health.Status || s.health.Since == nil {
		s.health.Since = &now
	}
	s.health.Status, s.health.Reason, s.health.Message = v.status, v.reason, v.message
	return s.health, nil
}

// refreshed processes a probe that a user requested. If the leader watches the cluster, it returns the cluster's health
// in memory, which may be newer than the recorded health.
func (r *run) refreshed(cluster string, o observation) (live model.ClusterHealth, n healthChange, watched bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	if e == nil {
		return model.ClusterHealth{}, healthChange{}, false
	}
	// Rapid refreshes must not make one glitch look like several consecutive failures.
	if o.outcome == answered || time.Since(e.begun) > r.m.cfg.Interval/2 {
		n = r.take(e, o)
		if e.queue != nil {
			e.begun = time.Now()
			r.plan(e, delay(r.m.cfg, &e.state))
		}
	}
	return e.state.health, n, true
}

// View completes a cluster's recorded health for readers, with a site's newest vitals (such as disk usage) and the time
// at which the cluster last answered. The leader knows that time after its first probe; until then it marks the health
// as stale. Other nodes estimate the time: a cluster that is recorded as answering must have answered the leader's last
// probe. lastContact is how long ago this node heard from the leader; a negative value means never.
func (m *Monitor) View(cluster string, recorded model.ClusterHealth, lastContact time.Duration) model.ClusterHealth {
	seen := recorded.LastSeen
	if learned := m.learned.Load(); learned != nil && recorded.Agent != nil {
		recorded.Vitals = newerVitals(recorded.Vitals, (*learned)[cluster])
	}
	if r := m.running.Load(); r != nil {
		live, asked, watched := r.liveHealth(cluster)
		if watched {
			seen, recorded.Stale, recorded.Vitals = live.LastSeen, !asked, newerVitals(recorded.Vitals, live.Vitals)
		}
	} else if answering(recorded) && lastContact >= 0 {
		interval := m.cfg.Interval
		if recorded.Agent != nil {
			interval = m.cfg.SiteInterval()
		}
		seen = m.now().Add(-lastContact - interval)
	}
	if seen.After(recorded.LastSeen) {
		recorded.LastSeen = seen
	}
	return recorded
}

// liveHealth returns a cluster's health in memory, and whether the cluster was probed in this run (this node's current
// term as the leader). watched is false if the run does not know the cluster.
func (r *run) liveHealth(cluster string) (health model.ClusterHealth, asked, watched bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	e := r.entries[cluster]
	if e == nil {
		return health, false, false
	}
	return e.state.health, !e.untouched, true
}

// answering reports whether a recorded health means that probes are answered. For a flapping
// cluster this is unknown.
func answering(recorded model.ClusterHealth) bool {
	switch recorded.Reason {
	case ReasonProbeFailed, ReasonFlapping:
		return false
	}
	return recorded.Circuit == model.CircuitClosed && !recorded.LastSeen.IsZero()
}
