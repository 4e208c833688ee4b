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
	// streamWindow is the HTTP/2 flow-control window of one stream. It is small, so that at 2 Mbit/s a large transfer,
	// such as an export of objects, delays a health probe on the same connection by a second at most.
	streamWindow = 256 << 10
	// Each side sends a ping after pingAfter of silence, which keeps the connection alive through NATs and proxies. It
	// closes the connection if no reply comes within pingTimeout.
	pingAfter, pingTimeout = 20 * time.Second, 10 * time.Second
	// frameSize is the smallest maximum frame size that HTTP/2 allows. Each stream keeps a buffer of this size.
	frameSize      = 16 << 10
	maxHeaderBytes = 64 << 10
)

func settings() (*http.Protocols, *http.HTTP2Config) {
	var protocols http.Protocols
	protocols.SetUnencryptedHTTP2(true) // the connection below has the encryption
	return &protocols, &http.HTTP2Config{
		MaxReadFrameSize: frameSize, MaxReceiveBufferPerStream: streamWindow,
		// These limits are high because a connection between two nodes relays the requests for many sites. The stalled
		// streams of one site must not use up the limits of that shared connection.
		MaxReceiveBufferPerConnection: 1 << 30, MaxConcurrentStreams: 1 << 16,
		SendPingTimeout: pingAfter, PingTimeout: pingTimeout,
	}
}

// NewTransport returns an HTTP/2 client transport for connections whose other end runs Serve. dial is called with the
// host of a request's URL.
func NewTransport(dial func(ctx context.Context, host string) (net.Conn, error)) *http.Transport {
	t := &http.Transport{MaxConnsPerHost: 1, MaxResponseHeaderBytes: maxHeaderBytes, DisableCompression: true}
	t.Protocols, t.HTTP2 = settings()
	t.DialContext = func(ctx context.Context, _, addr string) (net.Conn, error) {
		host, _, _ := net.SplitHostPort(addr)
		return dial(ctx, host)
	}
	return t
}

// Serve serves the requests of one connection, in HTTP/2 or HTTP/1.1, until the connection or ctx ends. It then cancels
// the requests, and waits for their handlers.
func Serve(ctx context.Context, conn net.Conn, handler http.Handler) {
	handler, join := TrackRequests(handler)
	// The requests are canceled only after the connection has closed, so that the peer never mistakes the output of a
	// canceled handler for a complete response.
	requests, cancel := context.WithCancel(context.Background())
	listener := NewSingleConnListener(conn)
	defer context.AfterFunc(ctx, func() { _ = listener.Close() })()
	// Pings begin only once the peer speaks HTTP/2, so a peer that never sends a request needs a separate timeout.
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

// TrackRequests wraps a handler so that the caller can wait for its requests, which a closed http.Server does not do.
// join waits for the requests that have begun, and aborts all later ones.
func TrackRequests(handler http.Handler) (_ http.Handler, join func()) {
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

// CloseNotifyConn is a connection that closes the channel Closed when it is closed. A failed write closes the
// connection, because the rest of a frame would be missing.
type CloseNotifyConn struct {
	net.Conn
	Closed chan struct{}
	once   sync.Once
}

// NewCloseNotifyConn wraps conn in a CloseNotifyConn.
func NewCloseNotifyConn(conn net.Conn) *CloseNotifyConn {
	return &CloseNotifyConn{Conn: conn, Closed: make(chan struct{})}
}

// Write implements net.Conn.
func (w *CloseNotifyConn) Write(p []byte) (int, error) {
	n, err := w.Conn.Write(p)
	if err != nil {
		_ = w.Close()
	}
	return n, err
}

// Close implements net.Conn.
func (w *CloseNotifyConn) Close() (err error) {
	w.once.Do(func() {
		err = w.Conn.Close()
		close(w.Closed)
	})
	return err
}

// SingleConnListener is a net.Listener that yields one existing connection, and closes when that connection closes.
type SingleConnListener struct {
	*CloseNotifyConn
	accepted bool
}

// NewSingleConnListener returns a listener whose first Accept returns conn.
func NewSingleConnListener(conn net.Conn) *SingleConnListener {
	return &SingleConnListener{CloseNotifyConn: NewCloseNotifyConn(conn)}
}

// Addr implements net.Listener.
func (l *SingleConnListener) Addr() net.Addr { return l.LocalAddr() }

// Accept implements net.Listener.
func (l *SingleConnListener) Accept() (net.Conn, error) {
	if l.accepted {
		<-l.Closed
		return nil, net.ErrClosed
	}
	l.accepted = true
	return l.CloseNotifyConn, nil
}

// StreamResponse flushes the response header, and then copies body to w, flushing after each read.
func StreamResponse(w http.ResponseWriter, body io.Reader) error {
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
