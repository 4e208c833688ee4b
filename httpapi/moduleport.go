package httpapi

import (
	"errors"
	"fmt"
	"math"
	"net"

	"github.com/fasthttp/router"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/model"
)

// modulePort serves the download of modules and nothing else, for data grids, which trust no
// private certificate authority. It counts its connections apart from those of the API.
type modulePort struct {
	http  *fasthttp.Server
	conns conns.Table
}

// open builds the port's server. download is the route that it serves.
func (p *modulePort) open(s *Server, download *servedRoute) {
	r := router.New()
	r.RedirectTrailingSlash, r.RedirectFixedPath, r.HandleMethodNotAllowed, r.HandleOPTIONS = false, false, false, false
	for _, method := range []string{get, fasthttp.MethodHead} {
		r.Handle(method, download.path, s.wrap(download))
	}
	r.NotFound = s.wrap(serve(route{name: "not_found", handle: func(*Server, request) error {
		return model.Errorf(model.CodeNotFound, "this port serves only GET %sID; the API has another port", artifactPath)
	}}, s.unrouted))
	p.http = &fasthttp.Server{
		Handler: r.Handler, Logger: &libraryLogger{s.deps.Logger},
		// Concurrency: see conns.Table.Wrap. No request here has a body.
		Concurrency: math.MaxInt32, MaxRequestBodySize: probeRequestBytes, ReadBufferSize: s.cfg.MaxHeaderBytes,
		ReadTimeout: s.cfg.ReadTimeout, WriteTimeout: s.cfg.WriteTimeout, IdleTimeout: s.cfg.IdleTimeout,
		NoDefaultServerHeader: true, NoDefaultContentType: true, DisablePreParseMultipartForm: true,
		SecureErrorLogMessage: true, CloseOnShutdown: true, TCPKeepalive: true,
		ConnState: func(c net.Conn, state fasthttp.ConnState) {
			switch state {
			case fasthttp.StateNew:
				p.conns.Add(c)
			case fasthttp.StateClosed:
				p.conns.Remove(c)
			}
		},
	}
}

// ServeModules is like Serve, but serves only the download of modules.
func (s *Server) ServeModules(l net.Listener) error {
	p := &s.modulePort
	if !p.conns.Listen(l) {
		return fmt.Errorf("serve modules: %w", errors.Join(errShutdown, l.Close()))
	}
	if err := p.http.Serve(p.conns.Wrap(l, refusedConn)); err != nil {
		return fmt.Errorf("serve modules: %w", err)
	}
	return nil
}
