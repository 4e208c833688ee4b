package web

import (
	"io"
	"net"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
)

// AnswerStream responds with a body of unknown length, and closes the body afterwards. The body must extend the
// connection's write deadline as it is read.
//
// By default, proxies use HTTP/1.0 for their backends. HTTP/1.0 has no chunked encoding, so the body ends when the
// connection closes. If reading or sending the body fails, the connection is reset so that the body does not look
// complete.
func (rq Request) AnswerStream(body io.ReadCloser) error {
	if rq.Ctx.Request.Header.IsHTTP11() || rq.Ctx.IsHead() {
		rq.Ctx.Response.SetBodyStream(body, -1)
		return nil
	}
	header, conn := &rq.Ctx.Response.Header, rq.Ctx.Conn()
	header.SetContentLength(ContentLengthUntilClose)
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

// Hijack lets serve answer the request after the handler has returned, and then closes the connection. fasthttp is
// configured not to close hijacked connections itself, because a site's agent keeps its hijacked connection open as a
// tunnel after the request has ended.
func Hijack(ctx *fasthttp.RequestCtx, serve func(buffered net.Conn)) {
	ctx.HijackSetNoResponse(true)
	ctx.Hijack(func(buffered net.Conn) {
		defer buffered.Close()
		serve(buffered)
	})
}

// FlushIfHTTP10 makes fasthttp send the response to an HTTP/1.0 request immediately, even if another request is queued
// on the same connection; setting a write deadline has that effect. Otherwise the next response could overtake this
// one, because AnswerStream bypasses fasthttp's write buffer.
func (rq Request) FlushIfHTTP10() {
	if rq.Ctx.Request.Header.IsHTTP11() {
		return
	}
	if err := rq.Ctx.SetWriteDeadline(time.Now().Add(rq.Node.Config.WriteTimeout)); err != nil {
		rq.Node.Logger.Debug("set write deadline", "err", err)
	}
}
