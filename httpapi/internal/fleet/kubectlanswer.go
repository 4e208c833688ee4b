package fleet

import (
	"context"
	"fmt"
	"io"
	"mime"
	"net"
	"net/http"
	"net/http/httputil"
	"slices"
	"strings"
	"sync"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/internal/wait"
	"github.com/oprc/oprc-pm/model"
)

// A site's responses to proxied kubectl requests are not trusted. A stolen site can send anything, and a browser would
// treat the response as coming from the origin of our web console.

var (
	// forwardedResponseHeaders are the only headers of a site's response that are forwarded to the client.
	forwardedResponseHeaders = []string{
		"Audit-Id", "Content-Encoding", "Etag", "Retry-After", "Vary", "Warning",
		"Sec-Websocket-Accept", "Sec-Websocket-Protocol", "X-Stream-Protocol-Version",
	}
	// inertTypes are the content types that an API server responds with. A browser executes none of them.
	inertTypes = []string{
		"application/json", "application/yaml", "application/cbor", "application/cbor-seq", "application/vnd.kubernetes.protobuf", "text/plain",
	}
)

// sanitizeResponse replaces the headers of a site's response with safe ones. It refuses a response that would make the
// client act, such as a redirect or a demand for credentials.
func sanitizeResponse(answer *http.Response, request *http.Request, cluster string) error {
	header := http.Header{
		"Cache-Control":           {"private, no-cache"},
		"Connection":              {"close"},
		"Content-Security-Policy": {"sandbox; default-src 'none'; frame-ancestors 'none'"},
		"Content-Type":            {"application/octet-stream"},
		"X-Accel-Buffering":       {"no"},
		"X-Content-Type-Options":  {"nosniff"},
	}
	_, switches := answer.Body.(io.Writer)
	switch status := answer.StatusCode; {
	case switches && request.Header.Get("Upgrade") != "":
		header["Connection"], header["Upgrade"] = request.Header["Connection"], request.Header["Upgrade"]
	case status == http.StatusUnauthorized:
		return model.Errorf(model.CodeClusterFailed, "the Kubernetes of cluster %s does not accept its agent's credentials", cluster)
	case status == http.StatusNotModified:
		header.Del("Content-Type") // it would replace the type in kubectl's cache
	case !slices.Contains([]int{2, 4, 5}, status/100):
		return model.Errorf(model.CodeClusterFailed, "cluster %s has answered with status %d, which the control plane does not pass on", cluster, status)
	}
	for _, name := range forwardedResponseHeaders {
		header[name] = answer.Header[name]
	}
	if kind, parameters, err := mime.ParseMediaType(answer.Header.Get("Content-Type")); err == nil && slices.Contains(inertTypes, kind) {
		header.Set("Content-Type", mime.FormatMediaType(kind, parameters))
	}
	answer.Header = header
	return nil
}

// kubectlStream relays one response of a site on a hijacked client connection. Hijacking is the only way to notice that
// a client has disconnected while its Kubernetes watch sends no data.
type kubectlStream struct {
	conn    net.Conn
	request *http.Request
	answer  *http.Response
	// end cancels the request.
	end context.CancelFunc
}

// serve relays the response. It returns when the client or the site ends the stream, or when one of the rights
// functions returns false. input reads what the client sends after its request.
func (s kubectlStream) serve(ctx context.Context, input io.Reader, rights ...func() bool) {
	var parts sync.WaitGroup
	defer parts.Wait()
	defer s.end()
	context.AfterFunc(ctx, func() { _ = s.conn.Close() })
	for _, holds := range rights {
		parts.Go(func() {
			defer s.end()
			for wait.For(ctx, rightsCheckInterval) {
				if !holds() {
					return
				}
			}
		})
	}
	site, switches := s.answer.Body.(io.Writer)
	toSite, toClient := func() error { return pass(io.Discard, input) }, func() error { return pass(s.conn, s.answer.Body) }
	switch status := s.answer.StatusCode; {
	case strings.EqualFold(s.answer.Header.Get("Upgrade"), "websocket"):
		socket := &pingAnswerer{client: s.conn}
		toSite, toClient = func() error { return socket.copyToSite(site, input) }, func() error { return socket.copyToClient(s.answer.Body) }
	case switches:
		toSite = func() error { return pass(site, input) }
	case s.request.Method == http.MethodHead, status == http.StatusNoContent, status == http.StatusNotModified:
		toClient = func() error { return nil }
	case s.request.ProtoAtLeast(1, 1):
		s.answer.Header.Set("Transfer-Encoding", "chunked")
		toClient = s.writeChunks
	}
	if s.writeHeader() != nil {
		return
	}
	parts.Go(func() {
		defer s.end()
		_ = toSite()
		_ = pass(io.Discard, input) // a site that no longer reads may still have output
	})
	if toClient() != nil && !switches {
		conns.ResetOnClose(s.conn) // a part must not pass for the whole
	}
}

func (s kubectlStream) writeHeader() error {
	var header strings.Builder
	_ = s.answer.Header.Write(&header) // a builder never fails
	_, err := fmt.Fprintf(s.conn, "HTTP/1.1 %d %s\r\n%s\r\n", s.answer.StatusCode, http.StatusText(s.answer.StatusCode), &header)
	return err
}

func (s kubectlStream) writeChunks() error {
	if err := pass(httputil.NewChunkedWriter(s.conn), s.answer.Body); err != nil {
		return err
	}
	return pass(s.conn, strings.NewReader("0\r\n\r\n"))
}

func pass(to io.Writer, from io.Reader) error {
	_, err := io.Copy(to, from)
	return err
}
