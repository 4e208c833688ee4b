package sim

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"time"

	"google.golang.org/grpc"

	"github.com/oprc/oprc-pm/internal/wait"
)

// Endpoints are the listeners that a simulator serves. At least one is set.
type Endpoints struct {
	HTTP net.Listener
	GRPC net.Listener
	// Control serves the routes below /sim/, even while the other ports refuse connections.
	Control net.Listener
}

const (
	// endGrace is how long calls in flight may take at shutdown.
	endGrace = 2 * time.Second
	// reopenInterval is the retry interval for a port that another process has taken.
	reopenInterval = 20 * time.Millisecond
)

// Run serves HTTP on l, see Serve.
func (s *Sim) Run(ctx context.Context, l net.Listener) error {
	return s.Serve(ctx, Endpoints{HTTP: l})
}

// Serve serves the endpoints until ctx is done, and then returns nil. It closes them and waits for
// their connections; calls that still hang are cut off. While Faults.Refuse is set, the HTTP and
// gRPC ports are closed; they reopen afterwards.
func (s *Sim) Serve(ctx context.Context, e Endpoints) error {
	ports := s.ports(e)
	if err := s.open(); err != nil {
		for _, p := range ports {
			err = errors.Join(err, p.listener.Close())
		}
		return err
	}
	s.faults.follow(1)
	defer s.faults.follow(-1)
	failed := make(chan error, 1) // the first failure stops all ports
	for _, p := range ports {
		p.start(failed)
		s.cfg.Logger.Info("simulated crm serves", "cluster", s.cfg.Name, "protocol", p.name, "addr", p.addr.String())
	}
	err := s.play(ctx, ports, failed)
	var stopping sync.WaitGroup
	for _, p := range ports {
		stopping.Go(func() { p.stop(endGrace); p.unhold() })
	}
	stopping.Wait()
	if err != nil {
		return fmt.Errorf("serve simulated cluster %s: %w", s.cfg.Name, err)
	}
	return nil
}

// play opens and closes the ports as the faults require, until ctx is done.
func (s *Sim) play(ctx context.Context, ports []*port, failed chan error) error {
	for {
		m := s.faults.watch()
		for _, p := range ports {
			p.follow(ctx, s.cfg.Network, m.Refuse, failed)
		}
		s.faults.playedAs(m.version)
		if err := m.waitOr(ctx, failed); err != nil || ctx.Err() != nil {
			return err
		}
	}
}

// server is the HTTP or gRPC server of a port. A new one is created each time the port reopens.
type server interface {
	serve(l net.Listener) error
	// stop makes serve return. Calls in flight may take the duration grace to finish, and are then cut off. stop
	// returns when all calls have ended.
	stop(grace time.Duration)
}

// port is an address and what is served there.
type port struct {
	name string
	addr net.Addr
	// constant means that faults never close the port.
	constant  bool
	newServer func() server

	listener net.Listener
	running  server
	done     chan struct{}
	// release frees the port number, which stays reserved while the port refuses connections. It is nil if nothing is
	// reserved.
	release func()
}

func (s *Sim) ports(e Endpoints) []*port {
	var ports []*port
	add := func(name string, l net.Listener, constant bool, newServer func() server) {
		if l != nil {
			ports = append(ports, &port{name: name, addr: l.Addr(), constant: constant, listener: l, newServer: newServer})
		}
	}
	add(protocolHTTP, e.HTTP, false, func() server { return newHTTPServer(s, s.cfg.TLS, s.cfg.Logger) })
	add(protocolGRPC, e.GRPC, false, func() server { return &grpcServer{server: s.newGRPCServer(), asPlatform: s.platform != nil} })
	add("control", e.Control, true, func() server { return newHTTPServer(s.ControlHandler(), nil, s.cfg.Logger) })
	return ports
}

// start serves the port's listener.
func (p *port) start(failed chan<- error) {
	running, listener, done := p.newServer(), p.listener, make(chan struct{})
	p.running, p.done = running, done
	go func() { // stop ends this goroutine and waits for it.
		defer close(done)
		if err := running.serve(listener); err != nil {
			select {
			case failed <- err:
			default:
			}
		}
	}()
}

func (p *port) stop(grace time.Duration) {
	if p.running == nil {
		return
	}
	p.running.stop(grace)
	<-p.done
	p.running = nil
}

func (p *port) unhold() {
	if p.release != nil {
		p.release()
		p.release = nil
	}
}

// follow closes the port if refuse is set, and otherwise opens it. The number of a closed port stays reserved if
// possible. Without a reservation, another process may have taken the number, so follow retries until the port opens or
// ctx is done.
func (p *port) follow(ctx context.Context, network Network, refuse bool, failed chan<- error) {
	if refuse && !p.constant {
		p.stop(0)
		if p.release == nil {
			p.release = holdPort(p.addr)
		}
		return
	}
	for p.running == nil {
		listener, err := network.Listen(ctx, p.addr.Network(), p.addr.String())
		if err == nil {
			p.unhold()
			p.listener = listener
			p.start(failed)
			return
		}
		if !wait.For(ctx, reopenInterval) {
			return
		}
	}
}

// httpServer serves a handler.
type httpServer struct {
	server http.Server
	cancel context.CancelFunc
}

func newHTTPServer(handler http.Handler, secured *tls.Config, logger *slog.Logger) *httpServer {
	base, cancel := context.WithCancel(context.Background())
	if secured != nil {
		secured = secured.Clone() // the server modifies it
	}
	return &httpServer{cancel: cancel, server: http.Server{
		Handler:           handler,
		TLSConfig:         secured,
		BaseContext:       func(net.Listener) context.Context { return context.WithValue(base, serverLife{}, base) },
		ReadHeaderTimeout: 5 * time.Second,
		ReadTimeout:       30 * time.Second,
		WriteTimeout:      2 * time.Minute,
		IdleTimeout:       2 * time.Minute,
		MaxHeaderBytes:    64 << 10,
		ErrorLog:          slog.NewLogLogger(logger.Handler(), slog.LevelDebug),
	}}
}

func (h *httpServer) serve(l net.Listener) error {
	var err error
	if h.server.TLSConfig != nil {
		err = h.server.ServeTLS(l, "", "")
	} else {
		err = h.server.Serve(l)
	}
	if errors.Is(err, http.ErrServerClosed) {
		return nil
	}
	return err
}

func (h *httpServer) stop(grace time.Duration) {
	h.cancel() // calls that hang on purpose must not delay the shutdown
	limit, cancel := context.WithTimeout(context.Background(), grace)
	defer cancel()
	if h.server.Shutdown(limit) != nil {
		_ = h.server.Close() // the grace is over; the error only concerns the closed listener
	}
}

// grpcServer serves gRPC.
type grpcServer struct {
	server *grpc.Server
	// asPlatform makes the server also answer plain HTTP, as the real platform's CRM does.
	asPlatform bool
}

func (g *grpcServer) serve(l net.Listener) error {
	if g.asPlatform {
		l = platformListener{l}
	}
	err := g.server.Serve(l)
	if errors.Is(err, grpc.ErrServerStopped) {
		return nil // stopped before it began
	}
	return err
}

// stop cuts off calls in flight. Calls that hang on purpose must not delay the shutdown, and all
// others are instant.
func (g *grpcServer) stop(time.Duration) { g.server.Stop() }

type serverLife struct{}

// lifeOf returns a context that ends when the request's server stops. The request's own context is not suitable,
// because it already ends when a write fails.
func lifeOf(r *http.Request) context.Context {
	if life, is := r.Context().Value(serverLife{}).(context.Context); is {
		return life
	}
	return r.Context()
}
