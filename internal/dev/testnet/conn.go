package testnet

import (
	"bytes"
	"io"
	"net"
	"os"
	"sync"
	"syscall"
	"time"
)

// pipe carries the bytes of one direction. Unlike net.Pipe, it never blocks a writer. Some protocols write while they
// hold a mutex, and the synthetic time of synctest stands still while a goroutine waits for a mutex.
type pipe struct {
	// changed signals any change to the pipe. Its mutex guards the other fields.
	changed                *sync.Cond
	data                   bytes.Buffer
	readerGone, writerGone bool
	// deadline is the read deadline, and alarm wakes the blocked readers when it passes.
	deadline time.Time
	alarm    *time.Timer
}

func newPipe() *pipe { return &pipe{changed: sync.NewCond(new(sync.Mutex))} }

// update changes the pipe, and wakes its readers.
func (p *pipe) update(change func()) {
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	change()
	p.changed.Broadcast()
}

// conn is one end of a connection. Both ends have the listener's address.
type conn struct {
	in, out *pipe
	at      address
}

func (c *conn) Read(into []byte) (int, error) {
	p := c.in
	p.changed.L.Lock()
	defer p.changed.L.Unlock()
	for ; ; p.changed.Wait() {
		switch {
		case p.readerGone:
			return 0, &net.OpError{Op: "read", Net: "tcp", Addr: c.at, Err: net.ErrClosed}
		case !p.deadline.IsZero() && !time.Now().Before(p.deadline):
			return 0, &net.OpError{Op: "read", Net: "tcp", Addr: c.at, Err: os.ErrDeadlineExceeded}
		case p.data.Len() > 0:
			return p.data.Read(into)
		case p.writerGone:
			return 0, io.EOF
		}
	}
}

func (c *conn) Write(data []byte) (n int, err error) {
	c.out.update(func() {
		switch {
		case c.out.writerGone:
			err = &net.OpError{Op: "write", Net: "tcp", Addr: c.at, Err: net.ErrClosed}
		case c.out.readerGone:
			err = &net.OpError{Op: "write", Net: "tcp", Addr: c.at, Err: os.NewSyscallError("write", syscall.EPIPE)}
		default:
			n, err = c.out.data.Write(data)
		}
	})
	return n, err
}

func (c *conn) Close() error {
	c.in.update(func() { c.in.readerGone = true })
	c.out.update(func() { c.out.writerGone = true })
	return c.SetReadDeadline(time.Time{})
}

func (c *conn) SetReadDeadline(at time.Time) error {
	p := c.in
	p.update(func() {
		if p.alarm != nil {
			p.alarm.Stop()
		}
		if p.deadline, p.alarm = at, nil; time.Until(at) > 0 {
			p.alarm = time.AfterFunc(time.Until(at), func() { p.update(func() {}) })
		}
	})
	return nil
}

func (c *conn) SetDeadline(at time.Time) error   { return c.SetReadDeadline(at) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return c.at }
func (c *conn) RemoteAddr() net.Addr             { return c.at.tcp() }
