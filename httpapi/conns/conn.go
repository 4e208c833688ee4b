package conns

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Conn is a connection whose deadlines are cheap to move. Each request moves them three times,
// usually to slightly later, and updating the runtime each time would be a twentieth of the cost of
// reading a document. So the armed deadline, which the runtime knows, may be earlier than the
// requested one, but never later. If it interrupts a call too soon, it is armed again. Callers see
// only the deadline that they requested.
type Conn struct {
	net.Conn
	read, write lazyDeadline
	// Crowding is set before the connection is served. Afterwards only the goroutine that serves
	// the connection may use it.
	Crowding Crowding
	// by is when the first request of a crowded connection must have arrived.
	by time.Time
	// Exposed is true if another machine could eavesdrop on the connection. It is also set before
	// the connection is served.
	Exposed bool
}

func newConn(c net.Conn) *Conn {
	return &Conn{Conn: c, read: lazyDeadline{arm: c.SetReadDeadline}, write: lazyDeadline{arm: c.SetWriteDeadline}}
}

// Of returns the Conn of a served connection, or nil if it has none.
func Of(c net.Conn) *Conn {
	switch c := c.(type) {
	case *Conn:
		return c
	case *secureConn:
		return c.Conn
	}
	return nil
}

// SetReadDeadline implements net.Conn.
func (c *Conn) SetReadDeadline(t time.Time) error {
	if c.Crowding != Uncrowded && (t.IsZero() || t.After(c.by)) {
		t = c.by
	}
	return c.read.set(t)
}

// SetWriteDeadline implements net.Conn.
func (c *Conn) SetWriteDeadline(t time.Time) error { return c.write.set(t) }

// SetDeadline implements net.Conn.
func (c *Conn) SetDeadline(t time.Time) error {
	return errors.Join(c.read.set(t), c.write.set(t))
}

// Read implements net.Conn.
func (c *Conn) Read(b []byte) (int, error) {
	for {
		n, err := c.Conn.Read(b)
		if n > 0 || !c.read.early(err) {
			return n, err
		}
	}
}

// Write implements net.Conn.
func (c *Conn) Write(b []byte) (int, error) {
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
func (c *Conn) SetKeepAlive(on bool) error {
	if t := tcpOf(c.Conn); t != nil {
		return t.SetKeepAlive(on)
	}
	return nil
}

// SetKeepAlivePeriod goes with SetKeepAlive.
func (c *Conn) SetKeepAlivePeriod(d time.Duration) error {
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
