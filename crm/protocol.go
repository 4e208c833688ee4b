package crm

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
)

// This file detects gRPC CRMs that are called over HTTP.
//
// The platform's CRMs accept both HTTP versions. They answer any unknown path with 200, no body and
// grpc-status 12 (UNIMPLEMENTED), so a client that ignores grpc-status would think that a delete
// succeeded. An HTTP/2-only server sends its settings at once, and closes the connection when it
// reads an HTTP/1.1 request.

func (c *caller) speaksGRPC(call string, err error) error {
	return &CallError{Cluster: c.cluster, Call: call, Class: ClassRetryable, Reason: ReasonSpeaksGRPC, Message: "it speaks gRPC, not HTTP", NotSent: true, Err: err}
}

// isGRPC reports whether a response is a gRPC response. Proxies send those only to gRPC clients.
func isGRPC(header http.Header) bool {
	return header.Get("Grpc-Status") != "" || strings.HasPrefix(header.Get("Content-Type"), "application/grpc")
}

// errHTTP2 aborts connections whose peer speaks HTTP/2 where HTTP/1.1 is expected.
var errHTTP2 = errors.New("the answer begins with the settings of HTTP/2")

// dialHTTP returns a dialer whose connections detect a peer that speaks HTTP/2 unasked. The check is in the connection
// because the peer's settings frame may arrive before or after the request is sent, and net/http reports the two cases
// with different, untyped errors.
func dialHTTP(dialer Dialer) func(ctx context.Context, network, addr string) (net.Conn, error) {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dialer.DialContext(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &http2DetectingConn{Conn: conn}, nil
	}
}

// http2DetectingConn is a connection whose first Read fails with errHTTP2 if the peer begins with an HTTP/2 settings
// frame.
type http2DetectingConn struct {
	net.Conn
	begun bool
}

// Read implements net.Conn. It needs no lock, because net/http, or the TLS layer on top of this connection, calls it
// from one goroutine at a time.
func (c *http2DetectingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if n > 0 && !c.begun {
		c.begun = true
		if isSettings(b[:n]) {
			return 0, errHTTP2
		}
	}
	return n, err
}

// isSettings reports whether data begins like an HTTP/2 settings frame: a length below 65,536, then
// type 4. Neither HTTP/1.1 nor TLS ever begins with a zero byte.
func isSettings(data []byte) bool { return data[0] == 0 && (len(data) < 4 || data[3] == 4) }
