package cluster

import (
	"context"
	"net"
	"time"
)

// heardPatience is how long to wait for the address known from gossip before also dialing the host
// name.
const heardPatience = 250 * time.Millisecond

// connect opens a connection to server id at addr. If addr is a host name, DNS may not know it yet
// or may return the node's old address, and caches keep either result for half a minute. Gossip
// usually has the current address. The peer's identity is checked in any case.
func (m *mux) connect(ctx context.Context, id, addr string) (net.Conn, error) {
	host, port, err := net.SplitHostPort(addr)
	ip := m.book.ip(id)
	if err != nil || ip == "" || net.ParseIP(host) != nil {
		return m.network.Dial(ctx, addr)
	}
	return m.dialEither(ctx, net.JoinHostPort(ip, port), addr)
}

// dialEither connects to the first address, or to the second if the first fails or is slow.
func (m *mux) dialEither(ctx context.Context, first, second string) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // does not affect an established connection
	type result struct {
		conn net.Conn
		err  error
	}
	results := make(chan result, 2)
	dial := func(addr string) {
		conn, err := m.network.Dial(ctx, addr)
		results <- result{conn, err}
	}
	go dial(first)
	patience := time.NewTimer(heardPatience)
	defer patience.Stop()
	for left, both := 1, false; ; {
		select {
		case <-patience.C:
		case r := <-results:
			left--
			if r.err == nil {
				if left > 0 {
					go func() {
						if late := <-results; late.conn != nil {
							late.conn.Close()
						}
					}()
				}
				return r.conn, nil
			}
			if left == 0 && both {
				return nil, r.err
			}
		}
		if !both {
			both = true
			left++
			go dial(second)
		}
	}
}
