package config

import (
	"net"
	"net/netip"
	"strings"
)

// respell normalizes addresses that are written in the wrong form but whose meaning is clear, such as
// cluster.advertise_host with a port. Refusing them could break working installations: a single node has always been
// able to start with such an address, which only kept other nodes from reaching it.
func (c *Config) respell() {
	host := c.Cluster.AdvertiseHost
	if name, port, err := net.SplitHostPort(host); err == nil && checkPort(port) == nil {
		host = name
		c.warn("the port in cluster.advertise_host has no effect: peers use the ports of cluster_addr and gossip_addr")
	}
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil {
		host = strings.Trim(host, "[]")
		if ip.IsUnspecified() {
			c.warn("cluster.advertise_host has no effect: peers cannot reach %s, so the address is derived from cluster_addr and gossip_addr", host)
			host = ""
		}
	}
	c.Cluster.AdvertiseHost = host

	// Convert the scheme https to lower case, because the scheme decides whether the connection is encrypted.
	for i, endpoint := range c.Storage.Etcd.Endpoints {
		if scheme, rest, found := strings.Cut(endpoint, "://"); found && strings.EqualFold(scheme, "https") {
			c.Storage.Etcd.Endpoints[i] = "https://" + rest
		}
	}
}

// IsPlaintext reports whether the endpoints turn TLS off, whatever the TLS settings say. As in etcd's
// own client, the first endpoint decides for all.
func (e Etcd) IsPlaintext() bool {
	return len(e.Endpoints) > 0 && strings.HasPrefix(e.Endpoints[0], "http://")
}
