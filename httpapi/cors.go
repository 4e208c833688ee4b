package httpapi

import (
	"bytes"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// originPolicy decides which web pages may use the API. Any page that an operator opens can send
// requests to every address that the operator's browser can reach. So changes are accepted only
// from this service's own pages, from pages on the operator's own machine, and from configured
// origins. Clients other than browsers send no Origin and are not affected.
type originPolicy struct {
	// setting is the configured text.
	setting string
	// reads and writes are true if pages of any origin may read or write.
	reads, writes bool
	// named origins may read and write.
	named []config.Origin
}

// newOriginPolicy parses Config.CORSAllowOrigin, which must be valid.
func newOriginPolicy(setting string) originPolicy {
	p := originPolicy{setting: setting}
	for word := range config.OriginWords(setting) {
		switch word {
		case config.AnyOrigin:
			p.reads, p.writes = true, true
		case config.ReadsFromAny:
			p.reads = true
		default:
			if o, ok := config.ParseOrigin(word); ok {
				p.named = append(p.named, o)
			}
		}
	}
	return p
}

// mayWrite reports whether a page from o may make changes, regardless of the address that the
// request was sent to.
func (p *originPolicy) mayWrite(o config.Origin) bool {
	return p.writes || o.Local() || slices.ContainsFunc(p.named, func(n config.Origin) bool { return n.Text == o.Text })
}

var (
	headerOrigin         = []byte("Origin")
	headerFetchSite      = []byte("Sec-Fetch-Site")
	headerForwardedHost  = []byte("X-Forwarded-Host")
	headerForwardedPort  = []byte("X-Forwarded-Port")
	headerRequestMethod  = []byte("Access-Control-Request-Method")
	headerRequestHeaders = []byte("Access-Control-Request-Headers")
)

// fromOwnPages wraps a handler so that it refuses requests from foreign pages.
func fromOwnPages(next handler) handler {
	return func(s *Server, rq request) error {
		if err := rq.checkOrigin(); err != nil {
			return err
		}
		return next(s, rq)
	}
}

// checkOrigin refuses a write that a foreign page sends.
func (rq request) checkOrigin() error {
	h := &rq.ctx.Request.Header
	from, site := h.PeekBytes(headerOrigin), h.PeekBytes(headerFetchSite)
	if len(from) == 0 && len(site) == 0 {
		return nil
	}
	return rq.checkPage(string(from), string(site))
}

// checkPage decides from Origin and Sec-Fetch-Site. In Sec-Fetch-Site the browser itself states
// whether the page and the request have the same origin, however proxies rewrite the address.
// Browsers send it only over HTTPS and to localhost; without it, the addresses are compared.
func (rq request) checkPage(from, site string) error {
	if site == "same-origin" || site == "none" {
		return nil
	}
	policy := &rq.s.origins
	o, ok := config.ParseOrigin(from)
	if ok && (policy.mayWrite(o) || site == "" && rq.reachedAs(o)) || policy.writes {
		return nil
	}
	who := "a page of unknown origin"
	if from != "" {
		who = "a page of the origin " + printable([]byte(from))
	}
	return model.Errorf(model.CodeForbidden, "%s may not change anything here; to allow it, add its origin to the setting server.cors_allow_origin, which is %q",
		who, policy.setting)
}

// reachedAs reports whether the browser sent the request to the origin o. The name that the browser
// used is in Host, or in X-Forwarded-Host if a proxy changed Host. A page can set neither, because
// preflights allow no forwarding headers.
//
// If a public address is configured, only that address and numeric addresses count. Any other name
// could have been pointed here by an attacker (DNS rebinding).
func (rq request) reachedAs(o config.Origin) bool {
	public := rq.s.public.origin
	switch {
	case o.Host == "":
		return false
	case public.Text != "" && o.Host == public.Host && o.Port == public.Port:
		return true
	case public.Text != "" && !o.Numeric():
		return false
	}
	h := &rq.ctx.Request.Header
	forwardedPort := string(h.PeekBytes(headerForwardedPort))
	is := func(address string) bool {
		host, port := config.SplitHost(strings.ToLower(strings.TrimSpace(address)))
		return host == o.Host && (port == o.Port || port == "" && (o.Port == config.DefaultPorts["http"] || o.Port == config.DefaultPorts["https"] || o.Port == forwardedPort))
	}
	if is(string(h.Host())) {
		return true
	}
	for address := range strings.SplitSeq(string(h.PeekBytes(headerForwardedHost)), ",") {
		if is(address) {
			return true
		}
	}
	return false
}

// setAllowedOrigin tells browsers which pages may read the response.
func (s *Server) setAllowedOrigin(ctx *fasthttp.RequestCtx) {
	h := &ctx.Response.Header
	p := &s.origins
	switch {
	case p.reads:
		h.SetCanonical(headerAllowOrigin, valueAny)
	case len(p.named) > 0:
		allowed := p.named[0]
		if o, ok := config.ParseOrigin(string(ctx.Request.Header.PeekBytes(headerOrigin))); ok && p.mayWrite(o) {
			allowed = o
		}
		h.Add(fasthttp.HeaderVary, "Origin")
		h.SetCanonical(headerAllowOrigin, []byte(allowed.Text))
	default:
		return
	}
	h.SetCanonical(headerExpose, valueAny)
}

const (
	corsMaxAgeSeconds = "86400"
	corsAllowMethods  = "GET, HEAD, POST, PUT, DELETE, OPTIONS"
	corsReadMethods   = "GET, HEAD, OPTIONS"
	// corsAllowHeaders lists each header, because * does not cover Authorization, and would cover
	// the forwarding headers that reachedAs relies on.
	corsAllowHeaders = "Authorization, Content-Type, If-Match, If-None-Match, Idempotency-Key, X-Request-Id"
)

// handleOptions responds to a preflight, or to a query for the allowed methods.
func (s *Server) handleOptions(rq request) error {
	h := &rq.ctx.Response.Header
	rq.ctx.SetStatusCode(fasthttp.StatusOK)
	if len(h.PeekBytes(headerAllowOrigin)) == 0 {
		return nil
	}
	methods := corsAllowMethods
	if asked := rq.ctx.Request.Header.PeekBytes(headerRequestMethod); len(asked) > 0 {
		if err := rq.checkOrigin(); err != nil {
			if method := string(asked); method != get && method != fasthttp.MethodHead {
				h.Del(fasthttp.HeaderAccessControlAllowOrigin) // this header alone would allow POST
				return err
			}
			methods = corsReadMethods
		}
	}
	h.Set(fasthttp.HeaderAccessControlAllowMethods, methods)
	h.Set(fasthttp.HeaderAccessControlAllowHeaders, allowedHeaders(rq.ctx.Request.Header.PeekBytes(headerRequestHeaders)))
	h.Set(fasthttp.HeaderAccessControlMaxAge, corsMaxAgeSeconds)
	return nil
}

// allowedHeaders returns our headers plus those that a page requests, except the forwarding headers
// of proxies.
func allowedHeaders(asked []byte) string {
	allowed := corsAllowHeaders
	for name := range bytes.SplitSeq(asked, []byte(",")) {
		name := strings.ToLower(string(bytes.TrimSpace(name)))
		if !validToken([]byte(name), maxNameBytes) || strings.Contains(name, "forward") || name == "x-original-host" {
			continue
		}
		allowed += ", " + name
	}
	return allowed
}
