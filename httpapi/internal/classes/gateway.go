package classes

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"maps"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Requests to /api/gateway/ are forwarded to the platform's gateway, so that web pages can reach
// objects from their own origin. Responses are streamed, and redirects are left to the client.

// The path below which requests go to the platform's gateway.
const (
	GatewayPath = "/api/gateway/"
	// GatewayRoute matches any path below GatewayPath.
	GatewayRoute = GatewayPath + "{path:*}"
	// gatewayConnectTimeout is the timeout for connecting to the gateway.
	gatewayConnectTimeout = 10 * time.Second
	// maxGatewayPendingBytes limits the total size of the request bodies that wait for the gateway.
	maxGatewayPendingBytes = 128 << 20
	// eventStreamIdleTimeout is how long an event stream may be idle.
	eventStreamIdleTimeout = 10 * time.Minute
	// viaName is the name that this server gives itself in the Via header of forwarded requests.
	viaName = "oprc-pm"
)

// gateway is a reverse proxy to the platform's gateway.
type gateway struct {
	config.Gateway
	transport *http.Transport
	// held is the total size of the request bodies being forwarded.
	held atomic.Int64
}

// newGateway returns nil if no gateway is configured.
func newGateway(cfg config.Gateway) *gateway {
	for _, env := range slices.Sorted(maps.Keys(cfg.URLs)) {
		cfg.URL = cmp.Or(cfg.URL, cfg.URLs[env])
	}
	if cfg.URL == "" {
		return nil
	}
	return &gateway{Gateway: cfg, transport: &http.Transport{
		DialContext:         (&net.Dialer{Timeout: gatewayConnectTimeout, KeepAlive: time.Minute}).DialContext,
		TLSHandshakeTimeout: gatewayConnectTimeout,
		MaxIdleConnsPerHost: 32,
		IdleConnTimeout:     time.Minute,
		DisableCompression:  true,
	}}
}

// close closes idle connections.
func (g *gateway) close() {
	if g != nil {
		g.transport.CloseIdleConnections()
	}
}

// unforwardedHeaders lists the headers that are not forwarded: hop-by-hop headers (RFC 9110, 7.6.1), and
// those that concern only the client and this server.
var unforwardedHeaders = []string{
	"Connection", "Keep-Alive", "Proxy-Authenticate", "Proxy-Authorization", "Proxy-Connection", "Te", "Trailer", "Transfer-Encoding", "Upgrade",
	"Host", "Content-Length", "Expect", "Cookie", "Set-Cookie", "X-Request-Id", web.HeaderProject, model.HeaderNoReleases,
}

// ProxyToGateway forwards a request to the gateway.
func (h *Handlers) ProxyToGateway(rq web.Request) error {
	g := h.gateway
	if g == nil {
		return model.Errorf(model.CodeUnavailable, "this node has no gateway configured: set gateway.url (GATEWAY_URL)")
	}
	header := &rq.Ctx.Request.Header
	if len(header.Peek(fasthttp.HeaderUpgrade)) > 0 {
		return model.Errorf(web.CodeNotImplemented, "WebSockets are not forwarded to the gateway: connect to it directly")
	}
	if strings.Contains(string(header.Peek(fasthttp.HeaderVia)), viaName) {
		return model.Errorf(model.CodeFailedPrecondition, "the setting gateway.url leads back to this control plane")
	}
	for name := range rq.Ctx.QueryArgs().All() {
		rq.KnownParameters.Add(string(name)) // the gateway interprets it
	}
	target, err := h.gatewayTarget(rq)
	if err != nil {
		return err
	}
	if err := refuseProtectedObjects(rq); err != nil {
		return err
	}
	// Take ownership of the body, because the transport may read it after the handler returns.
	body := rq.Ctx.Request.SwapBody(nil)
	defer g.held.Add(-int64(len(body)))
	if g.held.Add(int64(len(body))) > maxGatewayPendingBytes {
		return model.Errorf(model.CodeUnavailable, "too much is being sent to the gateway; try again")
	}
	ctx, cancel := context.WithCancelCause(rq.Node.Base)
	silence := newIdleTimer(g.Timeout, cancel)
	request, err := http.NewRequestWithContext(ctx, string(header.Method()), target, nil)
	if err != nil {
		silence.end()
		return web.InvalidField("path", "the path cannot be forwarded: %s", web.Printable([]byte(err.Error())))
	}
	forwardHeaders(rq, request.Header)
	if len(body) > 0 {
		request.ContentLength = int64(len(body))
		request.GetBody = func() (io.ReadCloser, error) {
			return io.NopCloser(activityReader{bytes.NewReader(body), silence}), nil
		}
		request.Body, _ = request.GetBody()
	}
	response, err := g.transport.RoundTrip(request)
	if err != nil {
		silence.end()
		return h.gatewayFailed(ctx, rq, err)
	}
	return relayResponse(rq, response, silence)
}

// gatewayTarget returns the URL to forward the request to. The path keeps its escapes.
func (h *Handlers) gatewayTarget(rq web.Request) (string, error) {
	path := strings.TrimPrefix(string(rq.Ctx.URI().PathOriginal()), GatewayPath)
	for segment := range strings.SplitSeq(path, "/") {
		if plain, ok := web.UnescapeSegment(segment); !ok || plain == "." || plain == ".." {
			return "", web.InvalidField("path", "the path contains %q", web.Printable([]byte(segment)))
		}
	}
	base := h.gateway.URL
	if rest, named := strings.CutPrefix(path, "env/"); named {
		var env string
		env, path, _ = strings.Cut(rest, "/")
		base = cmp.Or(h.gateway.URLs[env], base)
	}
	if rq.Node.Config.Legacy {
		var err error
		if path, err = platformObjectPath(rq, path); err != nil {
			return "", err
		}
	}
	target := strings.TrimRight(base, "/") + "/" + path
	if query := rq.Ctx.URI().QueryString(); len(query) > 0 {
		target += "?" + string(query)
	}
	return target, nil
}

// forwardHeaders copies the headers meant for the gateway. It leaves out credentials for this node.
func forwardHeaders(rq web.Request, to http.Header) {
	from := &rq.Ctx.Request.Header
	named := strings.Split(string(from.Peek(fasthttp.HeaderConnection)), ",")
	for key, value := range from.All() {
		name := http.CanonicalHeaderKey(string(key))
		if slices.Contains(unforwardedHeaders, name) || slices.ContainsFunc(named, func(n string) bool { return strings.EqualFold(strings.TrimSpace(n), name) }) {
			continue
		}
		if name == fasthttp.HeaderAuthorization && isOurs(rq, value) {
			continue
		}
		to.Add(name, string(value))
	}
	to.Add(fasthttp.HeaderVia, "1.1 "+viaName)
	to.Set("X-Request-Id", rq.ID())
	if len(from.UserAgent()) == 0 {
		to.Set(fasthttp.HeaderUserAgent, "") // otherwise net/http sends its own name
	}
}

// isOurs reports whether credentials are meant for this control plane.
func isOurs(rq web.Request, credentials []byte) bool {
	if web.AuthMode(rq) != config.AuthOff {
		return true
	}
	token, _ := web.SplitAuthorization(credentials)
	if token == nil {
		_, token, _ = bytes.Cut(credentials, []byte(" ")) // a token under the wrong scheme
	}
	_, err := identity.IDOf(string(bytes.TrimSpace(token)))
	return err == nil
}

// gatewayFailed returns an error that explains why the gateway did not respond.
func (h *Handlers) gatewayFailed(ctx context.Context, rq web.Request, err error) error {
	reason := "it cannot be reached"
	if errors.Is(context.Cause(ctx), errSilent) {
		reason = "it did not answer within " + h.gateway.Timeout.String()
	}
	rq.Node.LoggerFor(rq.Ctx).Debug("pass a request on to the gateway", "err", err)
	return &model.Error{Code: model.CodeUnavailable, Message: "the gateway does not answer: " + reason, Err: err}
}

// relayResponse relays the gateway's response.
func relayResponse(rq web.Request, response *http.Response, silence *idleTimer) error {
	out := &rq.Ctx.Response.Header
	named := strings.Split(response.Header.Get("Connection"), ",")
	for name, values := range response.Header {
		if slices.Contains(unforwardedHeaders, name) || strings.HasPrefix(name, "Access-Control-") || slices.ContainsFunc(named, func(n string) bool { return strings.EqualFold(strings.TrimSpace(n), name) }) {
			continue
		}
		out.Del(name)
		for _, value := range values {
			out.Add(name, value)
		}
	}
	if web.AuthMode(rq) != config.AuthOff {
		// With authentication on, the Authorization header is never forwarded to the gateway. So the gateway must not
		// make a browser ask for a Basic password.
		out.Del(fasthttp.HeaderWWWAuthenticate)
	}
	// The response comes from our origin, so a browser that displays it must not give it our
	// origin's privileges.
	out.Set("Content-Security-Policy", "default-src 'none'; sandbox")
	out.SetCanonical(web.HeaderNoSniff, web.ValueNoSniff)
	rq.Ctx.SetStatusCode(response.StatusCode)
	if strings.HasPrefix(response.Header.Get("Content-Type"), "text/event-stream") {
		silence.limit.Store(int64(eventStreamIdleTimeout))
	}
	silence.touch()
	stream := &relayedStream{body: response.Body, idle: silence, conn: rq.Ctx.Conn(), writeTimeout: rq.Node.Config.WriteTimeout, base: rq.Node.Base, allowed: rq.Authorization()}
	switch {
	case rq.Ctx.IsGet() && rq.Node.Config.Legacy && response.StatusCode == http.StatusOK && strings.HasSuffix(response.Request.URL.Path, "/objects"):
		return answerObjects(rq, stream)
	case response.ContentLength >= 0:
		rq.Ctx.Response.SetBodyStream(stream, int(response.ContentLength))
		return nil
	}
	return rq.AnswerStream(stream)
}

var errSilent = errors.New("the gateway is silent")

// idleTimer cancels a request when no data has moved for some time.
type idleTimer struct {
	// limit is the idle timeout, as a time.Duration.
	limit  atomic.Int64
	timer  *time.Timer
	cancel context.CancelCauseFunc
}

func newIdleTimer(limit time.Duration, cancel context.CancelCauseFunc) *idleTimer {
	s := &idleTimer{timer: time.AfterFunc(limit, func() { cancel(errSilent) }), cancel: cancel}
	s.limit.Store(int64(limit))
	return s
}

func (s *idleTimer) touch() { s.timer.Reset(time.Duration(s.limit.Load())) }

func (s *idleTimer) end() {
	s.timer.Stop()
	s.cancel(nil)
}

// relayedStream is a response body that is being relayed.
type relayedStream struct {
	body         io.ReadCloser
	idle         *idleTimer
	conn         net.Conn
	writeTimeout time.Duration
	// allowed rechecks the client's rights, because an event stream may last for days. base is
	// canceled when the server stops.
	allowed web.Authorization
	base    context.Context
}

// Read implements io.Reader. It renews the connection's write deadline for each chunk. It fails once the client's right
// has been revoked.
func (p *relayedStream) Read(into []byte) (int, error) {
	n, err := p.body.Read(into)
	p.idle.touch()
	if denied := p.allowed.Check(p.base); denied != nil {
		return 0, denied
	}
	if derr := p.conn.SetWriteDeadline(time.Now().Add(p.writeTimeout)); derr != nil {
		return n, derr
	}
	return n, err
}

// Close implements io.Closer.
func (p *relayedStream) Close() error {
	p.idle.end()
	return p.body.Close()
}

// activityReader is a reader that resets an idle timer on each read.
type activityReader struct {
	io.Reader
	idle *idleTimer
}

// Read implements io.Reader.
func (t activityReader) Read(into []byte) (int, error) {
	t.idle.touch()
	return t.Reader.Read(into)
}
