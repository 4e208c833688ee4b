// Package testnet is an in-memory network. Nothing in it waits for the operating system, so servers and clients that
// use it can run in the synthetic time of testing/synctest.
package testnet

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"sync"
	"syscall"
)

// Network connects the listeners and dialers that share it. The zero value is ready for use.
type Network struct {
	// mu guards the other fields.
	mu        sync.Mutex
	listeners map[address]*listener
	lastPort  int
}

// address is HOST:PORT.
type address string

func (address) Network() string  { return "tcp" }
func (a address) String() string { return string(a) }

// tcp converts a numeric address to a *net.TCPAddr, the type from which servers read their peer's IP address. It
// returns any other address unchanged.
func (a address) tcp() net.Addr {
	numeric, err := netip.ParseAddrPort(string(a))
	if err != nil {
		return a
	}
	return net.TCPAddrFromAddrPort(numeric)
}

// Listen is like net.ListenConfig.Listen. Port 0 picks a port that was never used.
func (n *Network) Listen(_ context.Context, network, addr string) (net.Listener, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if host, anyPort := strings.CutSuffix(addr, ":0"); anyPort {
		n.lastPort++
		addr = host + ":" + strconv.Itoa(n.lastPort)
	}
	at := address(addr)
	if n.listeners[at] != nil {
		return nil, &net.OpError{Op: "listen", Net: network, Addr: at, Err: os.NewSyscallError("bind", syscall.EADDRINUSE)}
	}
	if n.listeners == nil {
		n.listeners = map[address]*listener{}
	}
	n.listeners[at] = &listener{network: n, at: at, arriving: make(chan net.Conn), closed: make(chan struct{})}
	return n.listeners[at], nil
}

// DialContext is like net.Dialer.DialContext.
func (n *Network) DialContext(ctx context.Context, network, addr string) (net.Conn, error) {
	n.mu.Lock()
	l := n.listeners[address(addr)]
	n.mu.Unlock()
	failed := &net.OpError{Op: "dial", Net: network, Addr: address(addr), Err: os.NewSyscallError("connect", syscall.ECONNREFUSED)}
	if l == nil {
		return nil, failed
	}
	there, back := newPipe(), newPipe()
	select {
	case l.arriving <- &conn{in: there, out: back, at: l.at}:
		return &conn{in: back, out: there, at: l.at}, nil
	case <-l.closed:
	case <-ctx.Done():
		failed.Err = ctx.Err()
	}
	return nil, failed
}

type listener struct {
	network  *Network
	at       address
	arriving chan net.Conn
	closed   chan struct{}
}

func (l *listener) Addr() net.Addr { return l.at }

func (l *listener) Accept() (net.Conn, error) {
	select {
	case c := <-l.arriving:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *listener) Close() error {
	l.network.mu.Lock()
	defer l.network.mu.Unlock()
	if l.network.listeners[l.at] == l {
		delete(l.network.listeners, l.at)
		close(l.closed)
	}
	return nil
}
