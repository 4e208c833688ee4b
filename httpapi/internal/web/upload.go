package web

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"net"
	"net/http/httputil"
	"os"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/model"
)

// UploadKey is the key under which a request keeps its *Upload in fasthttp's user values.
type UploadKey struct{}

// Upload is a request body that is streamed from the connection instead of being buffered. The read timeout applies to
// each pause in the data, not to the whole body.
type Upload struct {
	conn net.Conn
	body io.Reader
	// size is the body's length, or negative for a chunked body. read counts the bytes read so far.
	size, read int64
	// waits is true while the client waits for 100 Continue.
	waits bool
	// ended is true once the body was read to its end, or failed.
	ended bool
	cfg   *Config
	// limit is the time allowed for the whole body, and end is the resulting deadline.
	limit time.Duration
	end   time.Time
}

// NewUpload returns an Upload that reads a body of the given size from conn; a negative size means a chunked body.
// waits is true if the client waits for 100 Continue.
func NewUpload(conn net.Conn, size int64, waits bool, cfg *Config) *Upload {
	u := &Upload{conn: conn, body: io.LimitReader(conn, size), size: size, waits: waits, cfg: cfg}
	if size < 0 {
		u.body = httputil.NewChunkedReader(conn)
	}
	return u
}

// UploadBody returns the body of an upload and its size, which is negative if it is unknown. The whole body must arrive
// within limit.
func (rq Request) UploadBody(limit time.Duration) (io.Reader, int64) {
	if u, ok := rq.Ctx.UserValue(UploadKey{}).(*Upload); ok {
		u.limit, u.end = limit, time.Now().Add(limit)
		return u, u.size
	}
	body := rq.Ctx.PostBody() // isUpload does not recognize every spelling of the path
	return bytes.NewReader(body), int64(len(body))
}

// Read implements io.Reader.
func (u *Upload) Read(p []byte) (int, error) {
	if u.waits {
		u.waits = false
		u.conn.SetWriteDeadline(time.Now().Add(u.cfg.WriteTimeout))
		_, _ = io.WriteString(u.conn, "HTTP/1.1 100 Continue\r\n\r\n") // the read fails too
	}
	u.conn.SetReadDeadline(CappedDeadline(u.cfg.ReadTimeout, u.end))
	n, err := u.body.Read(p)
	u.read += int64(n)
	u.ended = err != nil
	switch {
	case err == nil, errors.Is(err, io.EOF) && u.read >= u.size:
		return n, err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return n, model.Errorf(CodeRequestTimeout, "the body paused for more than %s, or took more than %s", u.cfg.ReadTimeout, u.limit)
	}
	return n, model.Errorf(model.CodeInvalid, "the body broke off after %d bytes", u.read)
}

// Respond writes the response. If the request was refused before its body was read to the end, Respond then reads and
// discards the rest. Closing a connection with unread bytes would reset it, and a client that is still sending might
// never see why it was refused.
func (u *Upload) Respond(response *fasthttp.Response) {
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

// CappedDeadline returns the current time plus the duration pause, or end if that is earlier.
func CappedDeadline(pause time.Duration, end time.Time) time.Time {
	return time.Now().Add(min(pause, time.Until(end)))
}
