package fleet

import (
	"bytes"
	"cmp"
	"context"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/edge/tunnel"
	"github.com/oprc/oprc-pm/model"
)

// KubernetesRoute is the route that proxies requests to the Kubernetes API server of a site. docs/security.md has the
// threat model.
const KubernetesRoute = "/api/v1/clusters/{name}/kubernetes/{path:*}"

// answerTimeout is how long a site may take to begin its response; it is longer than the API server's own timeout of a
// minute. rightsCheckInterval is how often an open stream checks the caller's rights again, so that a revoked token
// ends its streams.
const answerTimeout, rightsCheckInterval = 2 * time.Minute, time.Second

// forwardedRequestHeaders are the only request headers that are forwarded to a site, so that the site never sees a
// credential.
var forwardedRequestHeaders = []string{
	"Accept", "Accept-Encoding", "Content-Type", "If-None-Match", "User-Agent",
	"Upgrade", "Sec-Websocket-Key", "Sec-Websocket-Protocol", "Sec-Websocket-Version", "X-Stream-Protocol-Version",
}

// ProxyToKubernetes forwards an admin's request to the Kubernetes API server of a site, through the site's agent.
func ProxyToKubernetes(rq web.Request, cluster string) error {
	if err := admitKubectl(rq, cluster); err != nil {
		return err
	}
	request, err := kubectlRequest(rq)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(rq.Node.Closing)
	unanswered := time.AfterFunc(answerTimeout, cancel)
	answer, err := rq.Node.Sites.ForwardKubectl(cluster, request.WithContext(ctx)) //nolint:bodyclose // it is closed with ctx
	if err == nil {
		context.AfterFunc(ctx, func() { _ = answer.Body.Close() })
		err = sanitizeResponse(answer, request, cluster)
	}
	if err != nil {
		unanswered.Stop()
		cancel()
		return err
	}
	answer.Header.Set(string(web.HeaderRequestID), rq.ID())
	node, standing := rq.Node, rq.Authorization()
	stream := kubectlStream{conn: rq.Ctx.Conn(), answer: answer, request: request, end: cancel}
	rq.Ctx.SetStatusCode(answer.StatusCode)
	web.Hijack(rq.Ctx, func(buffered net.Conn) {
		unanswered.Stop()
		stream.serve(ctx, buffered, func() bool { return standing.Check(ctx) == nil }, func() bool { return node.Sites.StillAllowsKubectl(ctx, cluster) })
	})
	return nil
}

// admitKubectl makes the checks of a kubectl request that the middleware does not make. The middleware has already
// checked the caller's role, if auth.mode is enforce.
func admitKubectl(rq web.Request, cluster string) error {
	// Accept only a Bearer token. A browser adds cookies, Basic passwords and certificates by itself, so a link could
	// otherwise make it load a site's response.
	token, isBasic := web.SplitAuthorization(rq.Ctx.Request.Header.Peek("Authorization"))
	switch {
	case web.AuthMode(rq) != config.AuthEnforce:
		return model.Errorf(model.CodeForbidden, "kubectl reaches sites only if the nodes have auth.mode: enforce")
	case len(token) == 0 || isBasic:
		return model.Errorf(model.CodeForbidden, "this route takes only Authorization: Bearer TOKEN; use kubectl with what oprc-pm clusters kubeconfig prints")
	}
	switch c, found, err := storedCluster(rq, cluster); {
	case err != nil || !found:
		return cmp.Or(err, web.ClusterMissing(cluster))
	case !rq.Ctx.IsTLS() && !web.IsTrustedProxy(*rq.Node.TrustedProxies.Load(), conns.IP(rq.Ctx.RemoteAddr())):
		return model.Errorf(model.CodeForbidden, "kubectl reaches sites only over HTTPS; if a proxy ends TLS, name it in server.trusted_proxies")
	case !model.IsSiteURL(c.BaseURL) || rq.Node.Sites == nil:
		return model.Errorf(model.CodeForbidden, "cluster %s has no agent; use its own kubeconfig", cluster)
	}
	return nil
}

// kubectlRequest returns the request for the agent. Path and query stay as they were sent.
func kubectlRequest(rq web.Request) (*http.Request, error) {
	sent := &rq.Ctx.Request
	target, err := url.ParseRequestURI(tunnel.KubernetesPath + rq.KubernetesPath())
	if err != nil || slices.ContainsFunc(strings.Split(target.Path, "/"), func(segment string) bool { return segment == "." || segment == ".." }) {
		return nil, model.Errorf(model.CodeInvalid, "the path must be well-formed, and have no dot segment")
	}
	target.RawQuery = string(sent.URI().QueryString())
	request, err := http.NewRequestWithContext(rq.Node.Closing, string(sent.Header.Method()), target.String(), bytes.NewReader(bytes.Clone(sent.Body())))
	if err != nil {
		return nil, model.Errorf(model.CodeInvalid, "the query is not well-formed")
	}
	if !sent.Header.IsHTTP11() {
		request.ProtoMinor = 0
	}
	for name, value := range sent.Header.All() {
		switch name := http.CanonicalHeaderKey(string(name)); {
		case strings.HasPrefix(name, "Impersonate-"):
			return nil, model.Errorf(model.CodeForbidden, "--as does not work through an agent: each request acts as the agent's account")
		case slices.Contains(forwardedRequestHeaders, name):
			request.Header.Add(name, string(value))
		}
	}
	switch strings.ToLower(strings.Join(request.Header["Upgrade"], ",")) {
	case "":
	case "websocket", "spdy/3.1":
		request.Header.Set("Connection", "Upgrade")
	default:
		return nil, model.Errorf(model.CodeInvalid, "a request can switch only to WebSocket or SPDY/3.1")
	}
	return request, nil
}
