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
	// congestedAfter is the ping time above which a site's link counts as congested. It exceeds the round trip of a
	// satellite link plus the queueing delay that a transfer of objects from the site adds.
	congestedAfter = 1500 * time.Millisecond
	// tunnelStatePath is the path at which another node serves its tunnelState for a cluster. tunnelStateTimeout is how
	// long that node may take.
	tunnelStatePath, tunnelStateTimeout = "/holding", time.Second
)

// tunnelState is what a node reports about its tunnel to one cluster.
type tunnelState struct {
	Connected bool `json:"holds"`
	// Busy means that a large transfer from the site is in progress.
	Busy bool `json:"busy,omitempty"`
}

func (h *Hub) tunnelStateOf(cluster string) tunnelState {
	t := h.tunnelOf(cluster)
	return tunnelState{t != nil, t != nil && t.meter.isBusy()}
}

func (h *Hub) serveTunnelState(w http.ResponseWriter, cluster string) {
	_ = json.NewEncoder(w).Encode(h.tunnelStateOf(cluster)) // the caller treats a lost answer like a lost node
}

// AgentStatus returns the status of a site's agent after a health probe; answered says whether the site answered that
// probe. excused means that a failed probe must not count against the site, because a transfer saturates the site's
// link, or because this node can't read the site's record in the store.
func (h *Hub) AgentStatus(ctx context.Context, cluster string, answered bool) (status model.AgentStatus, excused bool) {
	site, err := h.record(ctx, cluster)
	if err != nil {
		return status, true
	}
	status = model.AgentStatus{Connected: answered, Since: site.ConnectedAt, Version: site.Version, Namespace: site.Namespace, Kubectl: site.Kubectl, Trouble: site.Trouble}
	if site.Replaced != 0 {
		status.ReplacedAt = time.UnixMilli(site.Replaced).UTC()
	}
	if present := digestOf(h.Authorities()); !site.ConnectedAt.IsZero() {
		status.Revoked, status.LacksAuthorities = site.IsRevoked(), present != "" && present != site.Authorities
	}
	if answered || site.Tunnel == "" {
		return status, false
	}
	var there tunnelState
	if site.Node == h.deps.Node {
		there = h.tunnelStateOf(cluster)
	} else {
		ctx, cancel := context.WithTimeout(ctx, tunnelStateTimeout)
		defer cancel()
		// The error is ignored: a node that does not respond is treated as holding no tunnel.
		_ = tunnel.Site{Cluster: cluster, Transport: via{h, site.Node}}.DoJSON(ctx, http.MethodGet, tunnelStatePath, nil, &there)
	}
	status.Connected = there.Connected
	return status, there.Busy && h.isCongested(ctx, cluster)
}

// isCongested reports whether even a ping of the agent times out. If the ping is quick, the link is not the reason why
// the CRM's probe failed.
func (h *Hub) isCongested(ctx context.Context, cluster string) bool {
	ctx, cancel := context.WithTimeout(ctx, congestedAfter)
	defer cancel()
	return tunnel.Site{Cluster: cluster, Transport: h}.DoJSON(ctx, http.MethodGet, tunnel.PingPath, nil, nil) != nil && ctx.Err() != nil
}
