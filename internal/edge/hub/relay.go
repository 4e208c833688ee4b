package hub

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
)

const (
	// maxStreams limits the open requests to one site.
	maxStreams = 256
	// These ping settings detect a dead relay connection. A node uses such a connection to reach the sites whose agents
	// are connected to another node. If that node goes silent, all calls to those sites' CRMs hang until the relay
	// connection is closed. So it must be closed before those agents have reconnected to other nodes.
	relayPingAfter, relayPingTimeout = 2 * time.Second, 8 * time.Second
	// maxUnauthenticatedRelays limits the connections that claim to come from a node, and have not proved it yet.
	maxUnauthenticatedRelays = 1024
	// notSentHeader marks the response of a relaying node that did not forward the request. Its value says why.
	notSentHeader = "X-Oprc-Not-Sent"
	// mergesPath is the path at which another node reaches Deps.Merges.
	mergesPath = "/merges"
)

// RoundTrip sends a request to the agent of the cluster that r.Host names, either through this node's tunnel or through
// the node that holds the tunnel. It never repeats a request that may have arrived.
func (h *Hub) RoundTrip(r *http.Request) (*http.Response, error) {
	if t := h.tunnelOf(r.Host); t != nil {
		return t.roundTrip(r)
	}
	site, err := h.record(r.Context(), r.Host)
	if err != nil || site.Tunnel == "" || site.Node == h.deps.Node {
		return nil, errors.Join(tunnel.ErrNoAgent, err)
	}
	return via{h, site.Node}.RoundTrip(r)
}

func (t *openTunnel) roundTrip(r *http.Request) (*http.Response, error) {
	switch checked := r.Header.Get(tunnel.KubectlHeader); {
	case t == nil, checked != "" && checked != t.id:
		return nil, tunnel.ErrNoAgent
	case (checked != "" || !servesUpgrade(r.URL.Path)) && t.isOutdated():
		return nil, tunnel.ErrOutdated
	case checked == "" && t.isOutside(r.URL.Path):
		return nil, tunnel.NotSentError("the cluster's kubernetes.namespace is not that of its agent")
	case t.client.InFlight() >= maxStreams:
		return nil, tunnel.ErrBusy
	}
	return t.client.RoundTrip(r)
}

// servesUpgrade reports whether the upgrade of an agent needs requests to a path.
func servesUpgrade(path string) bool {
	return path == tunnel.PingPath || path == tunnel.GuardPath || strings.HasPrefix(path, tunnel.KubernetesPath+"/")
}

// isOutside reports whether a Kubernetes API path names a namespace other than the agent's. Such requests are refused,
// unless they come from an admin's kubectl. Otherwise a user with only the operator role could put any namespace into a
// cluster's settings, and reach it at a site that has given its agent all rights in order to allow kubectl access.
func (t *openTunnel) isOutside(path string) bool {
	_, rest, namesOne := strings.Cut(path, "/namespaces/")
	namespace, _, _ := strings.Cut(rest, "/")
	return namesOne && namespace != t.namespace
}

// via sends requests through another node.
type via struct {
	hub  *Hub
	node string
}

func (v via) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Host = v.node
	response, err := v.hub.relay.RoundTrip(r)
	if err != nil {
		return nil, err
	}
	if why := response.Header.Get(notSentHeader); why != "" {
		_ = response.Body.Close()
		return nil, tunnel.NotSentError(why)
	}
	return response, nil
}

// MergesAt returns a transport that sends each request to Deps.Merges of the node with the given id.
func (h *Hub) MergesAt(node string) http.RoundTripper { return mergesVia{h, node} }

type mergesVia via

func (v mergesVia) RoundTrip(r *http.Request) (*http.Response, error) {
	r = r.Clone(r.Context())
	r.URL.Path = mergesPath
	return via(v).RoundTrip(r)
}

func (h *Hub) dialRelay(_ context.Context, node string) (net.Conn, error) {
	if h.deps.Dial == nil {
		return nil, tunnel.ErrNoAgent
	}
	ctx, cancel := context.WithTimeout(h.life, askTimeout)
	defer cancel()
	conn, err := h.deps.Dial(ctx, node)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", tunnel.ErrNoAgent, err)
	}
	return boundConn{conn, context.AfterFunc(h.life, func() { _ = conn.Close() })}, nil
}

// boundConn is a connection that is also closed when the hub stops.
type boundConn struct {
	net.Conn
	release func() bool
}

func (c boundConn) Close() error {
	c.release()
	return c.Conn.Close()
}

// ServeRelay passes the requests of another node on to this node's tunnels, until the connection ends. The
// caller must have authenticated that node.
func (h *Hub) ServeRelay(conn net.Conn) { tunnel.Serve(h.life, conn, http.HandlerFunc(h.pass)) }

// AcceptRelay authenticates a node that has connected to the API's port, and then calls ServeRelay.
func (h *Hub) AcceptRelay(conn net.Conn, key string) {
	if h.deps.Accept == nil {
		return
	}
	select {
	case h.unauthenticatedRelays <- struct{}{}:
	default:
		return
	}
	conn, err := h.deps.Accept(conn, key)
	if <-h.unauthenticatedRelays; err == nil {
		h.ServeRelay(conn)
	}
}

func (h *Hub) pass(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case tunnelStatePath:
		h.serveTunnelState(w, r.Host)
		return
	case mergesPath:
		h.deps.Merges(w, r)
		return
	}
	out := r.Clone(r.Context())
	out.URL.Scheme, out.URL.Host, out.RequestURI = "http", r.Host, ""
	if r.ContentLength == 0 {
		out.Body = nil
	}
	t := h.tunnelOf(r.Host)
	response, err := t.roundTrip(out)
	if why, is := errors.AsType[tunnel.NotSentError](err); is {
		w.Header().Set(notSentHeader, string(why))
		w.WriteHeader(http.StatusBadGateway)
		return
	}
	if err == nil {
		defer response.Body.Close()
		maps.Copy(w.Header(), response.Header)
		w.Header().Del(notSentHeader)
		w.Header().Del("Connection") // with it, a site could close the connection that all sites share
		w.WriteHeader(response.StatusCode)
		err = tunnel.StreamResponse(w, response.Body)
	}
	if err != nil {
		panic(http.ErrAbortHandler) // this resets the stream, so that the caller can't take a part for the whole
	}
}
