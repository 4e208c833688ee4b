package httpapi

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http/httputil"
	"os"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/model"
)

// fasthttp reads a whole body into memory before it calls a handler, and can stream only for all
// routes or for none. So the server tells it that the upload of a module or of objects has no body,
// and takes over the connection. The request then passes the usual middleware, its handler reads the
// body from the connection, and the connection is closed. Nothing is stored for a caller who is refused.

// headerUpload carries the length of an upload from detachUpload to withUploads, and whether its
// client waits for 100 Continue. detachUpload replaces whatever a client sends in it.
const headerUpload = "X-Oprc-Upload"

// transferTimeout limits the upload or download of a module, however steadily it moves.
const transferTimeout = time.Hour

// isUpload reports whether a request uploads a module or imports objects.
func (s *Server) isUpload(header *fasthttp.RequestHeader) bool {
	if header.IsPost() {
		path, _, _ := bytes.Cut(s.ownPath(header.RequestURI()), []byte("?"))
		rest, ours := bytes.CutPrefix(path, []byte("/api/v1/deployments/"))
		_, operation, _ := bytes.Cut(rest, []byte("/"))
		return ours && string(operation) == "import"
	}
	return header.IsPut() && bytes.HasPrefix(s.ownPath(header.RequestURI()), []byte(artifactPath))
}

// detachUpload keeps fasthttp from reading the body of an upload.
func detachUpload(header *fasthttp.RequestHeader) {
	length := header.ContentLength()
	if length == identityLength {
		length = 0 // a request without a length has no body
	}
	note := strconv.AppendInt(nil, int64(length), 10)
	if header.IsHTTP11() && bytes.EqualFold(header.Peek(fasthttp.HeaderExpect), []byte("100-continue")) {
		note = append(note, '?')
	}
	header.Del(fasthttp.HeaderExpect)
	header.Del(headerUpload)
	header.SetBytesV(headerUpload, note)
	header.SetContentLength(0)
}

// withUploads runs the handler of an upload on the connection, and all others as usual.
func (s *Server) withUploads(handle fasthttp.RequestHandler) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) {
		if !s.isUpload(&ctx.Request.Header) {
			handle(ctx)
			return
		}
		note, waits := bytes.CutSuffix(ctx.Request.Header.Peek(headerUpload), []byte("?"))
		size, err := strconv.ParseInt(string(note), 10, 64)
		if err != nil { // the request did not come from a connection
			handle(ctx)
			return
		}
		s.uploading.Store(ctx.Conn(), nil)
		ctx.HijackSetNoResponse(true)
		ctx.Hijack(func(conn net.Conn) {
			defer s.noteConn(ctx.Conn(), fasthttp.StateClosed)
			u := &upload{conn: conn, body: io.LimitReader(conn, size), size: size, waits: waits, cfg: &s.cfg}
			if size < 0 {
				u.body = httputil.NewChunkedReader(conn)
			}
			ctx.SetUserValue(uploadKey{}, u)
			handle(ctx)
			u.respond(&ctx.Response)
		})
	}
}

type uploadKey struct{}

// upload is a request body that is read from the connection. Only silence times out.
type upload struct {
	conn net.Conn
	body io.Reader
	// size is negative for a body in chunks. read counts the bytes so far.
	size, read int64
	// waits is true while the client waits for 100 Continue.
	waits bool
	// ended is true once the body was read to its end, or failed.
	ended bool
	cfg   *Config
	// The whole body may take limit, which lasts until end.
	limit time.Duration
	end   time.Time
}

// uploadBody returns the body of an upload, and its size or a negative number. It must arrive within
// limit.
func (rq request) uploadBody(limit time.Duration) (io.Reader, int64) {
	if u, ok := rq.ctx.UserValue(uploadKey{}).(*upload); ok {
		u.limit, u.end = limit, time.Now().Add(limit)
		return u, u.size
	}
	body := rq.ctx.PostBody() // isUpload does not recognize every spelling of the path
	return bytes.NewReader(body), int64(len(body))
}

// Read implements io.Reader.
func (u *upload) Read(p []byte) (int, error) {
	if u.waits {
		u.waits = false
		u.conn.SetWriteDeadline(time.Now().Add(u.cfg.WriteTimeout))
		_, _ = io.WriteString(u.conn, "HTTP/1.1 100 Continue\r\n\r\n") // the read fails too
	}
	u.conn.SetReadDeadline(within(u.cfg.ReadTimeout, u.end))
	n, err := u.body.Read(p)
	u.read += int64(n)
	u.ended = err != nil
	switch {
	case err == nil, errors.Is(err, io.EOF) && u.read >= u.size:
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, model.Errorf(codeRequestTimeout, "the body paused for more than %s, or took more than %s", u.cfg.ReadTimeout, u.limit)
	}
	return n, model.Errorf(model.CodeInvalid, "the body broke off after %d bytes", u.read)
}

// respond writes the response, and then discards the rest of a refused body. Closing a connection
// with unread bytes would reset it, and a client that is still sending might never see the reason.
func (u *upload) respond(response *fasthttp.Response) {
	response.SetConnectionClose()
	u.conn.SetWriteDeadline(time.Now().Add(u.cfg.WriteTimeout))
	out := bufio.NewWriter(u.conn)
	if response.Write(out) != nil || out.Flush() != nil {
		return
	}
	switch {
	case !u.ended:
		u.conn.SetReadDeadline(time.Now().Add(u.cfg.ReadTimeout))
		_, _ = io.Copy(io.Discard, u.body)
	case u.size < 0: // the line that ends the chunks is still unread
		conns.Drain(u.conn)
	}
}

// within returns the deadline after a pause, but not later than end.
func within(pause time.Duration, end time.Time) time.Time {
	return time.Now().Add(min(pause, time.Until(end)))
}
