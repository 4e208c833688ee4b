package auth

import (
	"bytes"
	"net/netip"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// whyNotLocal returns why auth.mode auto requires credentials for a request, or "" if a program on this machine sent
// it. A connection from loopback is not enough: a proxy on this machine connects from loopback for any remote client,
// and a browser does so for any page whose host name resolves to loopback.
func whyNotLocal(rq web.Request) string {
	h := &rq.Ctx.Request.Header
	switch {
	case rq.Node.Config.PublicURL != "" || len(*rq.Node.TrustedProxies.Load()) > 0:
		return "server.public_url or server.trusted_proxies is set, so any request may come through a proxy"
	case !conns.IP(rq.Ctx.RemoteAddr()).IsLoopback():
		return "this request comes from another address"
	case isProxied(h):
		return "this request has the headers or the HTTP version of a proxy"
	case !namesLoopback(h.Host()):
		return "the Host of this request is neither localhost nor a loopback address"
	}
	return ""
}

// isProxied reports whether a request shows signs of a proxy. By default nginx adds no header, but
// it speaks HTTP/1.0.
func isProxied(h *fasthttp.RequestHeader) bool {
	if !h.IsHTTP11() {
		return true
	}
	for name := range h.All() { // the names are in canonical form
		switch string(name) {
		case "Forwarded", "Via", "X-Real-Ip":
			return true
		}
		if bytes.HasPrefix(name, []byte("X-Forwarded-")) {
			return true
		}
	}
	return false
}

// namesLoopback reports whether a Host header is localhost or a loopback address. This stops DNS rebinding: a web page
// whose host name resolves to loopback still sends its own host name in the header.
func namesLoopback(header []byte) bool {
	if bytes.HasPrefix(header, []byte("127.0.0.1:")) {
		return true // the usual case, without an allocation
	}
	host, _ := config.SplitHost(string(header))
	if strings.EqualFold(host, "localhost") {
		return true
	}
	addr, err := netip.ParseAddr(strings.Trim(host, "[]"))
	return err == nil && addr.Unmap().IsLoopback()
}

// explainAuto extends a 401 error with the reason why auth.mode auto, the default, required credentials for the
// request, and with advice on what to do.
func explainAuto(refusal error, why string) error {
	explained := model.Errorf(model.CodeUnauthenticated, "auth.mode is auto, which admits only callers on the node's loopback without credentials, and %s. "+
		"To serve others, start the node with --tls-dir DIR and give them tokens (docs/machines.md), or with --insecure, which lets everybody do everything. "+
		"As the node runs now, %s", why, web.AsModelError(refusal).Message)
	explained.Err = refusal
	return explained
}
