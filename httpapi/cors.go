package httpapi

import (
	"bytes"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// originPolicy decides which web pages may use the API. Any page that an operator opens can send
// requests to every address that the operator's browser can reach. So changes are accepted only
// from this service's own pages, from pages on the operator's own machine, and from configured
// origins. Clients other than browsers send no Origin and are not affected.
type originPolicy struct {
	// setting is the value of server.cors_allow_origin, for error messages.
	setting string
	// reads and writes are true if pages of any origin may read or write.
	reads, writes bool
	// named lists the configured origins, which may read and write.
	named []config.Origin
}

// newOriginPolicy parses Config.CORSAllowOrigin, which must be valid.
func newOriginPolicy(setting string) originPolicy {
	p := originPolicy{setting: setting}
	for word := range config.SplitOrigins(setting) {
		switch word {
		case config.AnyOrigin:
			p.reads, p.writes = true, true
		case config.AnyOriginReadOnly:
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
	return p.writes || o.IsLocal() || slices.ContainsFunc(p.named, func(n config.Origin) bool { return n.Text == o.Text })
}

var (
	headerRequestMethod  = []byte("Access-Control-Request-Method")
	headerRequestHeaders = []byte("Access-Control-Request-Headers")
)

// fromOwnPages wraps a handler so that it refuses requests from foreign pages.
func (p *originPolicy) fromOwnPages(next web.Handler) web.Handler {
	return func(rq web.Request) error {
		if err := p.checkOrigin(rq); err != nil {
			return err
		}
		return next(rq)
	}
}

// checkOrigin refuses a write that a foreign page sends.
func (p *originPolicy) checkOrigin(rq web.Request) error {
	h := &rq.Ctx.Request.Header
	from, site := h.PeekBytes(web.HeaderOrigin), h.PeekBytes(web.HeaderFetchSite)
	if len(from) == 0 && len(site) == 0 {
		return nil
	}
	return p.checkPage(rq, string(from), string(site))
}

// checkPage decides whether a page may write, from the headers Origin (from) and Sec-Fetch-Site (site). In
// Sec-Fetch-Site the browser itself states whether the page and the request have the same origin, even if proxies
// rewrite the address. Browsers send that header only over HTTPS and to localhost. Without it, Origin is compared with
// the address to which the request was sent.
func (p *originPolicy) checkPage(rq web.Request, from, site string) error {
	if site == "same-origin" || site == "none" {
		return nil
	}
	o, ok := config.ParseOrigin(from)
	if ok && (p.mayWrite(o) || site == "" && rq.WasSentTo(o)) || p.writes {
		return nil
	}
	who := "a page of unknown origin"
	if from != "" {
		who = "a page of the origin " + web.Printable([]byte(from))
	}
	return model.Errorf(model.CodeForbidden, "%s may not change anything here; to allow it, add its origin to the setting server.cors_allow_origin, which is %q",
		who, p.setting)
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
		if o, ok := config.ParseOrigin(string(ctx.Request.Header.PeekBytes(web.HeaderOrigin))); ok && p.mayWrite(o) {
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
	// corsAllowHeaders lists each header instead of using *. The wildcard does not cover Authorization. It would also
	// let a page forge the forwarding headers of proxies, which web.Request.WasSentTo relies on.
	corsAllowHeaders = "Authorization, Content-Type, If-Match, If-None-Match, Idempotency-Key, X-Request-Id"
)

// handleOptions responds to a preflight, or to a query for the allowed methods.
func (s *Server) handleOptions(rq web.Request) error {
	h := &rq.Ctx.Response.Header
	rq.Ctx.SetStatusCode(fasthttp.StatusOK)
	if len(h.PeekBytes(headerAllowOrigin)) == 0 {
		return nil
	}
	methods := corsAllowMethods
	if asked := rq.Ctx.Request.Header.PeekBytes(headerRequestMethod); len(asked) > 0 {
		if err := s.origins.checkOrigin(rq); err != nil {
			if method := string(asked); method != get && method != fasthttp.MethodHead {
				h.Del(fasthttp.HeaderAccessControlAllowOrigin) // this header alone would allow POST
				return err
			}
			methods = corsReadMethods
		}
	}
	h.Set(fasthttp.HeaderAccessControlAllowMethods, methods)
	h.Set(fasthttp.HeaderAccessControlAllowHeaders, allowedHeaders(rq.Ctx.Request.Header.PeekBytes(headerRequestHeaders)))
	h.Set(fasthttp.HeaderAccessControlMaxAge, corsMaxAgeSeconds)
	return nil
}

// allowedHeaders returns our headers plus those that a page requests, except the forwarding headers
// of proxies.
func allowedHeaders(asked []byte) string {
	allowed := corsAllowHeaders
	for name := range bytes.SplitSeq(asked, []byte(",")) {
		name := strings.ToLower(string(bytes.TrimSpace(name)))
		if !web.IsVisibleASCII([]byte(name), web.MaxNameBytes) || strings.Contains(name, "forward") || name == "x-original-host" {
			continue
		}
		allowed += ", " + name
	}
	return allowed
}
