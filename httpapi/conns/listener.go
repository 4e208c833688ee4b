package conns

import (
	"crypto/tls"
	"net"
	"time"
)

// refusalTimeout is the timeout for writing the response that refuses a connection. That response fits in a new
// connection's send buffer.
const refusalTimeout = time.Second

// Wrap returns a listener that wraps each TCP or TLS connection in a Conn. It closes new connections at once while the
// table holds its total limit plus spareConns. On a connection without TLS, it first writes refusal, an HTTP response.
// (fasthttp's own connection limit is not used, because it cannot change once the server runs.)
func (c *Table) Wrap(l net.Listener, refusal string) net.Listener {
	return listener{Listener: l, table: c, refusal: refusal}
}

type listener struct {
	net.Listener
	table   *Table
	refusal string
}

// Accept implements net.Listener.
func (l listener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil {
			return nil, err
		}
		if c = wrap(c); !l.table.full() {
			return c, nil
		}
		// A TLS connection gets no refusal, because writing it would have to wait for the client's handshake.
		if _, plain := c.(*Conn); plain && c.SetWriteDeadline(time.Now().Add(refusalTimeout)) == nil {
			_, _ = c.Write([]byte(l.refusal))
		}
		_ = c.Close() // the client expects nothing more
	}
}

func wrap(c net.Conn) net.Conn {
	switch c := c.(type) {
	case *net.TCPConn:
		lazy := newConn(c)
		from, ok := c.RemoteAddr().(*net.TCPAddr)
		lazy.Exposed = ok && !from.IP.IsLoopback()
		return lazy
	case *tls.Conn:
		return newSecureConn(c)
	}
	return c
}
