package httpapi

import (
	"net"
	"time"
)

// Reconfigure applies the settings that can change while the server runs: limits on bodies,
// connections, requests, waiters and watch streams, rates, trusted proxies, the request timeout,
// and the defaults for package requests. cfg must be valid. A lower limit applies only to new
// connections and requests.
func (s *Server) Reconfigure(cfg Config) {
	s.live.Store(&cfg)
	s.conns.bound(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.watches.bound(cfg.MaxWatchers)
	s.trustProxies(cfg.TrustedProxies)
}

// boundListener refuses connections beyond the spare ones. The library's own limit cannot change
// once it starts serving.
type boundListener struct {
	net.Listener
	conns *connections
}

// refusalTimeout is the timeout for writing refusedConn, which fits in a new connection's buffer.
const refusalTimeout = time.Second

// refusedConn is the whole response to a connection for which there is no room.
const refusedConn = "HTTP/1.1 503 Service Unavailable\r\nConnection: close\r\nRetry-After: " + retryAfterSeconds + "\r\nContent-Length: 0\r\n\r\n"

// Accept implements net.Listener.
func (l boundListener) Accept() (net.Conn, error) {
	for {
		c, err := l.Listener.Accept()
		if err != nil || !l.conns.full() {
			return c, err
		}
		// Over TLS, the response would have to wait for the client's handshake.
		if _, plain := c.(*lazyConn); plain && c.SetWriteDeadline(time.Now().Add(refusalTimeout)) == nil {
			_, _ = c.Write([]byte(refusedConn))
		}
		_ = c.Close() // the client expects nothing more
	}
}
