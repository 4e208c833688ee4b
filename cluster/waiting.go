package cluster

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"
)

// If a peer stalls in the middle of a message, the library waits as long as the whole message may
// take on the slowest link. For a snapshot that is minutes, and the receiving side waits forever.
// Meanwhile the library's main loop does nothing else, so a follower that is receiving a snapshot
// from a hung leader cannot help to elect a new one.
//
// So the timeouts here measure progress. A transfer may take any time, but is aborted after a
// period without progress. If the peer shows up at another address, it is aborted at once, see
// mux.moved.
const (
	// lookAgain is how often a reader checks whether a message is stuck.
	lookAgain = 250 * time.Millisecond
	// leastSilence is the minimum time that a peer must be completely silent before the message
	// that it is sending is abandoned. Its heartbeats arrive on another connection.
	leastSilence = 2 * time.Second
	// defaultStuck is how long a message may make no progress.
	defaultStuck = 10 * time.Second
	// writePiece is the amount of data that counts as progress. The smaller it is, the slower a
	// link may be.
	writePiece = 64 << 10
)

var errSilent = errors.New("the peer fell silent in the middle of a message")

// heardPeer is the state of a peer with incoming Raft connections.
type heardPeer struct {
	conns int // guarded by listeners.mu
	// last is when data last arrived from the peer on any connection, relative to processBegan.
	last atomic.Int64
}

var processBegan = time.Now()

func (p *heardPeer) heard() { p.last.Store(int64(time.Since(processBegan))) }
func (p *heardPeer) silence() time.Duration {
	return time.Since(processBegan) - time.Duration(p.last.Load())
}

// heardConn is an incoming Raft connection. One goroutine at a time reads a message, answers it,
// and then reads the next. There is no timeout for the start of a message.
type heardConn struct {
	net.Conn
	peer  *heardPeer
	ended func()
	// A partly read message is abandoned after silence if nothing at all arrives from the peer, and
	// after stuck in any case.
	silence, stuck time.Duration

	midway  bool // in a message
	limited bool // there is a deadline
	err     error
}

func (c *heardConn) Read(b []byte) (n int, err error) {
	switch {
	case c.err != nil:
		return 0, c.err // the library keeps reading
	case c.midway:
		n, err = c.readOn(b)
	default:
		n, err = c.Conn.Read(b)
	}
	if n > 0 {
		c.midway = true
		c.peer.heard()
	}
	return n, err
}

// readOn reads more of a message.
func (c *heardConn) readOn(b []byte) (int, error) {
	c.limited = true
	for begun := time.Now(); ; {
		if err := c.SetReadDeadline(time.Now().Add(min(lookAgain, c.stuck))); err != nil {
			return 0, err
		}
		n, err := c.Conn.Read(b)
		if n > 0 || !errors.Is(err, os.ErrDeadlineExceeded) {
			return n, err
		}
		switch waited := time.Since(begun); {
		case waited >= c.stuck:
			c.err = fmt.Errorf("no more of the message came for %s: %w", waited.Round(time.Millisecond), err)
		case waited >= c.silence && c.peer.silence() >= c.silence:
			c.err = errSilent
		default:
			continue
		}
		return 0, c.err
	}
}

func (c *heardConn) Write(b []byte) (int, error) {
	if c.limited {
		c.limited = false
		if err := c.SetReadDeadline(time.Time{}); err != nil {
			return 0, err
		}
	}
	c.midway = false
	return c.Conn.Write(b)
}

func (c *heardConn) Close() error {
	err := c.Conn.Close()
	c.ended()
	return err
}

// peerConn is a connection to a peer, for one exchange at a time.
type peerConn struct {
	net.Conn
	stream *raftStream
	// patience is how long the response may take once the request is sent.
	patience time.Duration
}

// SetDeadline implements net.Conn. The library sets one for each exchange.
func (c *peerConn) SetDeadline(t time.Time) error {
	if c.patience = c.stream.stuck; !t.IsZero() {
		c.patience = max(time.Until(t), time.Millisecond)
	}
	return nil
}

func (c *peerConn) Read(b []byte) (int, error) {
	if err := c.SetReadDeadline(time.Now().Add(c.patience)); err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c *peerConn) Write(b []byte) (written int, err error) {
	for len(b) > 0 && err == nil {
		if c.stream.muted.Load() {
			return written, errMuted
		}
		if err = c.SetWriteDeadline(time.Now().Add(min(c.patience, c.stream.stuck))); err != nil {
			return written, err
		}
		var n int
		n, err = c.Conn.Write(b[:min(len(b), writePiece)])
		written, b = written+n, b[n:]
	}
	return written, err
}

// listeners counts the incoming Raft connections of each peer.
type listeners struct {
	mu    sync.Mutex // guards conns
	conns map[string]*heardPeer
	// silence is how long a peer may be silent in the middle of a message.
	silence time.Duration
	// ended receives the peers whose last connection has closed.
	ended chan string
}

func newListeners() *listeners {
	return &listeners{conns: make(map[string]*heardPeer), silence: leastSilence, ended: make(chan string, 16)}
}

// listen counts c, a connection from peer, until it is closed, which the library does when the
// connection ends. stuck is how long a message on it may make no progress.
func (l *listeners) listen(c net.Conn, peer string, stuck time.Duration) net.Conn {
	l.mu.Lock()
	heard := l.conns[peer]
	if heard == nil {
		heard = &heardPeer{}
		l.conns[peer] = heard
	}
	heard.conns++
	l.mu.Unlock()
	return &heardConn{Conn: c, peer: heard, silence: l.silence, stuck: stuck, ended: sync.OnceFunc(func() { l.remove(peer) })}
}

func (l *listeners) remove(peer string) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.conns[peer].conns--; l.conns[peer].conns > 0 {
		return
	}
	delete(l.conns, peer)
	select {
	case l.ended <- peer:
	default: // the timers serve as a fallback
	}
}
