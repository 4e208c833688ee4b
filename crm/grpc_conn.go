package crm

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/backoff"
	"google.golang.org/grpc/connectivity"
	grpccredentials "google.golang.org/grpc/credentials"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
)

// grpcPool holds the connection to one CRM. The connection is replaced when the TLS certificates or keys change. It is
// also replaced when a call finds it in gRPC's backoff after a failed connection attempt. Our own circuit breaker
// (package health) decides when a cluster is called, so a call that it allows must really try to connect.
type grpcPool struct {
	cfg    ClusterConfig
	target string
	trust  *secretfile.TLS // nil for http://

	mu      sync.Mutex
	current *grpcConn // nil until the first call
	closed  bool
}

// grpcConn is one connection and the count of its users.
type grpcConn struct {
	conn *grpc.ClientConn
	tls  *secretfile.TLSState
	// failure is why the last attempt to connect failed.
	failure atomic.Pointer[error]
	// failed is set once a call has found the connection down.
	failed atomic.Bool

	// users and retired are guarded by the pool's mu: a retired connection is
	// closed when its last call has ended.
	users   int
	retired bool
}

var errClientClosed = errors.New("the client was replaced or closed")

// acquire returns a connection to use for one call. It does no I/O.
func (p *grpcPool) acquire() (conn *grpcConn, release func(), err error) {
	var state *secretfile.TLSState
	if p.trust != nil {
		if state, err = p.trust.State(); err != nil {
			return nil, nil, err
		}
	}
	p.mu.Lock()
	conn, idle, err := p.take(state)
	p.mu.Unlock()
	closeConn(idle)
	if err != nil {
		return nil, nil, err
	}
	return conn, func() { p.release(conn) }, nil
}

// take returns the connection to use, with its user count incremented. idle is a replaced connection that the caller
// must close, or nil. The caller holds mu, which is safe because creating a connection does not dial.
func (p *grpcPool) take(state *secretfile.TLSState) (conn, idle *grpcConn, err error) {
	if p.closed {
		return nil, nil, errClientClosed
	}
	if p.current == nil || p.current.tls != state || p.current.isInBackoff() {
		fresh, err := p.prepare(state)
		if err != nil {
			return nil, nil, err
		}
		idle = p.retire()
		p.current = fresh
	}
	p.current.users++
	return p.current, idle, nil
}

// retire drops the current connection, and returns it if it has no users.
func (p *grpcPool) retire() *grpcConn {
	old := p.current
	p.current = nil
	if old == nil {
		return nil
	}
	old.retired = true
	if old.users > 0 {
		return nil
	}
	return old
}

func (p *grpcPool) release(conn *grpcConn) {
	p.mu.Lock()
	conn.users--
	last := conn.retired && conn.users == 0
	p.mu.Unlock()
	if last {
		closeConn(conn)
	}
}

// close releases the connection. Calls in flight finish; later calls fail.
func (p *grpcPool) close() {
	p.mu.Lock()
	p.closed = true
	idle := p.retire()
	p.mu.Unlock()
	closeConn(idle)
}

func closeConn(conn *grpcConn) {
	if conn != nil {
		_ = conn.conn.Close() // fails only when it was closed before
	}
}

// isInBackoff reports whether the connection is in backoff, so that calls would fail without trying to
// connect.
func (c *grpcConn) isInBackoff() bool {
	if c.failed.Load() {
		return true // the state may lag behind
	}
	switch c.conn.GetState() {
	case connectivity.TransientFailure, connectivity.Shutdown:
		return true
	case connectivity.Idle, connectivity.Connecting, connectivity.Ready:
	}
	return false
}

func (c *grpcConn) note(err error) {
	if err != nil {
		c.failure.Store(&err)
	}
}

// lastFailure returns why the last attempt to connect failed; nil when none did.
func (c *grpcConn) lastFailure() error {
	if err := c.failure.Load(); err != nil {
		return *err
	}
	return nil
}

// prepare creates a connection, which its first call opens.
func (p *grpcPool) prepare(state *secretfile.TLSState) (*grpcConn, error) {
	c := &grpcConn{tls: state}
	transport := insecure.NewCredentials()
	if state != nil {
		transport = &errorRecordingCredentials{
			TransportCredentials: grpccredentials.NewTLS(state.Config.Clone()), serverName: state.Config.ServerName, note: c.note,
		}
	}
	// With "passthrough", the dialer resolves the name on every dial, and DNS is not queried for a
	// service configuration.
	conn, err := grpc.NewClient("passthrough:///"+p.target,
		grpc.WithTransportCredentials(transport),
		grpc.WithContextDialer(contextDialer(p.cfg, c.note)),
		grpc.WithNoProxy(),
		grpc.WithDisableServiceConfig(),
		grpc.WithDisableRetry(),
		// Use static flow-control windows. To size them dynamically, gRPC would follow each response with a ping, which
		// doubles the packets of a health probe.
		grpc.WithStaticStreamWindowSize(1<<20), grpc.WithStaticConnWindowSize(1<<20),
		grpc.WithReadBufferSize(4<<10), // each cluster keeps one, and most answers are small
		grpc.WithUserAgent(userAgent),
		grpc.WithMaxHeaderListSize(maxHeaderBytes),
		grpc.WithIdleTimeout(90*time.Second),
		grpc.WithConnectParams(grpc.ConnectParams{Backoff: backoff.DefaultConfig, MinConnectTimeout: connectTimeout(p.cfg)}),
		// Ping only while a call is waiting; a server may treat more pings as abuse.
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 30 * time.Second, Timeout: 10 * time.Second}),
		grpc.WithDefaultCallOptions(
			grpc.MaxCallRecvMsgSize(int(p.cfg.MaxResponseBytes)),
			grpc.MaxCallSendMsgSize(maxUnitBytes),
			grpc.WaitForReady(false),
			grpc.ForceCodecV2(newBoundedCodec()),
		),
	)
	if err != nil {
		return nil, fmt.Errorf("prepare connection: %w", err)
	}
	c.conn = conn
	return c, nil
}

// maxUnitBytes limits the size of one request. It is more than the API accepts in one document.
const maxUnitBytes = 32 << 20

// errorRecordingCredentials secures connections and keeps the handshake error, which gRPC would reduce to
// text.
type errorRecordingCredentials struct {
	grpccredentials.TransportCredentials
	// serverName is expected in the certificate. By default gRPC would expect the host.
	serverName string
	note       func(error)
}

// ClientHandshake implements credentials.TransportCredentials.
func (n *errorRecordingCredentials) ClientHandshake(ctx context.Context, _ string, raw net.Conn) (net.Conn, grpccredentials.AuthInfo, error) {
	conn, info, err := n.TransportCredentials.ClientHandshake(ctx, n.serverName, raw)
	if err != nil {
		n.note(err)
		return nil, nil, err
	}
	return &alertRecordingConn{Conn: conn, note: n.note}, info, nil
}

// Clone implements credentials.TransportCredentials.
func (n *errorRecordingCredentials) Clone() grpccredentials.TransportCredentials {
	return &errorRecordingCredentials{TransportCredentials: n.TransportCredentials.Clone(), serverName: n.serverName, note: n.note}
}

// Info hides the name that is expected in the certificate: gRPC would put it into
// requests in place of the host.
func (n *errorRecordingCredentials) Info() grpccredentials.ProtocolInfo {
	info := n.TransportCredentials.Info()
	info.ServerName = "" //nolint:staticcheck // it is what gRPC still reads
	return info
}

// alertRecordingConn records the TLS alert with which a server rejects the connection. With TLS 1.3, the alert about a
// client certificate arrives only in a Read, after the client has finished its handshake.
type alertRecordingConn struct {
	net.Conn
	note func(error)
}

// Read implements net.Conn.
func (c *alertRecordingConn) Read(into []byte) (int, error) {
	n, err := c.Conn.Read(into)
	if isAlert(err) {
		c.note(err)
	}
	return n, err
}
