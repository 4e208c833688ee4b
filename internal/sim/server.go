package sim

import (
	"context"
	"errors"
	"fmt"
	"net"
)

// Addrs are the addresses that a Server listens on, as HOST:PORT. Port 0 picks any free port; an
// empty address is not served.
type Addrs struct{ HTTP, GRPC, Control string }

// Network is where a simulator listens, and where its data grids download modules.
type Network interface {
	Listen(ctx context.Context, network, addr string) (net.Listener, error)
	DialContext(ctx context.Context, network, addr string) (net.Conn, error)
}

// machineNetwork is the network of this machine.
type machineNetwork struct {
	net.ListenConfig
	net.Dialer
}

// Server is a running server for a simulator.
type Server struct {
	*Sim
	scheme string
	addrs  Addrs

	cancel context.CancelFunc
	done   chan struct{}
	// err is the server's result. It is valid once done is closed.
	err error
}

// Loopback is any free port of the loopback interface.
const Loopback = "127.0.0.1:0"

// Start opens the addresses and serves s there until Close.
func Start(s *Sim, addrs Addrs) (*Server, error) {
	e, opened, err := openEndpoints(s.cfg.Network, addrs)
	if err != nil {
		return nil, fmt.Errorf("start simulated cluster %s: %w", s.cfg.Name, err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	v := &Server{Sim: s, scheme: "http://", addrs: opened, cancel: cancel, done: make(chan struct{})}
	if s.cfg.TLS != nil {
		v.scheme = "https://"
	}
	// Register this server with the injected faults, some of which close its ports. From here on, SetFaults blocks
	// until the server has opened or closed its ports accordingly.
	s.faults.follow(1)
	go func() { // Close waits for it.
		defer close(v.done)
		defer s.faults.follow(-1)
		v.err = s.Serve(ctx, e)
	}()
	return v, nil
}

func openEndpoints(network Network, addrs Addrs) (e Endpoints, opened Addrs, err error) {
	var all []net.Listener
	listen := func(addr string, into *net.Listener, at *string) {
		if addr == "" || err != nil {
			return
		}
		var l net.Listener
		if l, err = network.Listen(context.Background(), "tcp", addr); err == nil {
			all = append(all, l)
			*into, *at = l, l.Addr().String()
		}
	}
	listen(addrs.HTTP, &e.HTTP, &opened.HTTP)
	listen(addrs.GRPC, &e.GRPC, &opened.GRPC)
	listen(addrs.Control, &e.Control, &opened.Control)
	if err == nil && len(all) == 0 {
		err = errors.New("no address to listen at")
	}
	if err != nil {
		for _, l := range all {
			_ = l.Close() // Nobody has connected yet.
		}
	}
	return e, opened, err
}

// URL returns the HTTP address.
func (v *Server) URL() string { return v.scheme + v.addrs.HTTP }

// GRPCURL returns the gRPC address.
func (v *Server) GRPCURL() string { return v.scheme + v.addrs.GRPC }

// ControlURL returns the address that serves /sim/ regardless of faults.
func (v *Server) ControlURL() string { return "http://" + v.addrs.Control }

// Close stops the server and waits for it. It may be called more than once.
func (v *Server) Close() error {
	v.cancel()
	<-v.done
	return v.err
}

// StartForTest creates and starts a simulator for a test. It uses free ports for both protocols and closes the server
// in the cleanup of t, which is a *testing.T.
func StartForTest(t interface {
	Helper()
	Fatal(args ...any)
	Errorf(format string, args ...any)
	Cleanup(func())
}, cfg Config) *Server {
	t.Helper()
	s := New(cfg)
	s.inTest = true
	v, err := Start(s, Addrs{HTTP: Loopback, GRPC: Loopback})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := v.Close(); err != nil {
			t.Errorf("close simulated cluster: %v", err)
		}
	})
	return v
}
