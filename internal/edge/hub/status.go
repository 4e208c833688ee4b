package hub

import (
	"context"
	"encoding/json"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

const (
	// congestedAfter exceeds the round trip of a satellite, with the delay that the transfer of a guard adds.
	congestedAfter = 1500 * time.Millisecond
	// holdingPath asks another node for a holding. holdingTimeout is how long that node may take.
	holdingPath, holdingTimeout = "/holding", time.Second
)

// holding is what a node says about the tunnel of one cluster.
type holding struct {
	Holds bool `json:"holds"`
	// Busy means that a transfer is arriving.
	Busy bool `json:"busy,omitempty"`
}

func (h *Hub) holding(cluster string) holding {
	t := h.tunnelOf(cluster)
	return holding{t != nil, t != nil && t.meter.isBusy()}
}

func (h *Hub) answerHolding(w http.ResponseWriter, cluster string) {
	_ = json.NewEncoder(w).Encode(h.holding(cluster)) // the caller treats a lost answer like a lost node
}

// Agent returns the status of a site's agent after a probe. excused means that a failed probe says nothing
// about the site, because a transfer fills its link.
func (h *Hub) Agent(ctx context.Context, cluster string, answered bool) (status model.AgentStatus, excused bool) {
	site, err := h.record(ctx, cluster)
	if err != nil {
		return status, true
	}
	status = model.AgentStatus{Connected: answered, Since: site.ConnectedAt, Version: site.Version, Namespace: site.Namespace, Kubectl: site.Kubectl, Trouble: site.Trouble}
	if present := digestOf(h.Authorities()); !site.ConnectedAt.IsZero() {
		status.Revoked, status.LacksAuthorities = site.IsRevoked(), present != "" && present != site.Authorities
	}
	if answered || site.Tunnel == "" {
		return status, false
	}
	var there holding
	if site.Node == h.deps.Node {
		there = h.holding(cluster)
	} else {
		ctx, cancel := context.WithTimeout(ctx, holdingTimeout)
		defer cancel()
		// A node that does not answer holds no tunnel.
		_ = tunnel.Site{Cluster: cluster, Through: via{h, site.Node}}.Ask(ctx, http.MethodGet, holdingPath, nil, &there)
	}
	status.Connected = there.Holds
	return status, there.Busy && h.isCongested(ctx, cluster)
}

// isCongested reports whether even the agent's own answer is late. If it is not, the link is no excuse for the CRM.
func (h *Hub) isCongested(ctx context.Context, cluster string) bool {
	ctx, cancel := context.WithTimeout(ctx, congestedAfter)
	defer cancel()
	return tunnel.Site{Cluster: cluster, Through: h}.Ask(ctx, http.MethodGet, tunnel.PingPath, nil, nil) != nil && ctx.Err() != nil
}
