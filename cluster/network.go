package cluster

import (
	"context"
	"net"
	"time"

	"github.com/oprc/oprc-pm/internal/config/ownaddr"
)

// Network creates every stream listener and every outgoing stream of a node. It is the one seam for
// TLS and for tests that cut connections.
type Network interface {
	// Listen opens a TCP listener on addr (HOST:PORT).
	Listen(addr string) (net.Listener, error)
	// Dial opens a TCP connection. Names are resolved at each call.
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// tcpNetwork is the plain Network.
type tcpNetwork struct{ dialer net.Dialer }

func newTCPNetwork() *tcpNetwork {
	return &tcpNetwork{dialer: net.Dialer{KeepAlive: 15 * time.Second}}
}

func (n *tcpNetwork) Listen(addr string) (net.Listener, error) { return net.Listen("tcp", addr) }

func (n *tcpNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	return n.dialer.DialContext(ctx, "tcp", addr)
}

// advertiseAddr returns the address at which peers reach a listener bound to bound. It uses AdvertiseHost if
// set, else the bound host, else the address of this machine that leads to the seeds.
func advertiseAddr(ctx context.Context, cfg Config, bound net.Addr) string {
	_, port, _ := net.SplitHostPort(bound.String())
	host := cfg.AdvertiseHost
	if host == "" {
		host, _, _ = net.SplitHostPort(cfg.ClusterAddr)
		if ip := net.ParseIP(host); host == "" || (ip != nil && ip.IsUnspecified()) {
			host = ownaddr.Toward(ctx, cfg.Join)
		}
	}
	return net.JoinHostPort(host, port)
}
