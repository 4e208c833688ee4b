package pings

import (
	"context"
	"net"
	"net/http"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/oprc/oprc-pm/internal/dev/testnet"
)

// lossyConn drops all that is written to it once lost is set.
type lossyConn struct {
	net.Conn
	lost *atomic.Bool
}

func (c lossyConn) Write(b []byte) (int, error) {
	if c.lost.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// Fault: An HTTP/2 connection dies without a word, and each request gives up after ten seconds.
// Expected: Within a minute, a request goes over a new connection.
func TestADeadConnectionIsReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var protocols http.Protocols
		protocols.SetUnencryptedHTTP2(true)
		network := new(testnet.Network)
		listener, err := network.Listen(t.Context(), "tcp", "127.0.0.1:80")
		if err != nil {
			t.Fatal(err)
		}
		server := &http.Server{Handler: http.NotFoundHandler(), Protocols: &protocols, ReadHeaderTimeout: time.Minute}
		go func() { _ = server.Serve(listener) }() // ends with Close
		defer func() { _ = server.Close() }()
		var newest *atomic.Bool
		transport := With(&http.Transport{Protocols: &protocols, DialContext: func(ctx context.Context, kind, addr string) (net.Conn, error) {
			conn, err := network.DialContext(ctx, kind, addr)
			newest = new(atomic.Bool)
			return lossyConn{conn, newest}, err
		}})
		defer transport.CloseIdleConnections()
		answers := func() bool {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+listener.Addr().String(), nil)
			if err != nil {
				t.Fatal(err)
			}
			response, err := transport.RoundTrip(request)
			return err == nil && response.Body.Close() == nil
		}
		if !answers() {
			t.Fatal("the first request has failed")
		}
		newest.Store(true)
		for died := time.Now(); !answers(); {
			if time.Since(died) > time.Minute {
				t.Fatal("after a minute, requests still use the dead connection")
			}
		}
	})
}
