package health

import (
	"time"

	"github.com/oprc/oprc-pm/model"
)

// Reasons for a cluster's status. One more is inventory.ReasonNotProbed.
const (
	// ReasonNotConfigured: this node has no settings for the cluster.
	ReasonNotConfigured = "NotConfigured"
	// ReasonCallerRefused: the CRM does not accept this node's credentials.
	ReasonCallerRefused = "CallerRefused"
	// ReasonNoClient: the cluster's settings cannot be used, see the message.
	ReasonNoClient = "NoClient"
	// ReasonProbeFailed: the CRM did not answer, or its response was not a health report.
	ReasonProbeFailed = model.ReasonProbeFailed
	// ReasonCallsFailed: the CRM answers probes, but not the dispatcher's calls.
	ReasonCallsFailed = "CallsFailed"
	// ReasonSlow: the CRM takes longer than Config.SlowAfter to answer probes.
	ReasonSlow = "Slow"
	// ReasonNoReadyNodes: the CRM reports that no Kubernetes node is ready.
	ReasonNoReadyNodes = "NoReadyNodes"
	// The ReasonReported constants mean that the CRM itself reports this status.
	ReasonReportedDegraded  = "ReportedDegraded"
	ReasonReportedUnhealthy = "ReportedUnhealthy"
	ReasonReportedUnknown   = "ReportedUnknown"
	// ReasonTermRefused: the CRM refuses the fencing term in our calls, usually because another control plane has taken
	// the CRM over.
	ReasonTermRefused = "TermRefused"
	// ReasonFlapping: the status changes so often that the worst recent status is reported instead of the current one.
	ReasonFlapping = "Flapping"
)

// needsOperator reports whether a cluster is unusable until an operator changes its settings.
func needsOperator(reason string) bool {
	switch reason {
	case ReasonNotConfigured, ReasonCallerRefused, ReasonNoClient, ReasonTermRefused:
		return true
	}
	return false
}

// Constants for damping changes of status. flapWindow and calmAfter are multiples of Config.Interval.
const (
	// confirmations is how many consecutive probes must agree before a status is accepted, and how
	// many must fail before the failures have any effect.
	confirmations = 2
	// A cluster is flapping after flapChanges changes of status within flapWindow intervals. Four changes mean two
	// outages, and each outage of a site takes Config.SiteGracePeriod longer to show, so a site's window is longer by
	// twice that period. Flapping ends after calmAfter intervals without a change.
	flapChanges = 4
	flapWindow  = 30
	calmAfter   = 15
)

// state is everything that the leader knows about one cluster's health. It is treated as a value: the function advance
// returns the next state.
type state struct {
	name string
	// health is what readers see, and recorded is what the store holds.
	health, recorded model.ClusterHealth

	// known means that this or an earlier leader has reached the cluster and recorded an event about its status.
	known bool
	// announced is the status in the cluster's last event. It can lag behind health, because no event is recorded for a
	// site that has been silent for less than Config.SiteGracePeriod.
	announced string

	// raw is the cluster's accepted status, before it is overridden for flapping. candidate is a different status that
	// recent probes suggest, and seen counts how many probes in a row have suggested it.
	raw, candidate verdict
	seen           int

	// probes and calls count the consecutive failures of probes and of the dispatcher's calls. good counts consecutive
	// answered probes.
	probes, calls failureStreak
	callFailedAt  time.Time
	good          int
	// silentSince is the start time of the first failed probe after the cluster's last answer. It is zero if no probe
	// has failed since that answer.
	silentSince time.Time

	termAcceptance

	// settingsChanged means that the settings changed since the cluster last answered. Results with the old settings
	// mean little, so the first response is accepted at once.
	settingsChanged bool

	circuit string
	// tries counts probes that failed while the circuit was open.
	tries              int
	openedAt, closedAt time.Time

	// changes are the latest changes of raw.status, oldest first. held is the status that is kept
	// while the cluster is flapping, and empty otherwise.
	changes [flapChanges]change
	held    string
}

// change is a series of consecutive status changes in one direction, for better or for worse. It records the worst
// status along the way.
type change struct {
	at     time.Time
	better bool
	worst  string
}

// verdict is a status with its explanation.
type verdict struct{ status, reason, message string }

// same compares verdicts but ignores the message, which may vary from probe to probe.
func (v verdict) same(other verdict) bool {
	return v.status == other.status && v.reason == other.reason
}

// uncertain reports whether the status is Unknown because we have no information from the CRM, and not because the CRM
// itself reports Unknown.
func (v verdict) uncertain() bool {
	return v.status == model.ClusterUnknown && v.reason != ReasonReportedUnknown
}

// failureStreak counts consecutive failures. score is their total weight.
type failureStreak struct{ count, score int }

func (r *failureStreak) add(weight int) {
	r.count++
	r.score += weight
}

// observation is the result of one interaction with a CRM.
type observation struct {
	// call is true for a dispatcher call and false for a probe.
	call    bool
	outcome outcome
	// reason and message explain an outcome other than answered.
	reason, message string
	// report is the response to a probe, and took is its latency.
	report model.ClusterHealth
	took   time.Duration
	// absent means that the outcome is unusable because no client was found.
	absent bool
	// terms, if not nil, says whether the CRM accepted or refused the fencing term of a call. The other fields are then
	// unused.
	terms *termResponse
	// twice means that a second probe was sent while the first was unanswered, and it failed too.
	twice bool
	// agent is set only for the probe of a site. excused means that the probe's failure is ignored, because a transfer
	// saturates the site's link. definite means that the agent has reported the cause, so no grace period applies.
	agent             *model.AgentStatus
	excused, definite bool
}

// failed reports whether the CRM should have answered but did not.
func (o observation) failed() bool { return o.outcome == missed || o.outcome == refused }

// weight returns how much a failure counts toward Config.FailureThreshold. A refused connection counts double, because
// an overloaded CRM cannot be its cause. A probe that waited long also counts for the probes that would have failed
// meanwhile.
func (o observation) weight() int {
	if o.outcome == refused {
		return 2
	}
	return 1 + int(o.took/longWait)
}

// longWait is how long a failed probe must have waited to count as one more failure.
const longWait = 2 * time.Second

// outcome classifies the result of a probe or a call.
type outcome uint8

const (
	// answered: the CRM responded, whatever it said.
	answered outcome = iota
	// missed: no answer, too late, a server error, or garbage.
	missed
	// refused: nothing listens at the address.
	refused
	// unusable: this node cannot call the cluster at all.
	unusable
)

// seed builds a cluster's state from its recorded health. The previous leader's conclusions carry
// over: Since stays, an open circuit stays open, and counted failures are kept.
func seed(cfg Config, name string, recorded model.ClusterHealth, now time.Time) state {
	s := state{name: name, health: recorded, recorded: recorded, circuit: recorded.Circuit}
	s.known = !recorded.LastSeen.IsZero()
	s.raw = verdict{recorded.Status, recorded.Reason, recorded.Message}
	s.announced = recorded.Status
	if s.isQuiet() {
		s.announced = model.ClusterHealthy
	}
	if s.circuit == model.CircuitHalfOpen {
		s.circuit = model.CircuitOpen
	}
	s.openedAt = now
	switch {
	case recorded.Reason == ReasonProbeFailed && recorded.Status == model.ClusterUnhealthy:
		s.probes = failureStreak{count: cfg.FailureThreshold, score: cfg.FailureThreshold}
	case recorded.Reason == ReasonProbeFailed && recorded.Status == model.ClusterDegraded:
		s.probes = failureStreak{count: confirmations, score: confirmations}
	case recorded.Reason == ReasonTermRefused:
		s.raw, s.refusalReason = verdict{status: model.ClusterHealthy}, recorded.Message
	case recorded.Reason == ReasonFlapping:
		s.held = recorded.Status
		s.changes[flapChanges-1] = change{now, false, recorded.Status}
	}
	return s
}

// restoreFlapTimer lets a new leader count the time since the last recorded change toward the end of flapping. It takes
// the recorded LastSeen as the time of that change. Without this, each leader change would restart the wait, so
// frequent leader changes would keep a healthy cluster at its worst status forever, and deployments would leave it.
func (s *state) restoreFlapTimer(wall time.Time) {
	if s.held != "" {
		last := &s.changes[flapChanges-1]
		last.at = last.at.Add(-max(0, wall.Sub(s.recorded.LastSeen)))
	}
}

// isQuiet reports whether the cluster is a site that does not answer, but is still within Config.SiteGracePeriod. No
// event is recorded for that status.
func (s *state) isQuiet() bool { return s.health.IsSilent() && s.health.Reason == ReasonProbeFailed }

// allowed reports whether the circuit breaker allows calls to the CRM.
func (s *state) allowed() bool {
	return s.circuit != model.CircuitOpen && s.circuit != model.CircuitHalfOpen
}

// suspect reports whether the next probe is likely to go unanswered.
func (s *state) suspect() bool { return s.probes.count > 0 || !s.allowed() }
