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

// The library waits for a peer in the middle of a message as long as the whole of it may
// take at the slowest, which for a snapshot is minutes, and on the receiving side for
// ever. Meanwhile its main loop does nothing else: a follower that is being sent a
// snapshot by a leader that hangs helps nobody to be elected.
//
// So what counts here is progress. A transfer may take as long as it likes; it ends when
// nothing has come of it for a while. When the peer is heard of elsewhere it ends at once,
// see mux.moved.
const (
	// lookAgain is how often is looked whether a message is waited for in vain.
	lookAgain = 250 * time.Millisecond
	// leastSilence is for how long at least a peer must not be heard at all before the
	// message that it is sending is given up. Its heartbeats are sent beside it.
	leastSilence = 2 * time.Second
	// defaultStuck is how long a message may make no progress.
	defaultStuck = 10 * time.Second
	// writePiece is what counts as progress: the smaller, the slower a link may be.
	writePiece = 64 << 10
)

var errSilent = errors.New("the peer fell silent in the middle of a message")

// heardPeer is what is known of a peer whose Raft is heard.
type heardPeer struct {
	conns int // guarded by listeners.mu
	// last is when something came from it, on any connection, since processBegan.
	last atomic.Int64
}

var processBegan = time.Now()

func (p *heardPeer) heard() { p.last.Store(int64(time.Since(processBegan))) }
func (p *heardPeer) silence() time.Duration {
	return time.Since(processBegan) - time.Duration(p.last.Load())
}

// heardConn is a connection on which a peer's Raft is heard: a message is read, answered,
// and then the next one read, by one goroutine at a time. For the begin of a message it
// waits for ever.
type heardConn struct {
	net.Conn
	peer  *heardPeer
	ended func()
	// The rest of a message is given up after silence, when nothing at all comes from the
	// peer, and after stuck in any case.
	silence, stuck time.Duration

	midway  bool // in a message
	limited bool // there is a deadline
	err     error
}

func (c *heardConn) Read(b []byte) (n int, err error) {
	switch {
	case c.err != nil:
		return 0, c.err // the library reads on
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
	// patience is how long an answer may take once all was sent.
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

// listeners counts the connections on which this node hears its peers' Raft.
type listeners struct {
	mu    sync.Mutex // guards conns
	conns map[string]*heardPeer
	// silence is how long a peer may not be heard while it sends a message.
	silence time.Duration
	// ended gets the peers whose last connection has ended.
	ended chan string
}

func newListeners() *listeners {
	return &listeners{conns: make(map[string]*heardPeer), silence: leastSilence, ended: make(chan string, 16)}
}

// listen counts c, which is a connection from peer, until it is closed: the library
// does so when it ends. A message on it may be stuck for so long.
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
	default: // the timers are still there
	}
}
