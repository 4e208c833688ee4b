package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// raftStream adapts the Raft part of the mux to the library's stream layer.
type raftStream struct {
	mux      *mux
	incoming chan net.Conn
	done     chan struct{}
	once     sync.Once
	// muted is set while this node must send nothing, see fallSilent.
	muted atomic.Bool
	heard *listeners
	// stuck is how long a message may make no progress.
	stuck time.Duration
}

var _ raft.StreamLayer = (*raftStream)(nil)

func newRaftStream(m *mux) *raftStream {
	return &raftStream{mux: m, incoming: make(chan net.Conn), done: make(chan struct{}), heard: newListeners(), stuck: defaultStuck}
}

// serve hands an accepted connection to the library.
func (s *raftStream) serve(c net.Conn, peer string) {
	heard := s.heard.listen(c, peer, s.stuck)
	select {
	case s.incoming <- heard:
	case <-s.done:
		heard.Close()
	}
}

func (s *raftStream) Accept() (net.Conn, error) {
	select {
	case c := <-s.incoming:
		return c, nil
	case <-s.done:
		return nil, net.ErrClosed
	}
}

func (s *raftStream) Close() error {
	s.once.Do(func() { close(s.done) })
	return nil
}

// Addr returns the advertised address, which the library puts into its messages as the sender.
func (s *raftStream) Addr() net.Addr { return streamAddr(s.mux.id.advertise) }

func (s *raftStream) Dial(address raft.ServerAddress, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(s.mux.ctx, timeout)
	defer cancel()
	// Without an id, any server at that address would be mistaken for the wanted one, and its
	// acknowledgments would count for the wrong server.
	id, addr := splitPeer(string(address))
	if id == "" || addr == "" {
		return nil, errors.New("no address is known")
	}
	if s.muted.Load() {
		return nil, errMuted
	}
	c, err := s.mux.dial(ctx, protocolRaft, id, addr)
	if err != nil {
		return nil, err
	}
	return &peerConn{Conn: c, stream: s, patience: s.stuck}, nil
}

var errMuted = errors.New("this node is muted so that another node can become the leader")

// mute aborts all of this node's messages to peers, and blocks new ones until unmute.
func (s *raftStream) mute() {
	s.muted.Store(true)
	s.mux.cut(func(c *muxConn) bool { return c.to != "" && c.protocol == protocolRaft })
}

func (s *raftStream) unmute() { s.muted.Store(false) }

type streamAddr string

func (a streamAddr) Network() string { return "tcp" }
func (a streamAddr) String() string  { return string(a) }

// addressProvider tells Raft where a server is now, whatever its configuration
// says. The address carries the server id, see joinPeer.
type addressProvider struct{ node *Node }

func (p addressProvider) ServerAddr(id raft.ServerID) (raft.ServerAddress, error) {
	if string(id) == p.node.id.serverID {
		return raft.ServerAddress(p.node.id.advertise), nil
	}
	addr := p.node.peerAddr(string(id))
	if addr == "" {
		return "", fmt.Errorf("no address is known of server %s", id)
	}
	return raft.ServerAddress(joinPeer(string(id), addr)), nil
}

// peerAddr returns the newest known address of a server, or "".
func (n *Node) peerAddr(id string) string {
	if addr := n.book.lookup(id); addr != "" {
		return addr
	}
	r := n.raftRef.Load()
	if r == nil {
		return ""
	}
	for _, s := range r.GetConfiguration().Configuration().Servers {
		if string(s.ID) == id {
			_, addr := splitPeer(string(s.Address))
			return addr
		}
	}
	return ""
}
