package tunnel

import (
	"context"
	"io"
	"log"
	"net"
	"net/http"
	"sync"
	"time"
)

const (
	// streamWindow is how much of one stream may be under way. At 2 Mbit/s, an export thus delays a probe by
	// a second at most.
	streamWindow = 256 << 10
	// Each side pings after pingAfter of silence, which keeps NAT and proxies open. It ends the connection if
	// no answer comes within pingTimeout.
	pingAfter, pingTimeout = 20 * time.Second, 10 * time.Second
	// frameSize is the smallest that HTTP/2 allows. Each stream keeps a buffer of this size.
	frameSize      = 16 << 10
	maxHeaderBytes = 64 << 10
)

func settings() (*http.Protocols, *http.HTTP2Config) {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true) // the connection below has the encryption
	return &protocols, &http.HTTP2Config{
		MaxReadFrameSize: frameSize, MaxReceiveBufferPerStream: streamWindow,
		// Many sites share the connection between two nodes. The stalled streams of one must not use it up.
		MaxReceiveBufferPerConnection: 1 << 30, MaxConcurrentStreams: 1 << 16,
		SendPingTimeout: pingAfter, PingTimeout: pingTimeout,
	}
}

// NewTransport returns the client for connections whose other end runs Serve. dial gets the host of a
// request's URL.
func NewTransport(dial func(ctx context.Context, host string) (net.Conn, error)) *http.Transport {
	t := &http.Transport{MaxConnsPerHost: 1, MaxResponseHeaderBytes: maxHeaderBytes, DisableCompression: true}
	t.Protocols, t.HTTP2 = settings()
	t.DialContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(addr)
		return dial(ctx, host)
	}
	return t
}

// Serve answers the requests of one connection, in HTTP/2 or HTTP/1.1, until it or ctx ends. It then cancels the
// requests, and waits for their handlers.
func Serve(ctx context.Context, conn net.Conn, handler http.Handler) {
	handler, join := Joinable(handler)
	// The requests end only after the connection, so that the peer never takes a canceled one for an answer.
	requests, cancel := context.WithCancel(context.Background())
	listener := ListenOn(conn)
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	// Pings begin only with HTTP/2, so a peer that never sends a request needs a limit of its own.
	silent := time.AfterFunc(pingAfter+pingTimeout, func() { _ = listener.Close() })
	defer silent.Stop()
	server := &http.Server{MaxHeaderBytes: maxHeaderBytes, ErrorLog: log.New(io.Discard, "", 0)}
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		silent.Stop()
		handler.ServeHTTP(w, r)
	})
	server.BaseContext = func(net.Listener) context.Context { return requests }
	server.Protocols, server.HTTP2 = settings()
	server.Protocols.SetHTTP1(true)
	_ = server.Serve(listener) // its error only says that the connection has ended
	cancel()
	join()
}

// Joinable wraps a handler, because a closed http.Server does not wait for its requests. join waits for those that
// have begun, and aborts all later ones.
func Joinable(handler http.Handler) (_ http.Handler, join func()) {
	var mu sync.Mutex // guards isClosed, and the start of a request
	var isClosed bool
	var running sync.WaitGroup
	begin := func() {
		mu.Lock()
		defer mu.Unlock()
		if isClosed {
			panic(http.ErrAbortHandler)
		}
		running.Add(1)
	}
	join = func() {
		mu.Lock()
		isClosed = true
		mu.Unlock()
		running.Wait()
	}
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		begin()
		defer running.Done()
		handler.ServeHTTP(w, r)
	}), join
}

// Watched is a connection that tells when it is closed. A failed write closes it, because the rest of a
// frame would be missing.
type Watched struct {
	net.Conn
	Closed chan struct{}
	once   sync.Once
}

// Watch wraps a connection.
func Watch(conn net.Conn) *Watched { return &Watched{Conn: conn, Closed: make(chan struct{})} }

// Write implements net.Conn.
func (w *Watched) Write(p []byte) (int, error) {
	n, err := w.Conn.Write(p)
	if err != nil {
		_ = w.Close()
	}
	return n, err
}

// Close implements net.Conn.
func (w *Watched) Close() (err error) {
	w.once.Do(func() {
		err = w.Conn.Close()
		close(w.Closed)
	})
	return err
}

// OneConn is a listener that ends with its only connection.
type OneConn struct {
	*Watched
	accepted bool
}

// ListenOn returns a listener for a connection.
func ListenOn(conn net.Conn) *OneConn { return &OneConn{Watched: Watch(conn)} }

// Addr implements net.Listener.
func (l *OneConn) Addr() net.Addr { return l.LocalAddr() }

// Accept implements net.Listener.
func (l *OneConn) Accept() (net.Conn, error) {
	if l.accepted {
		<-l.Closed
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.Watched, nil
}

// Stream sends the header of an answer, and then each part of its body as soon as that is read.
func Stream(w http.ResponseWriter, body io.Reader) error {
	out := flushing{w}
	if _, err := out.Write(nil); err != nil {
		return err
	}
	_, err := io.CopyBuffer(out, body, make([]byte, frameSize))
	return err
}

type flushing struct{ to http.ResponseWriter }

func (f flushing) Write(p []byte) (n int, err error) {
	if len(p) > 0 {
		n, err = f.to.Write(p)
	}
	if err == nil {
		err = http.NewResponseController(f.to).Flush()
	}
	return n, err
}
