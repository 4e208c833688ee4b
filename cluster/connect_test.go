package cluster

import (
	"context"
	"errors"
	"net"
	"testing"

	"github.com/oprc/oprc-pm/internal/config"
)

// staleNames is a network whose DNS returns an address where nothing listens.
type staleNames struct{ Network }

func (s staleNames) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if host, _, _ := net.SplitHostPort(addr); net.ParseIP(host) == nil {
		return nil, errors.New("no such host")
	}
	return s.Network.Dial(ctx, addr)
}

// nowhere is a network in which nothing answers at host.
type nowhere struct {
	Network
	host string
}

func (n nowhere) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if host, _, _ := net.SplitHostPort(addr); host == n.host {
		<-ctx.Done()
		return nil, ctx.Err()
	}
	return n.Network.Dial(ctx, addr)
}

// TestDialWhereGossipIs: a server is reachable by name before DNS knows the name, and through DNS
// if gossip is wrong.
func TestDialWhereGossipIs(t *testing.T) {
	t.Parallel()
	to := newEndpoint(t, clusterA, nil)
	_, port, err := net.SplitHostPort(to.addr)
	if err != nil {
		t.Fatal(err)
	}
	id := to.id.serverID
	for _, tt := range []struct {
		name, host, ip string
		network        Network
		reached        bool
	}{
		{"DNS does not know it", "node-1", "127.0.0.1", staleNames{newTCPNetwork()}, true},
		{"gossip is gone", "node-1", "", staleNames{newTCPNetwork()}, false},
		{"gossip is wrong", "localhost", "127.0.0.99", newTCPNetwork(), true},
		{"gossip leads to nowhere", "localhost", "127.0.0.99", nowhere{newTCPNetwork(), "127.0.0.99"}, true},
		{"DNS leads to nowhere", "node-1", "127.0.0.1", nowhere{newTCPNetwork(), "node-1"}, true},
		{"an address is meant as it is", "127.0.0.1", "127.0.0.99", newTCPNetwork(), true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			from := newEndpoint(t, clusterA, func(m *mux) { m.network = tt.network })
			from.book.gossips(id, "127.0.0.1")
			from.book.gossips(id, tt.ip)
			c, err := from.dial(t.Context(), protocolRPC, id, net.JoinHostPort(tt.host, port))
			if (err == nil) != tt.reached {
				t.Fatalf("got error %v, want reached: %t", err, tt.reached)
			}
			if c != nil {
				wantEcho(t, c)
				c.Close()
			}
		})
	}
}

// silentSeed is a network with an address from which no answer comes until the test ends.
type silentSeed struct {
	Network
	addr  string
	ended chan struct{}
}

func (s silentSeed) Dial(ctx context.Context, addr string) (net.Conn, error) {
	if addr == s.addr {
		<-s.ended
		return nil, errors.New("no answer")
	}
	return s.Network.Dial(ctx, addr)
}

// TestSilentSeed: a seed that does not answer does not keep a node from reaching the other seeds.
func TestSilentSeed(t *testing.T) {
	t.Parallel()
	silent := silentSeed{newTCPNetwork(), "127.0.0.1:9", make(chan struct{})}
	plain := config.Node{Security: config.SecurityOff}
	a := newGossip(t, plain, "127.0.0.1")
	b := newGossipOver(t, silent, plain, "127.0.0.1", silent.addr, a.addr)
	t.Cleanup(func() { close(silent.ended) })
	until(t, "the second seed to lead to the other", func() error { return knows(b, a) })
}
