package conns

import (
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
)

// maxDiscarded limits how many bytes are read and discarded when a client sends plain HTTP to a TLS port.
const maxDiscarded = 64 << 10

// secureConn is a TLS connection. Its Conn sits above the encryption, not below, so code that
// unwraps the connection, such as WriteBuffers, finds the layer that accepts plain text.
type secureConn struct {
	*Conn
	session *tls.Conn
}

func newSecureConn(c *tls.Conn) *secureConn {
	lazy := newConn(c)
	// A TLS write that timed out early cannot be resumed, because the encrypted data is lost.
	lazy.write.exact = true
	return &secureConn{Conn: lazy, session: c}
}

// Handshake runs the TLS handshake. fasthttp calls it with a request's deadlines set. A client that speaks plain HTTP
// gets an explanation in plain HTTP.
func (c *secureConn) Handshake() error {
	err := c.session.Handshake()
	if header, ok := errors.AsType[tls.RecordHeaderError](err); ok && header.Conn != nil && looksLikeHTTP(header.RecordHeader) {
		const body = `{"error":"this port speaks HTTPS; the URL must begin with https://","code":"invalid"}` + "\n"
		_, werr := fmt.Fprintf(header.Conn, "HTTP/1.0 400 Bad Request\r\nContent-Type: application/json\r\nContent-Length: %d\r\nConnection: close\r\n\r\n%s", len(body), body)
		if werr == nil {
			// Closing a connection with unread data would reset it, and the response would be lost.
			_, _ = io.CopyN(io.Discard, header.Conn, maxDiscarded)
		}
	}
	return err
}

func looksLikeHTTP(header [5]byte) bool {
	return slices.Contains([]string{"GET /", "HEAD ", "POST ", "PUT /", "DELET", "OPTIO"}, string(header[:]))
}

// ConnectionState exposes the client's certificate. fasthttp also uses this method to detect TLS.
func (c *secureConn) ConnectionState() tls.ConnectionState { return c.session.ConnectionState() }

// tcpOf returns the TCP connection below a Conn, or nil for other kinds of connections.
func tcpOf(c net.Conn) *net.TCPConn {
	if session, ok := c.(*tls.Conn); ok {
		c = session.NetConn()
	}
	t, _ := c.(*net.TCPConn)
	return t
}
