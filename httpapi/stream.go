package httpapi

import (
	"crypto/tls"
	"io"
	"net"
	"time"
)

// answerStream responds with a body of unknown length, and closes it. The body extends the write
// deadline as it progresses.
//
// By default, proxies use HTTP/1.0 for their backends. It has no chunks, so the body ends when the
// connection closes. If the body breaks off, the connection is reset so that the body does not look
// complete.
func (rq request) answerStream(body io.ReadCloser) error {
	if rq.ctx.Request.Header.IsHTTP11() || rq.ctx.IsHead() {
		rq.ctx.Response.SetBodyStream(body, -1)
		return nil
	}
	header, conn := &rq.ctx.Response.Header, rq.ctx.Conn()
	header.SetContentLength(identityLength)
	err := conn.SetWriteDeadline(time.Now().Add(rq.s.cfg.WriteTimeout))
	if err == nil {
		_, err = conn.Write(header.Header())
	}
	if err == nil {
		_, err = io.Copy(conn, body)
	}
	if cerr := body.Close(); err == nil {
		err = cerr
	}
	if err != nil {
		rq.s.deps.Logger.Debug("answer broken off", "err", err)
		resetOnClose(conn)
	}
	// Everything is written, so the library only has to close the connection.
	rq.ctx.HijackSetNoResponse(true)
	rq.ctx.Hijack(func(net.Conn) {})
	return nil
}

// resetOnClose makes closing a connection look like a failure to the client.
func resetOnClose(conn net.Conn) {
	if c := lazyOf(conn); c != nil {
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

// flushOld makes the library send the response to an HTTP/1.0 request immediately, even if another
// request is queued on the same connection. answerStream bypasses the library's buffer.
func (rq request) flushOld() {
	if rq.ctx.Request.Header.IsHTTP11() {
		return
	}
	if err := rq.ctx.SetWriteDeadline(time.Now().Add(rq.s.cfg.WriteTimeout)); err != nil {
		rq.s.deps.Logger.Debug("set write deadline", "err", err)
	}
}
