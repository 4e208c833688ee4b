package web

import (
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
)

// AnswerStream responds with a body of unknown length, and closes it. The body extends the write
// deadline as it progresses.
//
// By default, proxies use HTTP/1.0 for their backends. It has no chunks, so the body ends when the
// connection closes. If the body breaks off, the connection is reset so that the body does not look
// complete.
func (rq Request) AnswerStream(body io.ReadCloser) error {
	if rq.Ctx.Request.Header.IsHTTP11() || rq.Ctx.IsHead() {
		rq.Ctx.Response.SetBodyStream(body, -1)
		return nil
	}
	header, conn := &rq.Ctx.Response.Header, rq.Ctx.Conn()
	header.SetContentLength(IdentityLength)
	err := conn.SetWriteDeadline(time.Now().Add(rq.Node.Config.WriteTimeout))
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
		rq.Node.Logger.Debug("answer broken off", "err", err)
		conns.ResetOnClose(conn)
	}
	Hijack(rq.Ctx, func(net.Conn) {}) // everything is written
	return nil
}

// Hijack lets serve answer the request after the handler has returned, and then closes the connection. The library does
// not close it, because the tunnel of an agent outlives its request.
func Hijack(ctx *fasthttp.RequestCtx, serve func(buffered net.Conn)) {
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(func(buffered net.Conn) {
		defer buffered.Close()
		serve(buffered)
	})
}

// FlushOld makes the library send the response to an HTTP/1.0 request immediately, even if another
// request is queued on the same connection. AnswerStream bypasses the library's buffer.
func (rq Request) FlushOld() {
	if rq.Ctx.Request.Header.IsHTTP11() {
		return
	}
	if err := rq.Ctx.SetWriteDeadline(time.Now().Add(rq.Node.Config.WriteTimeout)); err != nil {
		rq.Node.Logger.Debug("set write deadline", "err", err)
	}
}
