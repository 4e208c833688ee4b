package httpapi

import (
	"bytes"
	"strings"

	"github.com/fasthttp/router"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
)

// wrap adds the steps that every request passes before it reaches its route's handler.
func (s *Server) wrap(r *web.ServedRoute) fasthttp.RequestHandler {
	return func(ctx *fasthttp.RequestCtx) { s.handle(web.Request{Node: s.node, Ctx: ctx}, r) }
}

// newRouter builds the handler that dispatches each request to its route.
func (s *Server) newRouter() fasthttp.RequestHandler {
	r := router.New()
	// Existing clients never rely on redirects, and redirecting a write is dangerous.
	r.RedirectTrailingSlash, r.RedirectFixedPath = false, false
	s.unrouted = web.NewRouteMetrics(s.node.Metrics, "none")
	hot := hotRoutes{s: s}
	for _, row := range s.routes() {
		rt := web.Route(row)
		if rt.Verb != access.Read && !rt.Has(web.TakesDryRun|web.PassesQuery) {
			rt.Handle = web.RejectDryRun(rt.Handle)
		}
		if narrowing, has := narrowings[rt.Name]; has {
			rt.Handle = narrowing.RejectUnsupported(rt.Handle)
		}
		switch {
		case rt.Verb != access.Read:
			rt.Handle = s.origins.fromOwnPages(web.WarnUnknownParameters(rt.Handle))
		case rt.Scope == access.ScopeMany || strings.HasPrefix(rt.Name, "list"):
			rt.Handle = refuseMisspelledFilters(rt.Handle)
		}
		served := web.NewServedRoute(rt, web.NewRouteMetrics(s.node.Metrics, rt.Name))
		hot.add(served)
		if rt.Name == "getArtifact" {
			s.modulePort.open(s, served)
		}
		handle := s.wrap(served)
		r.Handle(rt.Method, rt.Path, handle)
		if rt.Method == get {
			r.Handle(fasthttp.MethodHead, rt.Path, handle)
		}
	}
	other := func(name string, handle web.Handler) fasthttp.RequestHandler {
		return s.wrap(web.NewServedRoute(web.Route{Name: name, Handle: handle}, s.unrouted))
	}
	r.GlobalOPTIONS = other("options", s.handleOptions)
	r.MethodNotAllowed = other("method_not_allowed", s.handleMethodNotAllowed)
	r.NotFound = other("not_found", s.handleNoRoute)
	hot.others = r.Handler
	return hot.serve
}

// hotRoutes handles the most frequent requests, GET and PUT of a single package, without the
// router, which copies a path parameter three times.
type hotRoutes struct {
	s        *Server
	get, put *web.ServedRoute
	others   fasthttp.RequestHandler
}

// hotPrefix is the path of the hot routes up to their only parameter, the package name.
const hotPrefix = "/api/v1/packages/"

func (h *hotRoutes) add(rt *web.ServedRoute) {
	switch {
	case rt.Path != hotPrefix+"{name}":
	case rt.Method == get:
		h.get = rt
	case rt.Method == put:
		h.put = rt
	}
}

func (h *hotRoutes) serve(ctx *fasthttp.RequestCtx) {
	h.s.node.StripPathPrefix(ctx)
	found := h.get
	if !ctx.IsGet() {
		found = h.put
	}
	name, ours := bytes.CutPrefix(ctx.URI().PathOriginal(), []byte(hotPrefix))
	if !ours || len(name) == 0 || bytes.IndexByte(name, '/') >= 0 || found == nil || string(ctx.Method()) != found.Method {
		h.others(ctx)
		return
	}
	h.s.handle(web.Request{Node: h.s.node, Ctx: ctx, FastPathParam: string(name)}, found)
}

// refuseMisspelledFilters is middleware for lists. A filter that is ignored matches everything, so a script would act
// on documents that it did not mean. Parameters that resemble no known one only get a warning, because browsers and
// proxies add their own.
func refuseMisspelledFilters(next web.Handler) web.Handler {
	return web.WarnUnknownParameters(func(rq web.Request) error {
		if err := next(rq); err != nil {
			return err
		}
		err := web.CheckFilters(rq)
		if err != nil { // the error replaces the list
			rq.Ctx.Response.Header.Del(fasthttp.HeaderContentEncoding)
			rq.Ctx.Response.Header.Del(fasthttp.HeaderLink)
		}
		return err
	})
}
