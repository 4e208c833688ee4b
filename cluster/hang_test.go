package cluster_test

import (
	"context"
	"net"
	"sync"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/dev/testcluster"
	"github.com/oprc/oprc-pm/storage"
)

// hangs makes nodes appear hung to the others: they send nothing, and no connection closes.
type hangs struct {
	mu sync.Mutex // guards on
	on map[int]chan struct{}
}

func newHangs() *hangs { return &hangs{on: make(map[int]chan struct{})} }

func (h *hangs) option() testcluster.Option {
	return testcluster.WithDeps(func(i int, d *cluster.Deps) { d.Network = hangNetwork{d.Network, h, i} })
}

// hang makes node i hang until release.
func (h *hangs) hang(i int) (release func()) {
	over := make(chan struct{})
	h.mu.Lock()
	h.on[i] = over
	h.mu.Unlock()
	return sync.OnceFunc(func() {
		h.mu.Lock()
		delete(h.on, i)
		h.mu.Unlock()
		close(over)
	})
}

type hangNetwork struct {
	cluster.Network
	hangs *hangs
	node  int
}

func (n hangNetwork) wrap(c net.Conn) net.Conn {
	return &hangConn{Conn: c, network: n, closed: make(chan struct{})}
}

func (n hangNetwork) Dial(ctx context.Context, addr string) (net.Conn, error) {
	c, err := n.Network.Dial(ctx, addr)
	if err != nil {
		return nil, err
	}
	return n.wrap(c), nil
}

func (n hangNetwork) Listen(addr string) (net.Listener, error) {
	l, err := n.Network.Listen(addr)
	if err != nil {
		return nil, err
	}
	return hangListener{l, n}, nil
}

type hangListener struct {
	net.Listener
	network hangNetwork
}

func (l hangListener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.network.wrap(c), nil
}

type hangConn struct {
	net.Conn
	network hangNetwork
	once    sync.Once
	closed  chan struct{}
}

func (c *hangConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	return c.Conn.Close()
}

func (c *hangConn) Write(b []byte) (int, error) {
	c.network.hangs.mu.Lock()
	over := c.network.hangs.on[c.network.node]
	c.network.hangs.mu.Unlock()
	if over != nil {
		select {
		case <-over:
		case <-c.closed:
		}
	}
	return c.Conn.Write(b)
}

// The leader hangs while it sends a snapshot. The node that waits for the rest is needed
// to elect another leader, and helps.
//
// Fault: The leader hangs while it sends a snapshot.
// Expected: Who waits for the rest gives up, and helps to elect another.
func TestLeaderHangsWhileItSendsASnapshot(t *testing.T) {
	t.Parallel()
	h := newHangs()
	l := newLagging(t, smallInstall, func(cfg *cluster.Config) { cfg.IOTimeout = time.Minute }, h.option())
	half := l.link.holdAfter(l.documents * l.size / 2)
	letGo := sync.OnceFunc(func() { close(half.release) })
	defer letGo()
	l.Restart(l.away)
	select {
	case <-half.held:
	case <-ctxFor(t, l.patience).Done():
		t.Fatal("no snapshot is being sent")
	}
	release := h.hang(l.leader)
	defer release()
	letGo()
	// Less than the leader itself would need to give the transfer up.
	ctx := ctxFor(t, l.Config(0).IOTimeout*2/3)
	other := 3 - l.leader - l.away
	if _, err := l.Node(other).Apply(ctx, storage.Request{Command: testcluster.Put("p", "1")}); err != nil {
		t.Errorf("write while the leader hangs: %v", err)
	}
	if now := l.Node(other).Status().LeaderID; now == l.Node(l.leader).ID() {
		t.Error("the node that hangs still leads")
	}
}
