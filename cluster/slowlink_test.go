package cluster_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
)

// slowLink is a link to some nodes, with a limit in bytes per second that they share. It has no
// limit until it is made slow.
type slowLink struct {
	nodes []int

	mu    sync.Mutex // guards the fields below
	addrs map[string]bool
	rate  int64     // bytes per second; 0: no limit
	free  time.Time // when the accepted bytes will have passed
	// hold, if not nil, blocks all traffic after a given number of further bytes.
	hold *linkHold
}

// linkHold is a time in which nothing passes: from held to release.
type linkHold struct {
	after         int
	held, release chan struct{}
}

// holdAfter lets size more bytes pass and then blocks until the hold is released. Writes as small
// as the heartbeats sent during a snapshot still pass.
func (l *slowLink) holdAfter(size int) *linkHold {
	h := &linkHold{after: size, held: make(chan struct{}), release: make(chan struct{})}
	l.mu.Lock()
	l.hold = h
	l.mu.Unlock()
	return h
}

// wait waits while the link is held and the connection open.
func (l *slowLink) wait(size int, closed <-chan struct{}) {
	l.mu.Lock()
	h := l.hold
	if h == nil || size < linkChunk/8 {
		l.mu.Unlock()
		return
	}
	before := h.after
	h.after -= size
	if before > 0 && h.after <= 0 {
		close(h.held)
	}
	nothing := h.after <= 0
	l.mu.Unlock()
	if nothing {
		select {
		case <-h.release:
		case <-closed:
		}
	}
}

// linkChunk is what passes at a time: small, so that a heartbeat beside a snapshot does
// not wait.
const linkChunk = 8 << 10

func newSlowLink(nodes ...int) *slowLink {
	return &slowLink{nodes: nodes, addrs: make(map[string]bool)}
}

// option puts the link between the nodes.
func (l *slowLink) option() testcluster.Option {
	return testcluster.WithDeps(func(i int, d *cluster.Deps) { d.Network = slowNetwork{d.Network, l, i} })
}

func (l *slowLink) slow(rate int64) {
	l.mu.Lock()
	l.rate = rate
	l.mu.Unlock()
}

// pass waits until size bytes may pass.
func (l *slowLink) pass(size int) {
	l.mu.Lock()
	if l.rate == 0 {
		l.mu.Unlock()
		return
	}
	now := time.Now()
	if l.free.Before(now) {
		l.free = now
	}
	l.free = l.free.Add(time.Duration(float64(size) / float64(l.rate) * float64(time.Second)))
	due := l.free.Sub(now)
	l.mu.Unlock()
	<-time.After(due)
}

type slowNetwork struct {
	cluster.Network
	link *slowLink
	node int
}

func (n slowNetwork) Listen(addr string) (net.Listener, error) {
	listener, err := n.Network.Listen(addr)
	if err == nil && slices.Contains(n.link.nodes, n.node) {
		n.link.mu.Lock()
		n.link.addrs[listener.Addr().String()] = true
		n.link.mu.Unlock()
	}
	return listener, err
}

func (n slowNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	conn, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	n.link.mu.Lock()
	defer n.link.mu.Unlock()
	if n.link.addrs[addr] {
		return &slowConn{Conn: conn, link: n.link, closed: make(chan struct{})}, nil
	}
	return conn, nil
}

type slowConn struct {
	net.Conn
	link   *slowLink
	once   sync.Once
	closed chan struct{}
}

// Close ends a Write that waits, as it does on any connection.
func (c *slowConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *slowConn) Write(b []byte) (written int, err error) {
	for len(b) > 0 && err == nil {
		var n int
		chunk := b[:min(len(b), linkChunk)]
		c.link.wait(len(chunk), c.closed)
		c.link.pass(len(chunk))
		n, err = c.Conn.Write(chunk)
		written, b = written+n, b[n:]
	}
	return written, err
}
