package health

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// ReasonNoAgent is the reason in a site's health if the site's agent has never connected.
const ReasonNoAgent = "NoAgent"

// addAgent adds the status of a site's agent to the result of a probe. If the agent is not connected, it also explains
// why.
func (m *Monitor) addAgent(ctx context.Context, cluster string, o *observation) {
	status, excused := m.deps.Agent(ctx, cluster, o.outcome == answered)
	o.agent, o.excused = &status, excused
	switch {
	case status.Connected && storage.IsOutdatedAgent(status.Version, m.deps.AllUpgraded):
		o.outcome, o.reason, o.message = unusable, model.ReasonAgentOutdated, string(tunnel.ErrOutdated)
	case status.Connected:
	case status.Trouble != "" && !status.Revoked:
		o.definite = true
		o.message = "the agent last said that it can't read its Kubernetes: " + status.Trouble
	case status.Since.IsZero():
		o.outcome, o.reason = unusable, ReasonNoAgent
		o.message = "no agent has connected yet; apply what oprc-pm clusters join prints, then read the agent's log"
	case status.Revoked:
		o.outcome, o.reason = unusable, model.ReasonAgentRevoked
		o.message = model.AgentRevokedText
	default:
		o.message = string(tunnel.ErrNoAgent)
	}
}

// takeAgent stores the agent's status after a probe. For a disconnected agent, Since becomes the time at which it was
// first found disconnected. found is nil for a cluster without an agent.
func (s *state) takeAgent(found *model.AgentStatus, wall time.Time) {
	if before := s.health.Agent; found != nil && !found.Connected && !found.Since.IsZero() {
		away := *found
		if away.Since = wall; before != nil && !before.Connected && !before.Since.IsZero() {
			away.Since = before.Since
		}
		found = &away
	}
	if s.health.Agent = found; found == nil {
		s.health.Vitals = nil
	}
}

func agentDiffers(a, b *model.AgentStatus) bool {
	if a == nil || b == nil {
		return a != b
	}
	apart := *a
	apart.Since = b.Since
	return apart != *b || !a.Since.Equal(b.Since)
}
