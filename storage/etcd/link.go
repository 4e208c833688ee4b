package etcd

import (
	"context"
	"crypto/tls"
	"net"
	"strings"
	"sync/atomic"
	"time"

	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
)

// link is a connection to a member of etcd. After a request, answered or not, the caller finds the
// link through the local address that the transport reports.
type link struct {
	net.Conn
	// raw is the connection below TLS. Closing it never blocks.
	raw  net.Conn
	made time.Time
	// filled is when data last arrived, as the time since made.
	filled atomic.Int64
}

type linkAddr struct {
	net.Addr
	link *link
}

// dataSize is larger than any single read while the peer only sends keepalives.
const dataSize = 1024

// LocalAddr implements net.Conn.
func (l *link) LocalAddr() net.Addr { return linkAddr{l.Conn.LocalAddr(), l} }

// Read implements net.Conn.
func (l *link) Read(b []byte) (int, error) {
	n, err := l.Conn.Read(b)
	if n >= dataSize {
		l.filled.Store(int64(time.Since(l.made)))
	}
	return n, err
}

// broughtSince reports whether data arrived after t.
func (l *link) broughtSince(t time.Time) bool {
	return l.made.Add(time.Duration(l.filled.Load())).After(t)
}

// cut closes the connection even while it is in use.
func (l *link) cut() { _ = l.raw.Close() } // it may be closed already

// handshake secures each connection with the current TLS settings, and wraps it in a link. The
// embedded credentials handle connections without TLS, and only describe those with TLS.
type handshake struct {
	credentials.TransportCredentials
	settings func() (*tls.Config, error) // nil: without TLS
}

// newHandshake behaves like etcd's client: the first endpoint decides for all, and https:// needs
// no settings.
func newHandshake(cfg Config) (*handshake, error) {
	first, settings := cfg.Endpoints[0], cfg.TLS
	switch {
	case strings.HasPrefix(first, "http://"):
		settings = nil
	case settings == nil && (strings.HasPrefix(first, "https://") || strings.HasPrefix(first, "unixs:")):
		settings = func() (*tls.Config, error) { return &tls.Config{MinVersion: tls.VersionTLS12}, nil }
	}
	if settings == nil {
		return &handshake{TransportCredentials: insecure.NewCredentials()}, nil
	}
	config, err := settings()
	if err != nil {
		return nil, err
	}
	return &handshake{TransportCredentials: credentials.NewTLS(config), settings: settings}, nil
}

// ClientHandshake implements credentials.TransportCredentials.
func (h *handshake) ClientHandshake(ctx context.Context, authority string, raw net.Conn) (net.Conn, credentials.AuthInfo, error) {
	present := h.TransportCredentials
	if h.settings != nil {
		config, err := h.settings()
		if err != nil {
			return nil, nil, err
		}
		present = credentials.NewTLS(config)
	}
	conn, info, err := present.ClientHandshake(ctx, authority, raw)
	if err != nil {
		return nil, nil, err
	}
	return &link{Conn: conn, raw: raw, made: time.Now()}, info, nil
}

// Clone implements credentials.TransportCredentials.
func (h *handshake) Clone() credentials.TransportCredentials {
	return &handshake{TransportCredentials: h.TransportCredentials.Clone(), settings: h.settings}
}
