package httpapi

import (
	"io"
	"net"
	"time"

	"github.com/oprc/oprc-pm/httpapi/conns"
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
		conns.ResetOnClose(conn)
	}
	// Everything is written, so the library only has to close the connection.
	rq.ctx.HijackSetNoResponse(true)
	rq.ctx.Hijack(func(net.Conn) {})
	return nil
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
