package conns

import (
	"errors"
	"net"
	"os"
	"sync"
	"time"
)

// Conn is a net.Conn whose deadlines are cheap to change. Each request changes them three times, usually to a slightly
// later time, and passing each change to the Go runtime would add a twentieth to the cost of reading a document. Conn
// therefore leaves an earlier deadline in place when a later one is requested. If the earlier deadline interrupts a
// read or a write, Conn sets the requested deadline and repeats the call. Callers see only the deadline that they
// requested.
type Conn struct {
	net.Conn
	read, write lazyDeadline
	// ExceededLimit says which connection limit this connection exceeds, if any. It is set before the connection is
	// served. Afterwards only the goroutine that serves the connection may use it.
	ExceededLimit ExceededLimit
	// firstRequestDeadline is when the first request must have arrived, if the connection exceeds a limit.
	firstRequestDeadline time.Time
	// Exposed is true if the connection has no TLS and its peer is not on loopback, so that another machine could
	// eavesdrop. It is set before the connection is served.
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
	if c.ExceededLimit != WithinLimits && (t.IsZero() || t.After(c.firstRequestDeadline)) {
		t = c.firstRequestDeadline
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
		if n > 0 || !c.read.expiredEarly(err) {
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
		if !c.write.expiredEarly(err) {
			return written, err
		}
	}
}

// SetKeepAlive turns TCP keep-alives on or off. fasthttp looks for a method with this name.
func (c *Conn) SetKeepAlive(on bool) error {
	if t := tcpOf(c.Conn); t != nil {
		return t.SetKeepAlive(on)
	}
	return nil
}

// SetKeepAlivePeriod sets the interval of TCP keep-alives. fasthttp looks for it together with SetKeepAlive.
func (c *Conn) SetKeepAlivePeriod(d time.Duration) error {
	if t := tcpOf(c.Conn); t != nil {
		return t.SetKeepAlivePeriod(d)
	}
	return nil
}

// lazyDeadline is the read deadline or the write deadline of a Conn. It passes a later deadline to the Go runtime only
// when the earlier one has expired.
type lazyDeadline struct {
	arm func(time.Time) error
	// exact turns the optimization off: every requested deadline is passed to the Go runtime immediately.
	exact bool

	// mu guards the fields below. It is held during the call of arm, which never blocks, so that the deadline that was
	// requested last is the one that applies.
	mu sync.Mutex
	// wanted is the deadline that the caller requested, and armed is the deadline that is set in the Go runtime. Zero
	// means no deadline.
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

// expiredEarly reports whether a read or write timed out before the requested deadline. If so, it sets the requested
// deadline in the Go runtime, and the caller must repeat the read or write.
func (d *lazyDeadline) expiredEarly(err error) bool {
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
