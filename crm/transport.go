package crm

import (
	"context"
	"crypto/tls"
	"net"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/client/pings"
)

// This file is the only place that creates connections to CRMs.

// Dialer opens connections, as a net.Dialer does.
type Dialer interface {
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// newDialer returns the dialer for one CRM.
func newDialer(cfg ClusterConfig) Dialer {
	if site := cfg.site(); site != nil {
		return site
	}
	if cfg.Dialer != nil {
		return cfg.Dialer
	}
	return &net.Dialer{Timeout: connectTimeout(cfg), KeepAlive: 15 * time.Second}
}

// connectTimeout limits the time to establish a usable connection.
func connectTimeout(cfg ClusterConfig) time.Duration { return min(cfg.Timeout, 5*time.Second) }

// newTransport creates a separate transport for one cluster, so that a hanging cluster cannot exhaust the connections
// of the others.
//
// It deliberately ignores the environment's proxy settings: a variable that someone set for a tool such as apt must not
// reroute the control plane's calls.
func newTransport(cfg ClusterConfig, tlsConfig *tls.Config) *http.Transport {
	return pings.With(&http.Transport{
		DialContext:         dialHTTP(newDialer(cfg)),
		TLSClientConfig:     tlsConfig,
		TLSHandshakeTimeout: connectTimeout(cfg),
		ForceAttemptHTTP2:   true,
		// Allow MaxConcurrency connections for the leader's reconcile loop, as many for other callers, and one for the
		// health probe.
		MaxConnsPerHost:        2*cfg.MaxConcurrency + 1,
		MaxIdleConnsPerHost:    cfg.MaxConcurrency,
		MaxIdleConns:           cfg.MaxConcurrency,
		IdleConnTimeout:        90 * time.Second,
		MaxResponseHeaderBytes: maxHeaderBytes,
		// A response must not be larger in memory than on the wire.
		DisableCompression: true,
	})
}

// maxHeaderBytes limits a response's headers, in both protocols.
const maxHeaderBytes = 64 << 10

// contextDialer dials addr for gRPC and records the error of the last attempt, which gRPC would
// reduce to text.
func contextDialer(cfg ClusterConfig, note func(error)) func(context.Context, string) (net.Conn, error) {
	dialer := newDialer(cfg)
	return func(ctx context.Context, addr string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, "tcp", addr)
		note(err)
		return conn, err
	}
}
