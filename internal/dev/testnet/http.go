package testnet

import (
	"net/http"
	"testing"
	"time"
)

// Serve serves a handler until the test ends, and returns its URL.
func (n *Network) Serve(t *testing.T, handler http.Handler) string {
	t.Helper()
	l, err := n.Listen(t.Context(), "tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: handler, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(l) }() // it ends with Close
	t.Cleanup(func() { _ = server.Close() })
	return "http://" + l.Addr().String()
}

// Transport returns an HTTP transport that dials through the in-memory network, with keep-alives disabled.
func (n *Network) Transport() *http.Transport {
	return &http.Transport{DialContext: n.DialContext, DisableKeepAlives: true}
}
