package conns

import "net"

// WriteBuffers writes v to the connection underneath conn. The library wraps connections to count
// them, and its wrapper has no vectored write. The local address leads to the wrapped connection.
func WriteBuffers(conn net.Conn, v *net.Buffers) error {
	if a, ok := conn.LocalAddr().(lazyAddr); ok {
		return a.conn.writeBuffers(v)
	}
	_, err := v.WriteTo(conn)
	return err
}

// lazyAddr is the local address of a Conn. It is the way to find a wrapped connection, because
// wrappers forward only the methods of net.Conn.
type lazyAddr struct {
	net.Addr
	conn *Conn
}

// LocalAddr implements net.Conn.
func (c *Conn) LocalAddr() net.Addr { return lazyAddr{c.Conn.LocalAddr(), c} }

// writeBuffers is like Write, for several pieces. It removes the written data from v.
func (c *Conn) writeBuffers(v *net.Buffers) error {
	for {
		_, err := v.WriteTo(c.Conn)
		if !c.write.early(err) {
			return err
		}
	}
}
