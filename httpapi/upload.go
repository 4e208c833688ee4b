package httpapi

import (
	"bytes"
	"net"
	"strconv"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// fasthttp reads a whole body into memory before it calls a handler, and can stream only for all routes or for none. So
// the server tells fasthttp that the upload of a module or of objects has no body, and hijacks the connection. The
// request then passes the usual middleware, its handler reads the body from the connection, and the connection is
// closed. So if the middleware refuses a caller, the body is never stored.

// headerUpload is an internal header that detachUpload sets and withUploads reads. It carries the length of an upload,
// and whether the client waits for 100 Continue. If a client sends this header itself, detachUpload replaces it.
const headerUpload = "X-Oprc-Upload"

// isUpload reports whether a request uploads a module, or imports or publishes objects.
func (s *Server) isUpload(header *fasthttp.RequestHeader) bool {
	if !header.IsPost() && !header.IsPut() {
		return false
	}
	path, _, _ := bytes.Cut(s.node.PathWithoutPrefix(header.RequestURI()), []byte("?"))
	rest, ours := bytes.CutPrefix(path, []byte("/api/v1/deployments/"))
	_, operation, _ := bytes.Cut(rest, []byte("/"))
	if header.IsPost() {
		return ours && string(operation) == "import"
	}
	return ours && bytes.HasPrefix(operation, []byte("publications/")) || bytes.HasPrefix(path, []byte(classes.ArtifactPath))
}

// detachUpload keeps fasthttp from reading the body of an upload.
func detachUpload(header *fasthttp.RequestHeader) {
	length := header.ContentLength()
	if length == web.ContentLengthUntilClose {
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

// withUploads wraps a handler so that an upload runs on its hijacked connection. All other requests are handled as
// usual.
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
		web.Hijack(ctx, func(conn net.Conn) {
			defer s.noteConn(ctx.Conn(), fasthttp.StateClosed)
			u := web.NewUpload(conn, size, waits, &s.node.Config)
			ctx.SetUserValue(web.UploadKey{}, u)
			handle(ctx)
			u.Respond(&ctx.Response)
		})
	}
}

// maxKubernetesBytes is the body limit for requests that are passed on to Kubernetes. It equals the limit of the
// Kubernetes API server.
const maxKubernetesBytes = 3 << 20

// limitsOf returns the limits for reading a request's body. Restores of a backup, and requests that are passed on to
// the gateway or to Kubernetes, have limits of their own.
func (s *Server) limitsOf(header *fasthttp.RequestHeader) fasthttp.RequestConfig {
	path, _, _ := bytes.Cut(header.RequestURI(), []byte("?"))
	path = s.node.PathWithoutPrefix(path)
	if bytes.HasPrefix(path, []byte(classes.GatewayPath)) && s.classes.HasGateway() {
		return fasthttp.RequestConfig{MaxRequestBodySize: s.node.Config.Gateway.MaxPayloadBytes}
	}
	if _, found := web.CutKubernetesPath(path); found {
		return fasthttp.RequestConfig{MaxRequestBodySize: maxKubernetesBytes}
	}
	if string(path) != nodes.SnapshotPath || !header.IsPost() {
		return fasthttp.RequestConfig{MaxRequestBodySize: s.node.LiveConfig.Load().MaxBodyBytes}
	}
	return fasthttp.RequestConfig{MaxRequestBodySize: s.node.LiveConfig.Load().MaxRestoreBytes, ReadTimeout: nodes.SnapshotTimeout}
}
