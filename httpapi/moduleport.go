package httpapi

import (
	"errors"
	"fmt"
	"math"
	"net"

	"github.com/fasthttp/router"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/model"
)

// modulePort is a separate port that serves only the download of WebAssembly modules. It exists because data grids
// trust no private certificate authority, and so may be unable to use the API's HTTPS port. Its connections are counted
// apart from those of the API.
type modulePort struct {
	http  *fasthttp.Server
	conns conns.Table
}

// open builds the port's server. download is the route that it serves.
func (p *modulePort) open(s *Server, download *web.ServedRoute) {
	r := router.New()
	r.RedirectTrailingSlash, r.RedirectFixedPath, r.HandleMethodNotAllowed, r.HandleOPTIONS = false, false, false, false
	for _, method := range []string{get, fasthttp.MethodHead} {
		r.Handle(method, download.Path, s.wrap(download))
	}
	r.NotFound = s.wrap(web.NewServedRoute(web.Route{Name: "not_found", Handle: func(web.Request) error {
		return model.Errorf(model.CodeNotFound, "this port serves only GET %sID; the API has another port", classes.ArtifactPath)
	}}, s.unrouted))
	p.http = &fasthttp.Server{
		Handler: r.Handler, Logger: &libraryLogger{s.node.Logger},
		// Concurrency is unlimited here because conns.Table.Wrap limits the connections. No request on this port has a
		// body.
		Concurrency: math.MaxInt32, MaxRequestBodySize: probeRequestBytes, ReadBufferSize: s.node.Config.MaxHeaderBytes,
		ReadTimeout: s.node.Config.ReadTimeout, WriteTimeout: s.node.Config.WriteTimeout, IdleTimeout: s.node.Config.IdleTimeout,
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
	if !p.conns.AddListener(l) {
		return fmt.Errorf("serve modules: %w", errors.Join(web.ErrShutdown, l.Close()))
	}
	if err := p.http.Serve(p.conns.Wrap(l, refusedConn)); err != nil {
		return fmt.Errorf("serve modules: %w", err)
	}
	return nil
}
