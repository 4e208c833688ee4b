package httpapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/documents"
	"github.com/oprc/oprc-pm/httpapi/internal/nodes"
	"github.com/oprc/oprc-pm/httpapi/internal/watch"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
)

// Server is the HTTP side of one node. Its methods may be called from many
// goroutines.
type Server struct {
	node *web.Node
	// These handlers have state of their own.
	auth      *auth.Handlers
	classes   *classes.Handlers
	documents *documents.Handlers
	nodes     nodes.Handlers
	watches   *watch.Hub

	http *fasthttp.Server
	// unrouted counts requests that match no route or are not valid HTTP.
	unrouted *web.RouteMetrics
	conns    conns.Table
	origins  originPolicy
	chunked  *chunkedLimits
	// uploading is the set of connections that an upload has hijacked. The connections are the keys.
	uploading  sync.Map
	modulePort modulePort

	inFlight atomic.Int64
	// closeAfterResponse makes every response close its connection.
	closeAfterResponse atomic.Bool

	shutdown sync.Once
	// shutdownErr is the result of the first call of Shutdown.
	shutdownErr error
}

// keptBodyBytes limits the body buffer that fasthttp keeps for a connection's next request. Without
// a limit, every idle connection would hold on to the largest request and the largest response it
// has seen.
const keptBodyBytes = 64 << 10

// New returns a server. It neither listens nor starts anything. cfg must be valid.
func New(cfg Config, deps Deps) *Server {
	s := &Server{
		node: web.NewNode(cfg, deps), auth: auth.NewHandlers(), watches: watch.NewHub(),
		origins: newOriginPolicy(cfg.CORSAllowOrigin), chunked: &chunkedLimits{},
	}
	s.classes = classes.NewHandlers(cfg, s.node.Grids)
	s.documents = new(documents.Handlers)
	if hasPages(cfg.StaticDir) {
		s.node.StaticDir = cfg.StaticDir
	} else if cfg.StaticDir != "" {
		s.node.Logger.Warn("the folder of web pages (server.static_dir) holds no index.html: the console stays at /", "dir", cfg.StaticDir)
	}
	s.Reconfigure(cfg)
	fasthttp.SetBodySizePoolLimit(keptBodyBytes, keptBodyBytes) // applies to the whole process; there is no other way to set it
	s.http = &fasthttp.Server{
		Handler:                      s.withUploads(s.newRouter()),
		ErrorHandler:                 s.handleMalformed,
		Logger:                       &libraryLogger{s.node.Logger},
		MaxRequestBodySize:           cfg.MaxBodyBytes,
		HeaderReceived:               s.headerReceived,
		ReadBufferSize:               cfg.MaxHeaderBytes,
		ReadTimeout:                  cfg.ReadTimeout,
		WriteTimeout:                 cfg.WriteTimeout,
		IdleTimeout:                  cfg.IdleTimeout,
		Concurrency:                  math.MaxInt32, // see conns.Table.Wrap
		NoDefaultServerHeader:        true,
		NoDefaultContentType:         true,
		DisablePreParseMultipartForm: true,
		SecureErrorLogMessage:        true,
		CloseOnShutdown:              true,
		KeepHijackedConns:            true, // see web.Hijack
		TCPKeepalive:                 true,
		ConnState:                    s.noteConn,
	}
	s.addGauges(s.node.Metrics)
	return s
}

// Serve serves requests from l until Shutdown, and then returns nil. It closes l. It may run for
// several listeners at once. A crypto/tls listener serves HTTPS.
func (s *Server) Serve(l net.Listener) error {
	if !s.conns.AddListener(l) {
		return fmt.Errorf("serve http: %w", errors.Join(web.ErrShutdown, l.Close()))
	}
	if err := s.http.Serve(s.conns.Wrap(l, refusedConn)); err != nil {
		return fmt.Errorf("serve http: %w", err)
	}
	return nil
}

// SetDraining makes /readyz return 503, so that load balancers stop sending requests before the
// server stops accepting them.
func (s *Server) SetDraining() { s.node.Draining.Store(true) }

// Drain is like SetDraining, but also moves clients to other nodes: requests are still served, even
// on new connections, but every response closes its connection.
func (s *Server) Drain() {
	s.SetDraining()
	s.closeAfterResponse.Store(true)
}

// forcedClose is how long handlers get to notice that their connections were closed.
const forcedClose = 2 * time.Second

// Shutdown stops accepting connections, closes the watch streams with a final event, lets running
// requests finish until ctx is done, and then closes the rest. It may be called more than once.
func (s *Server) Shutdown(ctx context.Context) error {
	s.shutdown.Do(func() {
		s.SetDraining()
		s.conns.CloseListeners()
		s.modulePort.conns.CloseListeners()
		// Streams and waits never finish by themselves, so stop them first. Plain requests have
		// their own deadlines and are left to finish.
		s.watches.Close()
		s.node.BeginClosing(web.ErrShutdown)
		s.linger(ctx)
		err := s.finishRequests(ctx)
		s.node.Stop(web.ErrShutdown)
		defer s.classes.Close()
		if err != nil {
			s.conns.CloseAll()
			s.modulePort.conns.CloseAll()
			forced, cancel := context.WithTimeout(context.WithoutCancel(ctx), forcedClose)
			err = fmt.Errorf("drain http requests: %w", errors.Join(err, s.finishRequests(forced)))
			cancel()
		}
		if werr := s.watches.Wait(ctx); werr != nil {
			err = errors.Join(err, fmt.Errorf("close watch streams: %w", werr))
		}
		s.shutdownErr = err
	})
	return s.shutdownErr
}

// finishRequests closes idle connections, and waits for the others until ctx is done.
func (s *Server) finishRequests(ctx context.Context) error {
	for _, server := range []*fasthttp.Server{s.http, s.modulePort.http} {
		// The listeners are already closed, as intended.
		if err := server.ShutdownWithContext(ctx); err != nil && !errors.Is(err, net.ErrClosed) {
			return err
		}
	}
	uploads := false
	for range s.uploading.Range { // the library no longer counts these connections
		uploads = true
	}
	if !uploads {
		return nil
	}
	select {
	case <-s.conns.AllClosed():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// linger lets active clients close their own connections: each client's next response tells it to
// close. If the server closed a connection first, a request in transit would be lost.
func (s *Server) linger(ctx context.Context) {
	s.closeAfterResponse.Store(true)
	timer := time.NewTimer(s.node.Config.ShutdownLinger)
	defer timer.Stop()
	select {
	case <-s.conns.AllClosed():
	case <-timer.C:
	case <-ctx.Done():
	}
}

// noteConn tracks the state of connections.
func (s *Server) noteConn(c net.Conn, state fasthttp.ConnState) {
	switch state {
	case fasthttp.StateNew:
		s.conns.Add(c)
	case fasthttp.StateHijacked:
		if _, upload := s.uploading.Load(c); !upload {
			s.conns.Remove(c)
		}
	case fasthttp.StateClosed:
		s.uploading.Delete(c)
		s.conns.Remove(c)
		s.watches.Abandon(c)
	}
}

// libraryLogger passes fasthttp's log output to slog at the debug level. That output is about failures of single
// connections, which are of no interest to an operator.
type libraryLogger struct{ logger *slog.Logger }

func (l *libraryLogger) Printf(format string, args ...any) {
	if l.logger.Enabled(context.Background(), slog.LevelDebug) {
		l.logger.Debug("http library", "message", fmt.Sprintf(format, args...))
	}
}

// ServeOwner is like Serve, for a Unix socket in the node's data directory. Anyone who can open the socket is an admin,
// because they could change the files anyway.
func (s *Server) ServeOwner(l net.Listener) error {
	if !s.conns.AddListener(l) {
		return fmt.Errorf("serve the socket: %w", errors.Join(web.ErrShutdown, l.Close()))
	}
	if err := s.http.Serve(auth.AdminSocketListener{Listener: l}); err != nil {
		return fmt.Errorf("serve the socket: %w", err)
	}
	return nil
}

// Reconfigure applies the settings that can change while the server runs: limits on bodies,
// connections, requests, waiters and watch streams, rates, trusted proxies, the request timeout,
// and the defaults for package requests. cfg must be valid. A lower limit applies only to new
// connections and requests.
func (s *Server) Reconfigure(cfg Config) {
	s.node.LiveConfig.Store(&cfg)
	s.conns.SetLimits(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.modulePort.conns.SetLimits(cfg.MaxConns, cfg.MaxConnsPerIP)
	s.watches.SetLimit(cfg.MaxWatchers)
	s.node.TrustProxies(cfg.TrustedProxies)
}
