// Package ownaddr finds the address at which other machines reach this one. It sends no packets, except to look up
// names, and starts no goroutines.
package ownaddr

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

// lookupTime limits the lookups of all seeds together, because the start of a node waits for them.
const lookupTime = 2 * time.Second

// Toward returns the IP address from which this machine would reach the first of the seeds (HOST or HOST:PORT) that has
// a route. If none has, it returns the best address of the interfaces, or else loopback.
func Toward(ctx context.Context, seeds []string) string {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	for _, seed := range seeds {
		host, _, err := net.SplitHostPort(seed)
		if err != nil {
			host = strings.Trim(seed, "[]")
		}
		// Dialling UDP only asks the kernel for a route.
		conn, err := new(net.Dialer).DialContext(ctx, "udp", net.JoinHostPort(host, "9"))
		if err != nil {
			continue
		}
		own, err := netip.ParseAddrPort(conn.LocalAddr().String())
		_ = conn.Close() // nothing was sent
		// Debian resolves a machine's own name to loopback, which says nothing about the others.
		if err == nil && own.Addr().IsGlobalUnicast() {
			return own.Addr().Unmap().String()
		}
	}
	return best(candidates())
}

// candidate is an address of an interface.
type candidate struct {
	device string
	addr   netip.Addr
}

func candidates() (all []candidate) {
	devices, _ := net.Interfaces() // without them, loopback is all that is known
	for _, device := range devices {
		addrs, _ := device.Addrs() // likewise
		for _, addr := range addrs {
			if prefix, err := netip.ParsePrefix(addr.String()); err == nil && prefix.Addr().IsGlobalUnicast() {
				all = append(all, candidate{device.Name, prefix.Addr()})
			}
		}
	}
	return all
}

// containerDevices are the beginnings of the names of bridges for containers and virtual machines. Every machine has
// the same addresses there.
var containerDevices = []string{"docker", "br-", "cni", "podman", "virbr", "lxcbr", "lxdbr", "flannel"}

// rank is lower for an address at which other nodes are more likely to reach this machine.
func (c candidate) rank() int {
	switch {
	case slices.ContainsFunc(containerDevices, func(prefix string) bool { return strings.HasPrefix(c.device, prefix) }):
		return 3
	case c.addr.Is6():
		return 2
	case !c.addr.IsPrivate():
		return 1
	}
	return 0
}

func best(all []candidate) string {
	if len(all) == 0 {
		return "127.0.0.1"
	}
	return slices.MinFunc(all, func(a, b candidate) int { return a.rank() - b.rank() }).addr.String()
}
