package node

import (
	"context"
	"net"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
	"github.com/oprc/oprc-pm/storage/memory"
)

// backend is an open store, plus the features of its storage driver (Raft, etcd or memory) that the program needs
// beyond storage.Store.
type backend struct {
	store   storage.Store
	members func(ctx context.Context) ([]storage.Member, error)
	// allUpgraded returns an error that names the nodes that still run the previous release, if there are any. The
	// field is nil if the driver has no other nodes.
	allUpgraded func() error
	// peers returns the other nodes with which modules are exchanged, and whether this node is a voter. See
	// modules.Deps.Peers.
	peers func() ([]modules.Peer, bool)
	// otherNodes returns the ids of the other nodes, and must not block. The field is nil if the driver has no other
	// nodes.
	otherNodes func() []string
	// dialSites and acceptSites open and accept the connections that relay requests for sites between nodes. They are
	// Dial and Accept of hub.Deps.
	dialSites   func(ctx context.Context, node string) (net.Conn, error)
	acceptSites func(conn net.Conn, key string) (net.Conn, error)
	// admin manages the control plane's membership; it is nil if the driver has no such API. left is closed when this
	// node has left the cluster and must stop.
	admin httpapi.ClusterAdmin
	left  <-chan struct{}
	// reconfigure applies reloadable settings; it is nil if the driver has none.
	reconfigure func(config.Config)
	// certificateWarning returns a warning if the driver's certificate for traffic between nodes expires soon. The
	// field is nil if the driver has no such certificate.
	certificateWarning func() string
	// handOver transfers leadership, if this node is the leader and another node can take over.
	handOver func(ctx context.Context) error
	// inspect forwards a diagnostic request to another node; it is nil if the driver can't reach other nodes.
	inspect func(ctx context.Context, node string, question []byte) ([]byte, error)
	// close stops the driver; ctx limits only the optional, graceful steps. closing reports what close is waiting for.
	// The field closing is nil if the driver always stops quickly.
	close   func(ctx context.Context) error
	closing func() string
	// faulted is closed when the driver has stopped itself; fault returns the reason.
	faulted <-chan struct{}
	fault   func() error
	// tempDir returns a directory for temporary files. If the field is nil, the system's default is used.
	tempDir func() (string, error)
	// clusterAddr and gossipAddr are where other nodes reach this one. They are empty for drivers other than Raft.
	clusterAddr, gossipAddr string
}

// openBackend opens the configured driver. Drivers other than Raft use only the parts of deps that
// apply to them.
func openBackend(ctx context.Context, cfg config.Config, httpAddr, version string, deps cluster.Deps) (*backend, error) {
	switch cfg.Storage.Type {
	case config.StorageMemory:
		return memoryBackend(cfg, httpAddr, version), nil
	case config.StorageEtcd:
		return etcdBackend(ctx, cfg, httpAddr, version, etcd.Deps{Machine: fsm.NewMachine(), Logger: deps.Logger, Metrics: deps.Metrics, Tracer: deps.Tracer})
	}
	return raftBackend(ctx, cfg, httpAddr, version, deps)
}

func raftBackend(ctx context.Context, cfg config.Config, httpAddr, version string, deps cluster.Deps) (*backend, error) {
	node := cluster.New(clusterConfig(cfg, httpAddr, version), deps)
	if err := node.Open(ctx); err != nil {
		return nil, err
	}
	return &backend{
		store:       node,
		members:     node.Members,
		allUpgraded: node.AllUpgraded,
		peers:       func() ([]modules.Peer, bool) { return raftPeers(node) },
		otherNodes: func() (ids []string) {
			peers, _ := node.Peers()
			for _, peer := range peers {
				ids = append(ids, peer.ID)
			}
			return ids
		},
		admin:   node,
		left:    node.Left(),
		inspect: node.Inspect, dialSites: node.DialSites,
		reconfigure: func(cfg config.Config) {
			node.Reconfigure(cfg.Disk, cfg.Raft.CatchUp)
		},
		handOver: func(ctx context.Context) error {
			if node.Status().Role != storage.RoleLeader {
				return nil
			}
			return node.TransferLeadership(ctx, "")
		},
		certificateWarning: node.CertificateWarning,
		close:              node.Shutdown,
		closing:            node.Closing,
		faulted:            node.Done(),
		fault:              node.Err,
		tempDir:            node.TempDir,
		clusterAddr:        node.ClusterAddr(),
		gossipAddr:         node.GossipAddr(),
	}, nil
}

// memoryBackend is a single node that keeps its state in memory only.
func memoryBackend(cfg config.Config, httpAddr, version string) *backend {
	store := memory.New(fsm.NewMachine())
	return &backend{
		store: store,
		members: func(context.Context) ([]storage.Member, error) {
			st := store.Status()
			return []storage.Member{{
				Name: cfg.Cluster.NodeName, ID: st.NodeID, Role: st.Role, Voter: true, Alive: true, HTTPAddr: httpAddr,
				Version: version, Term: st.Term, AppliedIndex: st.AppliedIndex, CommitIndex: st.CommitIndex,
				Digest: st.Digest, DigestIndex: st.DigestIndex,
			}}, nil
		},
		peers:    func() ([]modules.Peer, bool) { return nil, true },
		handOver: func(context.Context) error { return nil },
		close:    func(context.Context) error { return store.Close() },
		fault:    func() error { return nil },
	}
}
