package cluster

import (
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/oprc/oprc-pm/internal/config"
)

// Whoever reaches the ports between the nodes can join and take the state. So under cluster.security
// auto, a node either encrypts them or keeps them on loopback, and refuses to start if it can do neither.

// keepToLoopback moves the ports of a node without certificates from all interfaces to loopback. It
// fails if a setting names an address that the node could not use from there.
func (n *Node) keepToLoopback() error {
	c := &n.cfg
	if c.Security != config.SecurityAuto {
		return nil
	}
	clusterAddr, gossipAddr := narrowed(c.ClusterAddr), narrowed(c.GossipAddr)
	var elsewhere []string
	note := func(key string, addrs ...string) {
		beyond := func(addr string) bool { return addr != "" && !config.OnLoopback(withPort(addr)) }
		if i := slices.IndexFunc(addrs, beyond); i >= 0 {
			elsewhere = append(elsewhere, "cluster."+key+" "+addrs[i])
		}
	}
	note("cluster_addr", clusterAddr)
	note("gossip_addr", gossipAddr)
	note("advertise_host", c.AdvertiseHost)
	note("advertise_ip", c.AdvertiseIP)
	note("join", c.Join...)
	if len(elsewhere) > 0 {
		return config.Unusablef(`the settings name addresses beyond loopback (%s), but the node has no certificates, so anybody could join it and take the state. Choose one:
  --tls-dir DIR  secures the node with the folder that "oprc-pm tls issue node" writes (auth.mode: enforce, cluster.security: require); see docs/machines.md
  --insecure     lets everybody who reaches the node do everything (auth.mode: off, cluster.security: off)
If the settings have "auto" for these two, remove it, because the flags only change defaults.`, strings.Join(elsewhere, ", "))
	}
	if clusterAddr != c.ClusterAddr || gossipAddr != c.GossipAddr {
		n.logger.Info("the node has no certificates, so its ports for other nodes listen only on loopback", "cluster_addr", clusterAddr, "gossip_addr", gossipAddr)
		c.ClusterAddr, c.GossipAddr = clusterAddr, gossipAddr
	}
	return nil
}

// narrowed returns the loopback address for one that means all interfaces, and any other unchanged.
func narrowed(addr string) string {
	host, port, err := net.SplitHostPort(addr)
	if err == nil && (host == "" || net.ParseIP(host).IsUnspecified()) {
		return net.JoinHostPort("127.0.0.1", port)
	}
	return addr
}

// checkStoredMembers refuses a security step that nobody wrote, if it would cut the node off from the
// members of its control plane. Done on one node after the other, that would lose the quorum.
func (n *Node) checkStoredMembers() error {
	loopbackOnly := n.cfg.Security == config.SecurityAuto
	beginsToEncrypt := n.cfg.SecurityImplied && !n.dir.Encrypts()
	if !loopbackOnly && !beginsToEncrypt {
		return nil
	}
	members := strings.Join(n.membersElsewhere(), ", ")
	switch {
	case members == "":
		return nil
	case n.dir.Encrypts():
		return config.Unusablef(`the node belongs to an encrypted control plane with members beyond loopback (%s), but has no certificates now.
Start it with --tls-dir DIR again (auth.mode: enforce, cluster.security: require). With --insecure it could not reach the others.`, members)
	}
	return config.Unusablef(`the node belongs to a control plane with members beyond loopback (%s), and its settings do not say whether that is encrypted.
To go on as before, open to everybody and with remote clients that send no token, write this in the settings of every node, or start them with --insecure:
  auth: {mode: off}
  cluster: {security: off}
If web pages of other origins read the API, also write server.cors_allow_origin: reads. If the members already encrypt, write their cluster.security instead.
--tls-dir alone would jump to require, and lose the quorum. To secure the control plane afterwards, keep auth.mode: off, write server.http_addr,
add --tls-dir DIR, and restart all nodes one by one three times: with cluster.security accept, then send, then require. See docs/security.md.`, members)
}

// membersElsewhere returns the addresses of the other members that are not on loopback.
func (n *Node) membersElsewhere() []string {
	addrs := n.book.all()
	maps.DeleteFunc(addrs, func(id, addr string) bool { return id == n.id.serverID || config.OnLoopback(addr) })
	if len(addrs) == 0 || n.id.clusterID() == "" {
		return nil
	}
	// The address book also remembers servers that were removed. If the log cannot tell, all count.
	if members, err := n.dir.Members(); err == nil && len(members) > 0 {
		maps.DeleteFunc(addrs, func(id, _ string) bool { return !slices.Contains(members, id) })
	}
	return slices.Sorted(maps.Values(addrs))
}
