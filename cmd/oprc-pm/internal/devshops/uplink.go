package devshops

import (
	"context"
	"net"
	"sync"

	"github.com/oprc/oprc-pm/internal/wait"
)

// uplink carries an agent's tunnel. The agent keeps running while it is cut.
type uplink struct {
	// restored wakes the dial that waits.
	restored chan struct{}

	// mu guards what follows. An agent has only one tunnel at a time.
	mu     sync.Mutex
	isCut  bool
	tunnel net.Conn
}

func newUplink() *uplink { return &uplink{restored: make(chan struct{}, 1)} }

// dial hangs while the uplink is cut, as on a dead line.
func (u *uplink) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	for {
		conn, err := new(net.Dialer).DialContext(ctx, network, addr)
		if err != nil || u.carries(conn) {
			return conn, err
		}
		_ = conn.Close() // nothing was sent
		if !wait.On(ctx, u.restored) {
			return nil, ctx.Err()
		}
	}
}

// carries notes the newest connection, and reports whether it may be used.
func (u *uplink) carries(conn net.Conn) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.tunnel = conn
	return !u.isCut
}

func (u *uplink) cut() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isCut = true
	if u.tunnel != nil {
		_ = u.tunnel.Close() // it may have ended before
	}
}

func (u *uplink) restore() {
	u.mu.Lock()
	defer u.mu.Unlock()
	u.isCut = false
	wait.Wake(u.restored)
}
