// Package hub is the nodes' side of the tunnels that agents open. It admits agents, holds their tunnels, and
// carries any node's requests to the node that holds a tunnel. DESIGN.md has the rules.
package hub

import (
	"bytes"
	"context"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/storage"
)

const (
	// Every sweepInterval, a node compares its tunnels with the sites' records in the store. It drops all tunnels if it
	// can't read the current records within sweepTimeout. So an agent whose token was revoked loses its tunnel within
	// 10 s, even at a node that is cut off from the others, and the agents of such a node connect to another node.
	sweepInterval, sweepTimeout = time.Second, 7 * time.Second
	// askTimeout limits a request that the agent answers by itself, without calling the CRM or Kubernetes.
	askTimeout = 5 * time.Second
)

// Store is the part of storage.Store that a Hub uses.
type Store = storage.ViewApplier

// Deps holds the dependencies of a Hub.
type Deps struct {
	Store Store
	// Node is this node's id.
	Node string
	// Dial opens an authenticated connection to the node with the given id, which serves it with Hub.ServeRelay. Dial
	// is nil if there are no other nodes.
	Dial func(ctx context.Context, node string) (net.Conn, error)
	// Accept authenticates another node that has connected to the API's port; see PeerKey.Accept. It is nil if the
	// nodes reach each other on the cluster port.
	Accept func(conn net.Conn, key string) (net.Conn, error)
	// Authorities returns the certificates that agents should trust, in PEM form.
	Authorities func() string
	// RuntimeName returns the name of a unit's Kubernetes resource. It is kube.RuntimeName, which is passed in because
	// importing package kube would link client-go into every program that uses the API.
	RuntimeName func(unit string) string
	// AllUpgraded returns an error while some node runs the previous release. It is nil if there are no other nodes.
	AllUpgraded func() error
	// Merges serves the other nodes' calls for merges of backups; see backup.Merger. They share the hub's connections,
	// because those exist with every storage driver.
	Merges http.HandlerFunc
	Logger *slog.Logger
}

// Hub holds the tunnels of one node. It is safe for concurrent use.
type Hub struct {
	deps                  Deps
	relay                 *http.Transport
	unauthenticatedRelays chan struct{}
	// life is canceled when Run returns, which closes all connections.
	life context.Context
	end  context.CancelFunc

	// mu guards the fields below.
	mu sync.Mutex
	// tunnels holds this node's open tunnels by cluster, at most one for each.
	tunnels map[string]*openTunnel
	// limiters has an entry for each cluster whose agent has presented a valid token to this node.
	limiters map[string]*siteLimiters
	// kubectl tracks the kubectl requests that admins send to sites through their tunnels. It has an entry for each
	// site that allows such access, or that an admin has tried to reach.
	kubectl map[string]kubectlUse
}

// openTunnel is an agent's tunnel that ends at this node.
type openTunnel struct {
	id, namespace string
	// isOutdated reports whether the agent is so old that the tunnel serves only its upgrade.
	isOutdated func() bool
	client     *http.ClientConn
	meter      *meter
	drop       context.CancelFunc
	// resendTrust signals that the CA certificates must be sent to the agent again.
	resendTrust chan struct{}
	// record caches the site's encoded record in the store, from the last time that sweep found this tunnel's id in it.
	// Only sweep uses it.
	record []byte
}

// NewHub returns a hub without tunnels. It does no I/O.
func NewHub(deps Deps) *Hub {
	h := &Hub{deps: deps, tunnels: map[string]*openTunnel{}, limiters: map[string]*siteLimiters{}, kubectl: map[string]kubectlUse{}}
	h.life, h.end = context.WithCancel(context.Background())
	h.relay, h.unauthenticatedRelays = tunnel.NewTransport(h.dialRelay), make(chan struct{}, maxUnauthenticatedRelays)
	h.relay.HTTP2.SendPingTimeout, h.relay.HTTP2.PingTimeout = relayPingAfter, relayPingTimeout
	return h
}

// Authorities returns the certificates that agents should trust, in PEM form.
func (h *Hub) Authorities() string { return h.deps.Authorities() }

// Run periodically closes each tunnel whose id is no longer in its site's record in the store, for example because the
// token was revoked. When ctx ends, it closes all connections.
func (h *Hub) Run(ctx context.Context) {
	defer h.end()
	defer h.dropAll()
	told := h.Authorities()
	for wait.For(ctx, sweepInterval) {
		h.mu.Lock()
		tunnels := maps.Clone(h.tunnels) // before the read, so that it sees the record of each
		h.mu.Unlock()
		if len(tunnels) == 0 {
			continue
		}
		if now := h.Authorities(); now != told {
			told = now
			for _, t := range tunnels {
				wait.Wake(t.resendTrust)
			}
		}
		if err := h.sweep(ctx, tunnels); err != nil && ctx.Err() == nil {
			h.deps.Logger.Warn("dropping the tunnels of all agents, because this node can't check their tokens", "tunnels", len(tunnels), "err", err)
			h.dropAll()
		}
	}
}

func (h *Hub) sweep(ctx context.Context, tunnels map[string]*openTunnel) error {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	for {
		_, err := h.deps.Store.View(ctx, storage.ReadOptions{}, func(r storage.Reader) error {
			for cluster, t := range tunnels {
				if err := t.check(r, cluster); err != nil {
					return err
				}
			}
			return nil
		})
		if err == nil || !wait.For(ctx, sweepInterval) {
			return err
		}
	}
}

// check drops the tunnel if the site's record no longer has the tunnel's id. Records seldom change, so check decodes a
// record only if it differs from the cached one.
func (t *openTunnel) check(r storage.Reader, cluster string) error {
	record, err := r.Get(storage.SiteKey(cluster))
	if err != nil || record != nil && bytes.Equal(record, t.record) {
		return err
	}
	site, err := storage.ReadSite(r, cluster)
	switch {
	case err != nil:
	case site.Tunnel == t.id:
		t.record = bytes.Clone(record)
	default:
		t.drop()
	}
	return err
}

func (h *Hub) dropAll() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, t := range h.tunnels {
		t.drop()
	}
	clear(h.tunnels)
}

// ServeTunnel completes the WebSocket handshake of an admitted agent, and blocks until its tunnel ends. key is the
// request's Sec-WebSocket-Key.
func (h *Hub) ServeTunnel(admitted Admission, conn net.Conn, key string) {
	ctx, drop := context.WithCancel(h.life)
	defer drop()
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	metered := newMeter(ctx, conn)
	socket, err := tunnel.Accept(metered, tunnel.AgentProtocol, key)
	if err != nil {
		return
	}
	watched := tunnel.NewCloseNotifyConn(tunnel.CheckFrames(socket, frameHeaderBytes, metered.checkFrame))
	transport := tunnel.NewTransport(func(context.Context, string) (net.Conn, error) { return watched, nil })
	transport.MaxResponseHeaderBytes, transport.HTTP2.WriteByteTimeout = maxSiteHeaderBytes, writeTimeout
	client, err := transport.NewClientConn(ctx, "http", "agent:80")
	if err != nil {
		return
	}
	t := &openTunnel{meter: metered, id: admitted.tunnel, namespace: admitted.namespace, client: client, drop: drop, resendTrust: make(chan struct{}, 1)}
	t.isOutdated = func() bool { return storage.IsOutdatedAgent(admitted.version, h.deps.AllUpgraded) }
	h.add(admitted.cluster, t)
	defer h.remove(admitted.cluster, t)
	trust, consent := time.NewTimer(h.sendTrust(ctx, &admitted, client)), time.NewTimer(0)
	for {
		select {
		case <-trust.C:
			trust.Reset(h.sendTrust(ctx, &admitted, client))
		case <-t.resendTrust:
			trust.Reset(0)
		case <-consent.C:
			consent.Reset(h.followConsent(ctx, admitted))
		case <-watched.Closed:
			return
		case <-ctx.Done():
			return
		}
	}
}

func (h *Hub) add(cluster string, t *openTunnel) {
	h.deps.Logger.Info("agent connected", "cluster", cluster)
	h.mu.Lock()
	defer h.mu.Unlock()
	if former := h.tunnels[cluster]; former != nil {
		former.drop()
	}
	h.tunnels[cluster] = t
}

func (h *Hub) remove(cluster string, t *openTunnel) {
	h.deps.Logger.Info("agent disconnected", "cluster", cluster)
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.tunnels[cluster] == t {
		delete(h.tunnels, cluster)
	}
}

// tunnelOf returns the tunnel of a cluster at this node, or nil.
func (h *Hub) tunnelOf(cluster string) *openTunnel {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.tunnels[cluster]
}

// WaitForTunnels waits until this node holds the tunnels of all the given clusters, for askTimeout at most. It returns
// false if ctx has ended.
func (h *Hub) WaitForTunnels(ctx context.Context, clusters []string) bool {
	const interval = 20 * time.Millisecond
	patient, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	isMissing := func(cluster string) bool {
		t := h.tunnelOf(cluster)
		return t == nil
	}
	for patient.Err() == nil && slices.ContainsFunc(clusters, isMissing) {
		wait.For(patient, interval)
	}
	return ctx.Err() == nil
}

// record reads a site's record from this node's copy of the state.
func (h *Hub) record(ctx context.Context, cluster string) (site storage.Site, err error) {
	return storage.Query(ctx, h.deps.Store, storage.ReadOptions{Consistency: storage.Stale}, func(r storage.Reader) (storage.Site, error) { return storage.ReadSite(r, cluster) })
}

// store replaces a site's record by compare-and-swap, so site must come from storage.ReadSite.
func (h *Hub) store(ctx context.Context, cluster string, site storage.Site) error {
	put, err := storage.NewPutSite(cluster, site)
	if err == nil {
		_, err = h.deps.Store.Apply(ctx, storage.Request{Command: put})
	}
	return err
}

// amend applies change to a site's record, unless the record names a different tunnel by now.
func (h *Hub) amend(ctx context.Context, cluster, tunnel string, change func(*storage.Site)) error {
	ctx, cancel := context.WithTimeout(ctx, sweepTimeout)
	defer cancel()
	site, err := storage.Query(ctx, h.deps.Store, storage.ReadOptions{}, func(r storage.Reader) (storage.Site, error) { return storage.ReadSite(r, cluster) })
	if err != nil || site.Tunnel != tunnel {
		return err
	}
	change(&site)
	return h.store(ctx, cluster, site)
}
