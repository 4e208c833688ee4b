package bench

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"strconv"
)

// freeAddrs finds n distinct loopback addresses that are free for TCP and UDP. The ports are
// outside the ephemeral range, so that a connection cannot take one while its process is down.
func freeAddrs(n int) (free []string, err error) {
	var held []interface{ Close() error }
	defer func() {
		for _, listener := range held { // close only after all are found, so that none is found twice
			err = errors.Join(err, listener.Close())
		}
	}()
	for range 100 * n {
		addr := net.JoinHostPort("127.0.0.1", strconv.Itoa(10_000+rand.IntN(22_000)))
		tcp, err := net.Listen("tcp", addr)
		if err != nil {
			continue
		}
		held = append(held, tcp)
		udp, err := net.ListenPacket("udp", addr)
		if err != nil {
			continue
		}
		held = append(held, udp)
		if free = append(free, addr); len(free) == n {
			return free, nil
		}
	}
	return nil, fmt.Errorf("find %d ports that are free for both TCP and UDP: %d are", n, len(free))
}

// freeAddr finds one such address.
func freeAddr() (string, error) {
	free, err := freeAddrs(1)
	if err != nil {
		return "", err
	}
	return free[0], nil
}
