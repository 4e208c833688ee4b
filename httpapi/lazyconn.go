package httpapi

import (
	"crypto/tls"
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// lazyConn is a connection whose deadlines are cheap to move. Each request moves them three times,
// usually to slightly later, and updating the runtime each time would be a twentieth of the cost of
// reading a document. So the armed deadline, which the runtime knows, may be earlier than the
// requested one, but never later. If it interrupts a call too soon, it is armed again. Callers see
// only the deadline that they requested.
type lazyConn struct {
	net.Conn
	read, write lazyDeadline
	// crowding is set before the connection is served.
	crowding crowding
	by       time.Time
	// exposed is true if another machine could eavesdrop on the connection. It is also set before
	// the connection is served.
	exposed bool
}

func newLazyConn(c net.Conn) *lazyConn {
	return &lazyConn{Conn: c, read: lazyDeadline{arm: c.SetReadDeadline}, write: lazyDeadline{arm: c.SetWriteDeadline}}
}

// crowd marks a connection as beyond a limit. Its first request must arrive by the given time.
func (c *lazyConn) crowd(how crowding, by time.Time) { c.crowding, c.by = how, by }

func (c *lazyConn) SetReadDeadline(t time.Time) error {
	if c.crowding != uncrowded && (t.IsZero() || t.After(c.by)) {
		t = c.by
	}
	return c.read.set(t)
}

func (c *lazyConn) SetWriteDeadline(t time.Time) error { return c.write.set(t) }

func (c *lazyConn) SetDeadline(t time.Time) error {
	return errors.Join(c.read.set(t), c.write.set(t))
}

func (c *lazyConn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if n > 0 || !c.read.early(err) {
			return n, err
		}
	}
}

func (c *lazyConn) Write(b []byte) (int, error) {
	written := 0
	for {
		n, err := c.Conn.Write(b[written:])
		written += n
		if !c.write.early(err) {
			return written, err
		}
	}
}

// SetKeepAlive exists because the server looks for a method with this name.
func (c *lazyConn) SetKeepAlive(on bool) error {
	if t := tcpOf(c.Conn); t != nil {
		return t.SetKeepAlive(on)
	}
	return nil
}

// SetKeepAlivePeriod goes with SetKeepAlive.
func (c *lazyConn) SetKeepAlivePeriod(d time.Duration) error {
	if t := tcpOf(c.Conn); t != nil {
		return t.SetKeepAlivePeriod(d)
	}
	return nil
}

// lazyDeadline is the deadline of one direction.
type lazyDeadline struct {
	arm func(time.Time) error
	// exact makes every requested deadline go to the runtime immediately.
	exact bool

	// mu guards the fields below. It is held while the deadline is armed, which never blocks, so
	// that the last request wins.
	mu sync.Mutex
	// wanted is the requested deadline, and armed is the one that the runtime knows. Zero means no
	// deadline.
	wanted, armed time.Time
}

func (d *lazyDeadline) set(t time.Time) error {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.wanted = t
	if !d.exact && !d.armed.IsZero() && (t.IsZero() || !t.Before(d.armed)) {
		return nil
	}
	return d.rearm()
}

func (d *lazyDeadline) rearm() error {
	if d.armed.Equal(d.wanted) {
		return nil
	}
	err := d.arm(d.wanted)
	if err == nil {
		d.armed = d.wanted
	}
	return err
}

// early reports whether a call timed out before its requested deadline. If so, it arms that
// deadline, and the caller must repeat the call.
func (d *lazyDeadline) early(err error) bool {
	if err == nil || !errors.Is(err, os.ErrDeadlineExceeded) {
		return false
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.wanted.IsZero() && !time.Now().Before(d.wanted) {
		return false
	}
	return d.rearm() == nil
}

// lazyListener hands out lazyConns.
type lazyListener struct{ net.Listener }

func (l lazyListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	switch c := c.(type) {
	case *net.TCPConn:
		lazy := newLazyConn(c)
		from, ok := c.RemoteAddr().(*net.TCPAddr)
		lazy.exposed = ok && !from.IP.IsLoopback()
		return lazy, nil
	case *tls.Conn:
		return newSecureConn(c), nil
	}
	return c, nil
}
