package config

import (
	"net"
	"net/netip"
	"strings"
)

// respell rewrites addresses whose meaning is clear into the form that the node needs. They are not
// refused, because a single node has always started with them: only its peers could not reach it.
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

	// The scheme decides whether the connection is encrypted.
	for i, endpoint := range c.Storage.Etcd.Endpoints {
		if scheme, rest, found := strings.Cut(endpoint, "://"); found && strings.EqualFold(scheme, "https") {
			c.Storage.Etcd.Endpoints[i] = "https://" + rest
		}
	}
}

// InClear reports whether the endpoints turn TLS off, whatever the TLS settings say. As in etcd's
// own client, the first endpoint decides for all.
func (e Etcd) InClear() bool {
	return len(e.Endpoints) > 0 && strings.HasPrefix(e.Endpoints[0], "http://")
}
