package health

import (
	"context"
	"time"

	"github.com/oprc/oprc-pm/crm/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// ReasonNoAgent: no agent has ever connected the site.
const ReasonNoAgent = "NoAgent"

// addAgent completes the probe of a site with what the nodes know of its tunnel.
func (m *Monitor) addAgent(ctx context.Context, cluster string, o *observation) {
	status, excused := m.deps.Agent(ctx, cluster, o.outcome == answered)
	o.agent, o.excused = &status, excused
	switch {
	case status.Connected:
	case status.Since.IsZero():
		o.outcome, o.reason = unusable, ReasonNoAgent
		o.message = "no agent has connected yet; apply what oprc-pm clusters join prints, then read the agent's log"
	default:
		o.message = string(tunnel.ErrNoAgent)
	}
}

// takeAgent notes the status of the agent after a probe; a direct cluster has none.
func (s *state) takeAgent(found *model.AgentStatus, wall time.Time) {
	before := s.health.Agent
	switch {
	case found == nil || found.Connected || found.Since.IsZero():
		s.health.Agent = found
	case before == nil || before.Connected || before.Since.IsZero():
		s.health.Agent = &model.AgentStatus{Since: wall, Version: found.Version}
	}
}

func agentDiffers(a, b *model.AgentStatus) bool {
	if a == nil || b == nil {
		return a != b
	}
	return a.Connected != b.Connected || a.Version != b.Version || !a.Since.Equal(b.Since)
}
