package conns

import (
	"crypto/tls"
	"net"
	"time"
)

const (
	// drainIdle is how long Drain waits for more data; a sender may pause for a round trip of a slow link, or wait for
	// a processor. drainTotal limits the whole duration of Drain.
	drainIdle  = time.Second
	drainTotal = 5 * time.Second
)

// Drain reads and discards the rest of a refused request. The connection is closed after the
// response. Closing it with unread bytes would reset it, and the client might never see why it was
// refused. The drain is limited by time, not size: nothing is kept in memory, and a client that
// misses the error sends everything again.
func Drain(conn net.Conn) {
	end := time.Now().Add(drainTotal)
	buf := make([]byte, 16<<10)
	for time.Now().Before(end) {
		if err := conn.SetReadDeadline(time.Now().Add(drainIdle)); err != nil {
			return
		}
		if _, err := conn.Read(buf); err != nil {
			return
		}
	}
}

// ResetOnClose makes the connection end with a TCP reset, so that the client sees a failure and not a complete
// response.
func ResetOnClose(conn net.Conn) {
	if c := Of(conn); c != nil {
		conn = c.Conn
	}
	c := tcpOf(conn)
	if c == nil {
		return
	}
	_ = c.SetLinger(0) // fails on a connection that is already closed
	if _, secure := conn.(*tls.Conn); secure {
		_ = c.Close() // TLS would first send close_notify, as after a complete body
	}
}
