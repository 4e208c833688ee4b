package cluster

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/wait"
)

// handshakeTimeout bounds the exchange of preamble and answer.
const handshakeTimeout = 5 * time.Second

// mux shares the cluster port between Raft and node-to-node calls. Every
// connection of the node, in or out, is made and tracked here.
type mux struct {
	id       *identity
	book     *addrBook
	network  Network
	security *security
	metrics  *nodeMetrics
	logger   *slog.Logger
	quiet    *throttle
	maxConns int
	// admit returns an error if a connection from a cluster cannot be accepted. It may block for
	// one disk write.
	admit func(p preamble) error
	// outdated returns an error if a server's release is too old to connect to. It may be nil.
	outdated func(id string) error
	// present returns an error if a node that announces itself cannot take part. heardOf returns a
	// server's known progress, and whether this node leads. taken is called when this node's
	// identity is rejected. All may be nil.
	present func(p preamble) error
	heardOf func(id string) (heard progressMark, leads bool)
	taken   func(why *takenError)
	// serve takes over accepted connections, by protocol; it must not block
	// beyond the life of the connection.
	serve map[protocol]func(c net.Conn, peer string)

	starts   starts
	answers  sync.Once
	started  chan struct{} // closed by start
	listener net.Listener
	wg       sync.WaitGroup
	ctx      context.Context
	cancel   context.CancelFunc

	mu     sync.Mutex // guards conns, closed
	conns  map[*muxConn]struct{}
	closed bool
}

// muxConn is a connection that the mux tracks until it is closed.
type muxConn struct {
	// Conn carries the data: it is raw, or TLS on top of raw. The goroutine that dials or accepts
	// sets it before any other goroutine reads or writes.
	net.Conn
	// raw is closed directly, without notifying the peer, which may not be reading.
	raw      net.Conn
	mux      *mux
	incoming bool
	// to and at are the server id and address of an outgoing connection; protocol is what it
	// carries.
	to, at   string
	protocol protocol
	// from and start identify the dialer of an incoming connection; guarded by mux.mu.
	from, start string
	once        sync.Once
	err         error
}

// Read reports the end of the stream if this node closed the connection, because that is not an
// error for the reader.
func (c *muxConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil && errors.Is(err, net.ErrClosed) {
		err = io.EOF
	}
	return n, err
}

func (c *muxConn) Close() error {
	c.once.Do(func() {
		c.mux.mu.Lock()
		delete(c.mux.conns, c)
		c.mux.mu.Unlock()
		c.err = c.raw.Close()
	})
	return c.err
}

// listen opens the port. Connections are accepted after answer or start.
func (m *mux) listen(addr string) error {
	l, err := m.network.Listen(addr)
	if err != nil {
		return fmt.Errorf("listen on cluster address: %w", config.ListenError("cluster.cluster_addr", err))
	}
	m.listener = l
	m.conns = make(map[*muxConn]struct{})
	m.ctx, m.cancel = context.WithCancel(context.Background())
	m.book.moved, m.book.left = m.moved, m.left
	m.started = make(chan struct{})
	return nil
}

// answer starts answering identity requests: which server this is, and whether the caller may use
// its own identity. All other connections wait for start.
func (m *mux) answer() { m.answers.Do(func() { m.wg.Go(m.run) }) }

// moved closes the connections to a server's old address. The old process may never close them, and
// callers would then wait until their timeout.
func (m *mux) moved(id, addr string) {
	m.cut(func(c *muxConn) bool { return c.to == id && c.at != addr })
}

// left closes the connections to the IP address that server id has left. A server that is gone
// cannot close them, so calls on them would hang.
func (m *mux) left(id, ip string) {
	m.cut(func(c *muxConn) bool {
		host, _, err := net.SplitHostPort(c.raw.RemoteAddr().String())
		return c.to == id && err == nil && host == ip
	})
}

// cut closes the connections for which meant returns true.
func (m *mux) cut(meant func(*muxConn) bool) {
	m.mu.Lock()
	var doomed []*muxConn
	for c := range m.conns {
		if meant(c) {
			doomed = append(doomed, c)
		}
	}
	m.mu.Unlock()
	for _, c := range doomed {
		c.Close()
	}
}

// start begins to serve.
func (m *mux) start() {
	m.answer()
	close(m.started)
}

func (m *mux) serving() bool {
	select {
	case <-m.started:
		return true
	default:
		return false
	}
}

// run accepts connections until the mux closes.
func (m *mux) run() {
	failures := 0
	for {
		c, err := m.listener.Accept()
		if err != nil {
			if m.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			m.logger.Warn("accept failed", "err", err)
			if !wait.For(m.ctx, wait.Backoff(failures, 5*time.Millisecond, time.Second)) {
				return
			}
			failures++
			continue
		}
		failures = 0
		tracked, err := m.track(&muxConn{Conn: c, raw: c, incoming: true})
		if err != nil {
			m.metrics.connsRefused.Inc()
			if m.quiet.allow("full") {
				m.logger.Warn("connection refused", "err", err)
			}
			c.Close()
			continue
		}
		m.wg.Go(func() { m.accept(tracked) })
	}
}

// track registers c. Only incoming connections are limited, because the number of outgoing ones
// follows from the number of peers.
func (m *mux) track(c *muxConn) (*muxConn, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.closed {
		return nil, ErrClosed
	}
	if c.incoming && len(m.conns) >= m.maxConns {
		return nil, fmt.Errorf("%d connections are open, the limit is %d", len(m.conns), m.maxConns)
	}
	c.mux = m
	m.conns[c] = struct{}{}
	return c, nil
}

// accept answers the preamble and hands the connection on.
func (m *mux) accept(c *muxConn) {
	c.SetDeadline(time.Now().Add(handshakeTimeout))
	p, err := m.security.greeted(m.ctx, c)
	if errors.As(err, new(insecureError)) {
		m.refuse(c, p, err)
		return
	}
	only := p.protocol == protocolWho || p.protocol == protocolPresent
	if err == nil && !only {
		select {
		case <-m.started:
			c.SetDeadline(time.Now().Add(handshakeTimeout))
		case <-m.ctx.Done():
			c.Close()
			return
		}
	}
	if err == nil && !only {
		m.mu.Lock()
		c.from, c.start = p.serverID, p.start
		m.mu.Unlock()
	}
	// A mere identity query is answered even if another start of its server was admitted meanwhile,
	// because a closed connection would not count as a refusal.
	if err == nil && p.protocol != protocolWho {
		err = m.check(p)
	}
	_, werr := c.Write(m.reply(p, err).encode())
	if err == nil && only {
		c.Close()
		return
	}
	if err != nil || werr != nil {
		m.refuse(c, p, err)
		return
	}
	c.SetDeadline(time.Time{})
	m.metrics.connsAccepted.Inc()
	m.book.learn(p.serverID, p.addr)
	m.serve[p.protocol](c, p.serverID)
}

// refuse closes an incoming connection. A nil err means that it ended by itself.
func (m *mux) refuse(c *muxConn, p preamble, err error) {
	c.Close()
	m.metrics.connsRefused.Inc()
	remote := c.RemoteAddr().String()
	who := p.serverID + p.clusterID
	if who == "" {
		who, _, _ = net.SplitHostPort(remote)
	}
	if err != nil && m.quiet.allow(who) {
		m.logger.Warn("connection refused", "peer", p.serverID, "peer_cluster", p.clusterID, "remote", remote, "err", err)
	}
}

// reply builds the answer to a preamble. refused is the reason for refusing it, or nil.
func (m *mux) reply(p preamble, refused error) answer {
	a := answer{clusterID: m.id.clusterID(), serverID: m.id.serverID, start: m.id.start}
	var taken *takenError
	switch {
	case errors.As(refused, &taken):
		a.status, a.takenAt, a.message = statusTaken, taken.at, taken.message
	case refused != nil:
		a.status, a.message = statusRefused, refused.Error()
	case p.protocol == protocolPresent && m.heardOf != nil:
		a.heard, a.leads = m.heardOf(p.serverID)
	}
	return a
}

// check returns an error if a preamble must be refused.
func (m *mux) check(p preamble) error {
	own := m.id.clusterID()
	switch {
	case m.serve[p.protocol] == nil && p.protocol != protocolPresent:
		return fmt.Errorf("%s is not spoken here", p.protocol)
	case len(p.serverID) != 32:
		return fmt.Errorf("server id %q must have 32 hexadecimal digits", p.serverID)
	case p.serverID == m.id.serverID:
		return m.metItself(p)
	case p.wantID != "" && p.wantID != m.id.serverID:
		return fmt.Errorf("this is server %s, not %s", m.id.serverID, p.wantID)
	case own != "" && p.clusterID != "" && own != p.clusterID:
		return fmt.Errorf("this node belongs to cluster %s, the caller to cluster %s", own, p.clusterID)
	}
	if err := m.meet(p.serverID, p.start, p.addr); err != nil {
		return err
	}
	if p.protocol != protocolPresent {
		return m.admit(p)
	}
	if m.present != nil {
		return m.present(p)
	}
	return nil
}

// hello returns this node's preamble for server id, which may be empty.
func (m *mux) hello(proto protocol, id string) preamble {
	return preamble{
		protocol: proto, clusterID: m.id.clusterID(), serverID: m.id.serverID, wantID: id, addr: m.id.advertise,
		start: m.id.start, name: m.id.name,
	}
}

// dial opens a connection to the server id at addr and completes the preamble. An empty id accepts
// any server.
func (m *mux) dial(ctx context.Context, proto protocol, id, addr string) (net.Conn, error) {
	m.metrics.dials.Inc()
	c, err := m.dialPeer(ctx, proto, id, addr)
	if err != nil {
		m.metrics.dialErrors.Inc()
		return nil, fmt.Errorf("connect to %s (%s): %w", id, addr, err)
	}
	return c, nil
}

func (m *mux) dialPeer(ctx context.Context, proto protocol, id, addr string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, handshakeTimeout)
	defer cancel()
	stop := context.AfterFunc(m.ctx, cancel)
	defer stop()
	raw, err := m.connect(ctx, id, addr)
	if err != nil {
		return nil, err
	}
	c, err := m.track(&muxConn{Conn: raw, raw: raw, to: id, at: addr, protocol: proto})
	if err != nil {
		raw.Close()
		return nil, err
	}
	deadline, _ := ctx.Deadline()
	c.SetDeadline(deadline)
	a, err := m.greet(ctx, c, proto, id)
	if err == nil {
		err = m.checkAnswer(a, id)
	}
	if err == nil {
		err = m.meet(a.serverID, a.start, addr)
	}
	if err != nil {
		c.Close()
		if (a.serverID != "" || errors.As(err, new(insecureError))) && m.quiet.allow("dial"+id) {
			m.logger.Warn("connection was refused", "peer", a.serverID, "peer_cluster", a.clusterID,
				"cluster", m.id.clusterID(), "addr", addr, "err", err)
		}
		return nil, err
	}
	c.SetDeadline(time.Time{})
	return c, nil
}

// greet sends the preamble on a connection to server id, encrypted if so configured, and returns
// the answer.
func (m *mux) greet(ctx context.Context, c *muxConn, proto protocol, id string) (answer, error) {
	if err := m.security.begin(ctx, c); err != nil {
		return answer{}, explained(err)
	}
	if _, err := c.Write(m.hello(proto, id).encode()); err != nil {
		return answer{}, explained(err)
	}
	a, err := readAnswer(c)
	return a, explained(err)
}

// checkAnswer checks the answer to a dial.
func (m *mux) checkAnswer(a answer, id string) error {
	own := m.id.clusterID()
	switch {
	case a.status == statusTaken:
		taken := &takenError{message: a.message, at: a.takenAt}
		if m.taken != nil {
			m.taken(taken)
		}
		return taken
	case a.status != statusAccepted:
		return fmt.Errorf("refused: %s", a.message)
	case id != "" && a.serverID != id:
		return fmt.Errorf("server %s answers at this address", a.serverID)
	case own != "" && a.clusterID != "" && own != a.clusterID:
		return fmt.Errorf("peer belongs to cluster %s, this node to cluster %s", a.clusterID, own)
	}
	return nil
}

func (m *mux) open() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.conns)
}

// shut stops accepting, cancels dials and closes every connection, so that nothing waits for a peer
// anymore. wait joins the goroutines.
func (m *mux) shut() {
	m.mu.Lock()
	m.closed = true
	m.mu.Unlock()
	m.cancel()
	m.listener.Close()
	m.cut(func(*muxConn) bool { return true })
}

func (m *mux) wait() { m.wg.Wait() }

// splitPeer undoes joinPeer.
func splitPeer(s string) (id, addr string) {
	id, addr, found := strings.Cut(s, "@")
	if !found {
		return "", s
	}
	return id, addr
}

// joinPeer combines a server id and its address in one string. The Raft library passes only an
// address to the stream layer, which must know which server it is dialing.
func joinPeer(id, addr string) string { return id + "@" + addr }
