// Package pings makes HTTP clients notice a connection that has died in silence, as after a NAT has forgotten it.
// HTTP/2 sends all requests to a host over one connection, and a request that times out does not close it. Without
// pings, every later request fails too, until TCP gives up after a quarter of an hour.
package pings

import (
	"net/http"
	"time"
)

const (
	// After is the silence after which a connection gets a ping.
	After = 20 * time.Second
	// Patience is how long the answer may take before the connection is closed.
	Patience = 15 * time.Second
)

// With turns the pings of a transport on, and returns it. Every transport that may speak HTTP/2 must pass through here.
func With(transport *http.Transport) *http.Transport {
	transport.HTTP2 = &http.HTTP2Config{SendPingTimeout: After, PingTimeout: Patience}
	return transport
}

// DefaultTransport returns a copy of http.DefaultTransport with pings.
func DefaultTransport() *http.Transport { return With(http.DefaultTransport.(*http.Transport).Clone()) }
