package cluster

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"time"
)

// mayFoundAlone returns nil if this node may bootstrap a cluster alone, and otherwise an error that
// explains what it waits for. A node with seeds waits to be added, unless every seed is the node
// itself. That lets a single replica bootstrap with settings that are meant for several.
func (n *Node) mayFoundAlone(ctx context.Context) error {
	if len(n.cfg.Join) == 0 {
		return nil
	}
	if len(n.gossip.alive()) > 0 {
		return errors.New("waiting to be added to a cluster")
	}
	own := ownAddr(n.cfg.GossipAddr, n.gossip.addr)
	for _, seed := range n.cfg.Join {
		seed = withPort(seed)
		ips, err := resolveSeed(ctx, seed)
		if err != nil {
			return fmt.Errorf("waiting to be added to a cluster: %w", err)
		}
		for _, ip := range ips {
			if !own(ip) {
				return fmt.Errorf("waiting to be added to a cluster: no answer from %s (%s)", seed, ip)
			}
		}
	}
	if n.cfg.Follower {
		return fmt.Errorf("waiting to be added to a cluster: %s is not the first replica of its set, judging by its name, and no other replica was found; without cluster.join it would bootstrap a new cluster", n.cfg.NodeName)
	}
	return nil
}

// resolveSeed finds the addresses of HOST:PORT.
func resolveSeed(ctx context.Context, seed string) ([]netip.AddrPort, error) {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Second)
	defer cancel()
	host, service, err := net.SplitHostPort(seed)
	if err != nil {
		return nil, fmt.Errorf("parse the seed %s: %w", seed, err)
	}
	port, err := net.DefaultResolver.LookupPort(ctx, "tcp", service)
	if err != nil {
		return nil, fmt.Errorf("parse the seed %s: %w", seed, err)
	}
	ips, err := net.DefaultResolver.LookupNetIP(ctx, "ip", host)
	if err != nil {
		return nil, fmt.Errorf("find the seed: %w", err)
	}
	addrs := make([]netip.AddrPort, len(ips))
	for i, ip := range ips {
		addrs[i] = netip.AddrPortFrom(ip.Unmap().WithZone(""), uint16(port)) //nolint:gosec // a port
	}
	return addrs, nil
}

// ownAddr returns a test for this node's own gossip addresses: the advertised address and, if the
// node listens on all interfaces, every address of the machine.
func ownAddr(listened, advertised string) func(netip.AddrPort) bool {
	at, err := netip.ParseAddrPort(advertised)
	if err != nil {
		return func(netip.AddrPort) bool { return false }
	}
	own := map[netip.Addr]bool{at.Addr().Unmap(): true}
	host, _, err := net.SplitHostPort(listened)
	ip := net.ParseIP(host)
	everywhere := err == nil && (host == "" || ip != nil && ip.IsUnspecified())
	if everywhere {
		interfaces, _ := net.InterfaceAddrs() // on error, fewer addresses are recognized
		for _, a := range interfaces {
			if prefix, err := netip.ParsePrefix(a.String()); err == nil {
				own[prefix.Addr().Unmap().WithZone("")] = true
			}
		}
	}
	return func(a netip.AddrPort) bool {
		return a.Port() == at.Port() && (own[a.Addr()] || everywhere && a.Addr().IsLoopback())
	}
}
