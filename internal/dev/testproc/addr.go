package testproc

import (
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
	"testing"
)

// Addrs are the addresses of one node.
type Addrs struct{ Host, HTTP, HTTPS, Cluster, Gossip string }

// NewAddrs finds four free ports. It uses a dedicated loopback address if the system has more than
// one (all of 127.0.0.0/8 on Linux), and otherwise 127.0.0.1.
func NewAddrs(t testing.TB) Addrs {
	t.Helper()
	host := fmt.Sprintf("127.%d.%d.%d", 1+rand.IntN(254), rand.IntN(255), 1+rand.IntN(254))
	if l, err := net.Listen("tcp", net.JoinHostPort(host, "0")); err != nil {
		host = "127.0.0.1"
	} else {
		_ = l.Close() // This only checked that listening is possible.
	}
	free := freeAddrs(t, host, 4)
	return Addrs{Host: host, HTTP: free[0], HTTPS: free[1], Cluster: free[2], Gossip: free[3]}
}

// freeAddrs returns n distinct ports that are free for TCP and UDP. They are outside the ephemeral
// range, so that no outgoing connection takes one before the node does.
func freeAddrs(t testing.TB, host string, n int) (free []string) {
	t.Helper()
	for range 100 * n {
		addr := net.JoinHostPort(host, strconv.Itoa(10_000+rand.IntN(22_000)))
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		defer tcp.Close() // Close only after all are found, so that none is found twice.
		udp, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		defer func() { _ = udp.Close() }()
		if free = append(free, addr); len(free) == n {
			return free
		}
	}
	t.Fatalf("find %d ports free for both TCP and UDP: %d are", n, len(free))
	return nil
}
