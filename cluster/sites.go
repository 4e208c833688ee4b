package cluster

import (
	"context"
	"fmt"
	"net"
)

// DialSites connects to Deps.Sites of the server with this id. This package authenticates the connection, and
// does not interpret it.
func (n *Node) DialSites(ctx context.Context, id string) (net.Conn, error) {
	addr := n.peerAddr(id)
	if addr == "" {
		return nil, fmt.Errorf("no address is known of server %s", id)
	}
	return n.mux.dial(ctx, protocolSites, id, addr)
}

func (n *Node) serveSites(c net.Conn, _ string) {
	defer c.Close()
	if n.sites != nil {
		n.sites(c)
	}
}
