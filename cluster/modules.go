package cluster

import (
	"context"
	"fmt"
	"net"

	"github.com/hashicorp/raft"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/internal/config"
)

// Modules stay out of the log. Nodes copy them over connections of their own, which this package
// authenticates and does not interpret (Deps.Modules).

// maxModuleDials limits the unanswered dials to one server.
const maxModuleDials = 64

// Peer is another server.
type Peer struct {
	ID, Name string
	Voter    bool
}

// Peers returns the other servers, and whether this node is a voter. It makes no call. Until this
// node has a Raft configuration, they are the nodes that gossip knows, and nobody votes.
func (n *Node) Peers() (others []Peer, voter bool) {
	servers := n.raft.GetConfiguration().Configuration().Servers
	if len(servers) == 0 { // an emptied node gets its configuration only from a leader
		for id := range n.gossip.alive() {
			servers = append(servers, raft.Server{ID: raft.ServerID(id), Suffrage: raft.Nonvoter})
		}
	}
	for _, s := range servers {
		id := string(s.ID)
		if id == n.id.serverID {
			voter = s.Suffrage == raft.Voter
			continue
		}
		others = append(others, Peer{ID: id, Name: n.labelOf(id), Voter: s.Suffrage == raft.Voter})
	}
	return others, voter
}

// DialModules connects to Deps.Modules of the server with this id.
func (n *Node) DialModules(ctx context.Context, id string) (net.Conn, error) {
	addr := n.peerAddr(id)
	if addr == "" {
		return nil, fmt.Errorf("no address is known of server %s", id)
	}
	// A caller gives up as soon as other servers have answered. The dial goes on, because its server
	// would report a broken handshake as a refused connection.
	pending, _ := n.moduleDials.LoadOrStore(id, make(chan struct{}, maxModuleDials))
	slots := pending.(chan struct{})
	select {
	case slots <- struct{}{}:
	default:
		return nil, fmt.Errorf("server %s has not answered %d earlier calls", id, maxModuleDials)
	}
	type dialed struct {
		conn net.Conn
		err  error
	}
	done := make(chan dialed)
	go func() { // ends within handshakeTimeout, or when the mux is shut
		conn, err := n.mux.dial(n.mux.ctx, protocolModules, id, addr)
		<-slots
		select {
		case done <- dialed{conn, err}:
		case <-ctx.Done():
			if err == nil {
				conn.Close()
			}
		}
	}()
	select {
	case d := <-done:
		return d.conn, d.err
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

func (n *Node) serveModules(c net.Conn, _ string) {
	defer c.Close()
	if n.modules != nil {
		n.modules(n.mux.ctx, c)
	}
}

// SpareOn returns how many bytes can be written to the disk of a path before a node would count
// that disk as short of space.
func SpareOn(path string, cfg config.Disk) (int64, error) {
	space, err := datadir.SpaceOf(path)
	needed := max(limit(space.Total, cfg.AlarmPercent, cfg.AlarmBytes), limit(space.Total, cfg.RefusePercent, cfg.RefuseBytes))
	return int64(space.Free - min(needed, space.Free)), err //nolint:gosec // far below 2^63
}
