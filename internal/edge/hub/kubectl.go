package hub

import (
	"cmp"
	"context"
	"net"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// This file forwards an admin's kubectl requests to the Kubernetes of a site. A site consents to them by granting its
// agent all rights.

const (
	// maxKubectlStreams limits the open kubectl requests to one site at each node. Each request may need a second
	// HTTP/2 stream to check the site's consent. With this limit, three nodes together stay below maxStreams, the limit
	// for all requests to one site.
	maxKubectlStreams = 32
	// maxLongStreams is how many of the kubectl requests may be long-running (see isLong). The rest are left for short
	// requests.
	maxLongStreams = 24
	// consentLasts is how long a node caches a site's consent. The node at which the site's agent is connected also
	// checks the consent every consentInterval.
	consentLasts, consentInterval = 5 * time.Second, 10 * time.Minute
	// reviewTimeout limits the SelfSubjectAccessReview that checks the consent. It is long enough for a slow link that
	// a transfer has saturated.
	reviewTimeout = 15 * time.Second
	reviewPath    = tunnel.KubernetesPath + "/apis/authorization.k8s.io/v1/selfsubjectaccessreviews"
)

// kubectlUse is a node's state for the kubectl requests to one site.
type kubectlUse struct {
	// open counts all open requests, and long counts those for which isLong is true.
	open, long int
	// consentedAt is when the agent was last found to have all rights, and tunnel is the id of its tunnel at that time.
	tunnel      string
	consentedAt time.Time
}

// withKubectlUse calls f with a cluster's kubectlUse under the hub's lock, and stores f's changes.
func (h *Hub) withKubectlUse(cluster string, f func(*kubectlUse)) {
	h.mu.Lock()
	defer h.mu.Unlock()
	use := h.kubectl[cluster]
	f(&use)
	h.kubectl[cluster] = use
}

// StillAllowsKubectl reports whether an open kubectl stream to a site may go on. If the site can't be asked, for
// example because its link is saturated, the result is true if the site was found to consent within the last minute.
func (h *Hub) StillAllowsKubectl(ctx context.Context, cluster string) (isRecent bool) {
	site, err := h.record(ctx, cluster)
	if err == nil && model.CodeOf(h.requireConsent(ctx, cluster, site)) == model.CodeForbidden {
		return false
	}
	h.withKubectlUse(cluster, func(use *kubectlUse) { isRecent = time.Since(use.consentedAt) < time.Minute })
	return isRecent
}

// requireConsent returns nil if admins may use a site's Kubernetes. A refusal has the code forbidden.
func (h *Hub) requireConsent(ctx context.Context, cluster string, site storage.Site) (err error) {
	var consents bool
	h.withKubectlUse(cluster, func(use *kubectlUse) {
		consents = use.tunnel == site.Tunnel && time.Since(use.consentedAt) < consentLasts
	})
	if !consents {
		consents, err = h.askConsent(ctx, cluster, site)
	}
	switch {
	case err != nil:
		return model.Errorf(model.CodeUnavailable, "the Kubernetes of cluster %s can't be reached: %v", cluster, err)
	case !consents:
		return model.Errorf(model.CodeForbidden, "cluster %[1]s has not consented to kubectl; with local access to it, apply what oprc-pm clusters join %[1]s --kubectl --token-only prints", cluster)
	case site.ByOperator || site.NextByOperator:
		return model.Errorf(model.CodeForbidden, "an operator has issued the token of cluster %[1]s, and could pose as its agent; "+
			"with local access to it, apply what oprc-pm clusters join %[1]s --token-only prints for an admin", cluster)
	}
	return nil
}

// askConsent asks the site's Kubernetes whether the agent has all rights. If the answer has changed, it updates the
// site's record.
func (h *Hub) askConsent(ctx context.Context, cluster string, site storage.Site) (bool, error) {
	if !site.KubectlAsked {
		return false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, reviewTimeout)
	defer cancel()
	var review struct {
		Status struct {
			Allowed bool `json:"allowed"`
		} `json:"status"`
	}
	if err := (tunnel.Site{Cluster: cluster, Transport: onlyTunnel{h, site.Tunnel}}).DoJSON(ctx, http.MethodPost, reviewPath, map[string]any{
		"apiVersion": "authorization.k8s.io/v1", "kind": "SelfSubjectAccessReview",
		"spec": map[string]any{"resourceAttributes": map[string]string{"verb": "*", "group": "*", "resource": "*"}},
	}, &review); err != nil {
		return false, err
	}
	consents := review.Status.Allowed
	if consents {
		h.withKubectlUse(cluster, func(use *kubectlUse) { use.tunnel, use.consentedAt = site.Tunnel, time.Now() })
	}
	if consents != site.Kubectl {
		if err := h.amend(ctx, cluster, site.Tunnel, func(s *storage.Site) { s.Kubectl = consents }); err != nil {
			h.deps.Logger.Debug("cannot record a site's consent to kubectl, will retry", "cluster", cluster, "err", err)
		}
	}
	return consents, nil
}

// followConsent refreshes the kubectl consent in the record of a tunnel's site, and returns how long to wait before the
// next refresh.
func (h *Hub) followConsent(ctx context.Context, admitted Admission) time.Duration {
	site, err := h.record(ctx, admitted.cluster)
	if err == nil {
		site.Tunnel = admitted.tunnel // this node's copy may be behind
		_, err = h.askConsent(ctx, admitted.cluster, site)
	}
	if err != nil {
		return time.Minute
	}
	return consentInterval
}

// ForwardKubectl sends an admin's request to a site that has consented to kubectl access. The request's path must begin
// with tunnel.KubernetesPath. The request counts as open until its context ends. After status 101, the response body is
// an io.ReadWriteCloser.
func (h *Hub) ForwardKubectl(cluster string, r *http.Request) (*http.Response, error) {
	if err := h.takeSlot(cluster, r); err != nil {
		return nil, err
	}
	ctx := r.Context()
	record, err := h.record(ctx, cluster)
	if err := cmp.Or(err, h.requireConsent(ctx, cluster, record)); err != nil {
		return nil, err
	}
	direct := tunnel.Site{Cluster: cluster, Transport: onlyTunnel{h, record.Tunnel}}
	site := direct
	if r.Header.Get("Upgrade") != "" {
		site.Transport = &http.Transport{
			MaxResponseHeaderBytes: maxSiteHeaderBytes, DisableCompression: true, DisableKeepAlives: true,
			DialContext: func(_ context.Context, network, addr string) (net.Conn, error) {
				return direct.DialUpgrade(ctx, network, addr)
			},
		}
	}
	response, err := site.RoundTrip(r)
	if err != nil {
		return nil, model.Errorf(model.CodeUnavailable, "the Kubernetes of cluster %s has not answered: %v", cluster, err)
	}
	return response, nil
}

// takeSlot counts a request as open until its context ends. It returns an error if the site already has too many open
// requests.
func (h *Hub) takeSlot(cluster string, r *http.Request) (err error) {
	const crowded = "%d %s to the Kubernetes of cluster %s are open at this node; end some watches or port-forwards"
	long := 0
	if isLong(r) {
		long = 1
	}
	release := func(use *kubectlUse) {
		use.open--
		use.long -= long
	}
	h.withKubectlUse(cluster, func(use *kubectlUse) {
		switch {
		case use.open >= maxKubectlStreams:
			err = model.Errorf(model.CodeThrottled, crowded, use.open, "requests", cluster)
		case use.long+long > maxLongStreams:
			err = model.Errorf(model.CodeThrottled, crowded, use.long, "long requests", cluster)
		default:
			use.open++
			use.long += long
			context.AfterFunc(r.Context(), func() { h.withKubectlUse(cluster, release) })
		}
	})
	return err
}

// isLong reports whether a request is a watch, reads a log, or switches the protocol.
func isLong(r *http.Request) bool {
	watches, _ := strconv.ParseBool(r.URL.Query().Get("watch")) // most requests lack it
	return watches || strings.HasSuffix(r.URL.Path, "/log") || r.Header.Get("Upgrade") != ""
}

// onlyTunnel sends requests only through the tunnel with the given id, and never through an older tunnel of the site
// that a node has yet to drop.
type onlyTunnel struct {
	hub *Hub
	id  string
}

func (o onlyTunnel) RoundTrip(r *http.Request) (*http.Response, error) {
	if o.id == "" {
		return nil, tunnel.ErrNoAgent
	}
	r = r.Clone(r.Context())
	r.Header.Set(tunnel.KubectlHeader, o.id)
	return o.hub.RoundTrip(r)
}
