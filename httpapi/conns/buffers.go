package conns

import "net"

// WriteBuffers writes v with a vectored write, if it can. fasthttp wraps connections to count them, and its wrapper has
// no vectored write. WriteBuffers therefore finds the underlying Conn through conn.LocalAddr (see lazyAddr).
func WriteBuffers(conn net.Conn, v *net.Buffers) error {
	if a, ok := conn.LocalAddr().(lazyAddr); ok {
		return a.conn.writeBuffers(v)
	}
	_, err := v.WriteTo(conn)
	return err
}

// sendBufferBytes is the size of the socket's send buffer that LimitSendBuffer sets. It allows about 4 MB/s at a round
// trip of 100 ms.
const sendBufferBytes = 256 << 10

// LimitSendBuffer shrinks the socket's send buffer, so that a write deadline measures the client's progress. The kernel
// may otherwise buffer megabytes, and block the next write until a slow client has read a third of them.
func LimitSendBuffer(conn net.Conn) {
	if c := Of(conn); c != nil && tcpOf(c.Conn) != nil {
		_ = tcpOf(c.Conn).SetWriteBuffer(sendBufferBytes) // fails on a connection that is already closed
	}
}

// lazyAddr is the local address of a Conn, with a pointer back to that Conn. It lets WriteBuffers find a Conn inside a
// wrapper, which forwards only the methods of net.Conn.
type lazyAddr struct {
	net.Addr
	conn *Conn
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return lazyAddr{c.Conn.LocalAddr(), c} }

// writeBuffers is like Write, but writes several buffers at once. It removes the written data from v.
func (c *Conn) writeBuffers(v *net.Buffers) error {
	for {
		_, err := v.WriteTo(c.Conn)
		if !c.write.expiredEarly(err) {
			return err
		}
	}
}
