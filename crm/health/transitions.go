package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/oprc/oprc-pm/model"
)

// advance returns a cluster's next state after an observation. It also reports whether the result
// differs significantly from the recorded health, and which events to record. It is pure. now is
// the monotonic time for measuring durations; wall is the time to record.
func advance(cfg Config, s state, o observation, now, wall time.Time) (next state, changed bool, events []model.Event) {
	before := s.health
	if o.excused {
		return s, false, nil
	}
	if o.terms == nil && !o.call {
		s.takeAgent(o.agent, wall)
	}
	switch {
	case o.terms != nil:
		told, news := s.takeTerm(*o.terms, wall)
		if !news {
			return s, false, nil
		}
		events = told
	case o.outcome == unusable:
		s.becomeUnusable(o, now)
	case o.call:
		s.takeCall(cfg, o, now, wall)
	case o.outcome == answered:
		s.takeReport(cfg, o, now, wall)
	default:
		s.takeMiss(cfg, o, now)
	}
	s.settle(cfg, now, wall)
	if s.health.Status != s.announced && !s.isQuiet() {
		events = append(events, transition(s.announced, s.health, s.name, !s.known, wall))
		s.announced, s.known = s.health.Status, s.known || !s.health.LastSeen.IsZero()
	}
	events = append(events, offlineEvents(before.OfflineStart, s.health.OfflineStart, s.name, wall)...)
	return s, significant(s.recorded, s.health), events
}

// becomeUnusable handles a cluster that this node cannot call, for example because its settings are missing. That says
// nothing about the cluster itself, so no failure is counted and the circuit breaker is reset.
func (s *state) becomeUnusable(o observation, now time.Time) {
	s.probes, s.calls, s.good = failureStreak{}, failureStreak{}, 0
	s.circuit, s.silentSince = "", time.Time{}
	s.take(verdict{model.ClusterUnknown, o.reason, o.message}, now)
}

// takeReport handles an answered probe.
func (s *state) takeReport(cfg Config, o observation, now, wall time.Time) {
	lost := s.raw.reason == ReasonProbeFailed
	s.probes, s.silentSince = failureStreak{}, time.Time{}
	s.good++
	s.takeFigures(o.report)
	s.health.LastSeen = wall
	switch {
	case s.allowed():
		s.circuit = model.CircuitClosed
	case s.good < confirmations && !s.settingsChanged:
		s.circuit = model.CircuitHalfOpen
	default:
		s.circuit, s.closedAt, s.calls = model.CircuitClosed, now, failureStreak{}
	}
	first := s.raw.uncertain() || s.settingsChanged
	s.settingsChanged = false
	target := assess(cfg, o.report, o.took)
	if target.same(s.raw) {
		s.raw.message, s.seen = target.message, 0
		return
	}
	if !target.same(s.candidate) {
		s.seen = 0
	}
	s.candidate = target
	s.seen++
	// Three kinds of report need no confirmation by a second probe: a cluster's first report, a report that no node is
	// ready, and any report from a lost cluster that answers steadily again.
	atOnce := first || target.reason == ReasonNoReadyNodes || lost && s.good >= confirmations
	if atOnce || s.seen >= confirmations {
		s.take(target, now)
	}
}

// takeMiss handles an unanswered probe.
func (s *state) takeMiss(cfg Config, o observation, now time.Time) {
	s.probes.add(o.weight())
	if o.twice {
		s.probes.add(o.weight())
	}
	s.good, s.seen = 0, 0
	s.forgetOldCalls(cfg, now)
	if s.silentSince.IsZero() {
		s.silentSince = now.Add(-o.took)
	}
	isOver, wasOpen := s.overThreshold(cfg), !s.allowed()
	if isOver || wasOpen {
		s.open(cfg, now)
	}
	isAwaited := o.agent != nil && !o.definite && now.Sub(s.silentSince) < cfg.SiteGracePeriod()
	switch {
	case isOver && (!isAwaited || s.raw.status == model.ClusterUnhealthy):
		s.take(verdict{model.ClusterUnhealthy, ReasonProbeFailed, o.message}, now)
	case wasOpen && !isOver:
		// Keep the status. The circuit is open although the failures are below the threshold: the dispatcher's calls
		// opened it, or one answered probe has reset the count.
	case s.raw.uncertain():
		s.take(verdict{model.ClusterUnknown, ReasonProbeFailed, o.message}, now)
	case (isOver || s.probes.count >= confirmations) && s.raw.status != model.ClusterUnhealthy:
		s.take(verdict{model.ClusterDegraded, ReasonProbeFailed, o.message}, now)
	}
	s.circuit = cmp.Or(s.circuit, model.CircuitClosed)
}

// takeCall handles the result of a regular call to the CRM (one by the dispatcher, not a probe). An answered call shows
// that the CRM is there, so it resets the failure score: while calls are answered, failed probes do not open the
// circuit breaker. But only probes close an open circuit.
func (s *state) takeCall(cfg Config, o observation, now, wall time.Time) {
	if o.outcome == answered {
		if s.health.LastSeen.IsZero() {
			// Only a probe finds out whether we have access to the cluster's Kubernetes, and no probe has been answered
			// yet. So mark the access as unknown. If the planner concluded that there is no access, it would keep a
			// class's objects in memory permanently, instead of on a volume.
			s.health.AccessUnknown = true
		}
		s.health.LastSeen, s.silentSince = wall, time.Time{}
		if s.allowed() {
			s.calls, s.probes.score = failureStreak{}, 0
		}
		return
	}
	if s.health.Agent != nil {
		return // all calls fail together when a tunnel moves to another node, so only probes judge a site
	}
	s.forgetOldCalls(cfg, now)
	s.calls.add(o.weight())
	s.callFailedAt = now
	if !s.allowed() || !s.overThreshold(cfg) {
		return
	}
	s.open(cfg, now)
	switch {
	case s.probes.count > 0:
		s.take(verdict{model.ClusterUnhealthy, ReasonProbeFailed, o.message}, now)
	case s.raw.status == model.ClusterHealthy:
		s.take(verdict{model.ClusterDegraded, ReasonCallsFailed, o.message}, now)
	}
}

// forgetOldCalls drops failed calls that are too old to count as consecutive with new failures.
// While the circuit is open there are no calls, so failures do not expire.
func (s *state) forgetOldCalls(cfg Config, now time.Time) {
	if s.allowed() && now.Sub(s.callFailedAt) > 2*cfg.Interval+cfg.Timeout {
		s.calls = failureStreak{}
	}
}

// overThreshold reports whether there were enough consecutive failures to consider the cluster
// lost. One failure is never enough, unless the threshold is 1.
func (s *state) overThreshold(cfg Config) bool {
	count, score := s.probes.count+s.calls.count, s.probes.score+s.calls.score
	return score >= cfg.FailureThreshold && count >= min(confirmations, cfg.FailureThreshold)
}

// open opens the circuit, or keeps it open for longer.
func (s *state) open(cfg Config, now time.Time) {
	again := !s.allowed() || !s.closedAt.IsZero() && now.Sub(s.closedAt) < cfg.RetryTimeout
	if again {
		s.tries++
	} else {
		s.tries = 0
	}
	s.circuit, s.openedAt, s.good, s.seen = model.CircuitOpen, now, 0, 0
}

// take makes v the cluster's verdict: its status before any override for flapping (see settle). A change of status
// counts toward flapping.
func (s *state) take(v verdict, now time.Time) {
	// A status that an earlier leader pinned because of flapping is not a real verdict, so
	// replacing it does not count as a change.
	if v.status != s.raw.status && !s.raw.uncertain() && !v.uncertain() && s.raw.reason != ReasonFlapping {
		s.noteChange(v.status, now)
	}
	s.raw, s.seen = v, 0
}

// noteChange remembers a change of the verdict's status. Consecutive changes in the same direction
// count as one: a failing cluster passes through Degraded, and that is not flapping.
func (s *state) noteChange(status string, now time.Time) {
	last := &s.changes[flapChanges-1]
	better := severity[status] < severity[s.raw.status]
	worst := worse(s.raw.status, status)
	if !last.at.IsZero() && last.better == better {
		last.at, last.worst = now, worse(last.worst, worst)
		return
	}
	copy(s.changes[:], s.changes[1:])
	*last = change{now, better, worst}
}

// settle computes the status that readers see. It is the current verdict (s.raw), except that a flapping cluster, whose
// status changes too often, is shown with its worst recent status.
func (s *state) settle(cfg Config, now, wall time.Time) {
	last, first := s.changes[flapChanges-1].at, s.changes[0].at
	window := flapWindow * cfg.Interval
	if s.health.Agent != nil {
		window += 2 * cfg.SiteGracePeriod()
	}
	flapping := s.held != "" || !first.IsZero() && now.Sub(first) <= window
	if flapping && (now.Sub(last) >= calmAfter*cfg.Interval || s.raw.uncertain()) {
		flapping = false
		s.changes = [flapChanges]change{}
	}
	shown := s.raw
	if flapping {
		if s.health.Agent != nil {
			s.held = "" // or one long outage would cut off a site for as long as its link has short ones
		}
		for _, c := range s.changes {
			s.held = worse(s.held, c.worst)
		}
		shown = verdict{s.held, ReasonFlapping, fmt.Sprintf("the status changes often; it was last found %s", s.raw.status)}
	} else {
		s.held = ""
	}
	shown = withTermRefusal(shown, s.refusalReason)
	if shown.status != s.health.Status || s.health.Since == nil {
		s.health.Since = &wall
	}
	s.health.Status, s.health.Reason, s.health.Message = shown.status, shown.reason, shown.message
	s.health.Circuit = s.circuit
}
