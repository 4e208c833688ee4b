package httpapi

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/observe/trend"
)

// Server is the HTTP side of one node. Its methods may be called from many
// goroutines.
type Server struct {
	// cfg is the initial configuration, and live is the current one (see Reconfigure).
	cfg     Config
	live    atomic.Pointer[Config]
	deps    Deps
	http    *fasthttp.Server
	metrics *serverMetrics
	// unrouted counts requests that match no route or are not valid HTTP.
	unrouted  *routeMetrics
	watches   *watchHub
	conns     conns.Table
	backups   backupsSeen
	summaries summaryCache
	// starting is the store if it takes time to start, and otherwise nil.
	starting starter
	origins  originPolicy
	guard    *identity.Guard
	// pages is the directory of other web pages, or "" if there are none.
	pages string
	// gateway is nil if no gateway is configured.
	gateway *gateway
	// scripts is nil if no compiler is configured.
	scripts  *scripting
	observed observedRefusals
	public   publicAddress
	shares   *shares
	decoding *decodeQueues
	chunked  *chunkedLimits
	// uploading has the connections that an upload has taken over as its keys.
	uploading  sync.Map
	modulePort modulePort
	// proxies are the networks of server.trusted_proxies.
	proxies atomic.Pointer[[]netip.Prefix]

	callSlots, readSlots, transferSlots gridSlots
	// largeObjects holds the turns with large objects.
	largeObjects largePlaces

	// restoring is held while a backup is restored through this node.
	restoring sync.Mutex
	// rehearsing is held while this node runs a rehearsal.
	rehearsing sync.Mutex

	inFlight atomic.Int64
	waiting  atomic.Int64
	draining atomic.Bool
	// lastAnswers makes every response close its connection.
	lastAnswers atomic.Bool

	// base is the parent of all request contexts; stop cancels it.
	base context.Context
	stop context.CancelCauseFunc

	shutdown sync.Once
	// shutdownErr is set by shutdown, before Shutdown returns.
	shutdownErr error
}

// keptBodyBytes limits the body buffer that fasthttp keeps for a connection's next request. Without
// a limit, every idle connection would hold on to the largest request and the largest response it
// has seen.
const keptBodyBytes = 64 << 10

var errShutdown = errors.New("http server is shutting down")

// New returns a server. It neither listens nor starts anything. cfg must be valid.
func New(cfg Config, deps Deps) *Server {
	if deps.Logger == nil {
		deps.Logger = slog.New(slog.DiscardHandler)
	}
	deps.Logger = deps.Logger.With("component", "http")
	if deps.Metrics == nil {
		deps.Metrics = metrics.NewSet()
	}
	if deps.WriteMetrics == nil {
		deps.WriteMetrics = deps.Metrics.WritePrometheus
	}
	if deps.Clusters == nil {
		deps.Clusters = withoutClusters{}
	}
	if deps.Trends == nil {
		deps.Trends = trend.NewRecorder(time.Now())
	}
	if deps.Issuers == nil {
		deps.Issuers = issuers.New(nil, deps.Logger)
	}
	if deps.Modules == nil {
		deps.Modules = modules.New(modules.Config{Folder: modules.Below(cfg.Scripts.ArtifactDir), MaxBytes: int64(cfg.Scripts.ArtifactMaxBytes), BaseURL: cfg.Scripts.ArtifactBaseURL}, modules.Deps{})
	}
	s := &Server{cfg: cfg, deps: deps, origins: newOriginPolicy(cfg.CORSAllowOrigin), public: newPublicAddress(cfg.PublicURL), shares: newShares()}
	s.base, s.stop = context.WithCancelCause(context.Background())
	s.watches = newWatchHub()
	s.callSlots.gridLimits, s.readSlots.gridLimits, s.transferSlots.gridLimits = callLimits, readLimits, transferLimits
	s.largeObjects.node = make(chan struct{}, largeObjectsPerNode)
	s.decoding, s.chunked = newDecodeQueues(), &chunkedLimits{}
	s.gateway, s.scripts = newGateway(cfg.Gateway), newScripting(cfg)
	if hasPages(cfg.StaticDir) {
		s.pages = cfg.StaticDir
	} else if cfg.StaticDir != "" {
		deps.Logger.Warn("the folder of web pages (server.static_dir) holds no index.html: the console stays at /", "dir", cfg.StaticDir)
	}
	s.Reconfigure(cfg)
	s.guard = identity.NewGuard(deps.Store, deps.Issuers, time.Now)
	s.starting, _ = deps.Store.(starter)
	fasthttp.SetBodySizePoolLimit(keptBodyBytes, keptBodyBytes) // applies to the whole process; there is no other way to set it
	s.http = &fasthttp.Server{
		Handler:                      s.withUploads(s.newRouter()),
		ErrorHandler:                 s.handleMalformed,
		Logger:                       &libraryLogger{deps.Logger},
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
		TCPKeepalive:                 true,
		ConnState:                    s.noteConn,
	}
	s.metrics = newServerMetrics(deps.Metrics, s)
	return s
}

// Serve serves requests from l until Shutdown, and then returns nil. It closes l. It may run for
// several listeners at once. A crypto/tls listener serves HTTPS.
func (s *Server) Serve(l net.Listener) error {
	if !s.conns.Listen(l) {
		return fmt.Errorf("serve http: %w", errors.Join(errShutdown, l.Close()))
	}
	if err := s.http.Serve(s.conns.Wrap(l, refusedConn)); err != nil {
		return fmt.Errorf("serve http: %w", err)
	}
	return nil
}

// SetDraining makes /readyz return 503, so that load balancers stop sending requests before the
// server stops accepting them.
func (s *Server) SetDraining() { s.draining.Store(true) }

// Drain is like SetDraining, but also moves clients to other nodes: requests are still served, even
// on new connections, but every response closes its connection.
func (s *Server) Drain() {
	s.SetDraining()
	s.lastAnswers.Store(true)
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
		s.watches.close()
		s.linger(ctx)
		err := s.finishRequests(ctx)
		s.stop(errShutdown)
		defer s.gateway.close()
		defer s.scripts.close()
		if err != nil {
			s.conns.CloseAll()
			s.modulePort.conns.CloseAll()
			forced, cancel := context.WithTimeout(context.WithoutCancel(ctx), forcedClose)
			err = fmt.Errorf("drain http requests: %w", errors.Join(err, s.finishRequests(forced)))
			cancel()
		}
		if werr := s.watches.wait(ctx); werr != nil {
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
	case <-s.conns.Gone():
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// linger lets active clients close their own connections: each client's next response tells it to
// close. If the server closed a connection first, a request in transit would be lost.
func (s *Server) linger(ctx context.Context) {
	s.lastAnswers.Store(true)
	timer := time.NewTimer(s.cfg.Linger)
	defer timer.Stop()
	select {
	case <-s.conns.Gone():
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
		s.watches.abandon(c)
	}
}

// libraryLogger passes fasthttp's log output to slog. It concerns failures of single connections,
// which are of no interest to an operator.
type libraryLogger struct{ logger *slog.Logger }

func (l *libraryLogger) Printf(format string, args ...any) {
	if l.logger.Enabled(context.Background(), slog.LevelDebug) {
		l.logger.Debug("http library", "message", fmt.Sprintf(format, args...))
	}
}
