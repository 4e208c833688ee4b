package main

import (
	"context"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
	"github.com/oprc/oprc-pm/storage/memory"
)

// backend is an opened store with what the program needs of its driver beyond
// storage.Store.
type backend struct {
	store   storage.Store
	members func(ctx context.Context) ([]storage.Member, error)
	// understood refuses a command that some node could not read; nil: there is no other.
	understood func(storage.Command) error
	// knowNewFields is the same for new fields of documents.
	knowNewFields func() error
	// admin looks after the servers; nil: the driver has none. left is closed when
	// this node is to stop because it left them.
	admin httpapi.ClusterAdmin
	left  <-chan struct{}
	// reconfigure takes over settings that can change; nil: the driver has none.
	reconfigure func(config.Config)
	// handOver gives leadership away, if this node has it and somebody can take
	// it.
	handOver func(ctx context.Context) error
	// inspect has another node answer a question; nil: there is no way to others.
	inspect func(ctx context.Context, node string, question []byte) ([]byte, error)
	// close stops the driver; ctx bounds only what is courtesy. closing says what it
	// waits for; nil: nothing that takes long.
	close   func(ctx context.Context) error
	closing func() string
	// faulted is closed when the driver stopped itself, fault says why.
	faulted <-chan struct{}
	fault   func() error
	// tempDir is for files that need not survive; nil: the system's.
	tempDir func() (string, error)
	// Addresses that others use; empty without others.
	clusterAddr, gossipAddr string
}

// openBackend opens the configured driver. Of deps others than Raft use what they know.
func openBackend(ctx context.Context, cfg config.Config, httpAddr string, deps cluster.Deps) (*backend, error) {
	switch cfg.Storage.Type {
	case config.StorageMemory:
		return memoryBackend(cfg, httpAddr), nil
	case config.StorageEtcd:
		return etcdBackend(ctx, cfg, httpAddr, etcd.Deps{Machine: fsm.NewMachine(), Logger: deps.Logger, Metrics: deps.Metrics, Tracer: deps.Tracer})
	}
	return raftBackend(ctx, cfg, httpAddr, deps)
}

func raftBackend(ctx context.Context, cfg config.Config, httpAddr string, deps cluster.Deps) (*backend, error) {
	node := cluster.New(clusterConfig(cfg, httpAddr), deps)
	if err := node.Open(ctx); err != nil {
		return nil, err
	}
	return &backend{
		store:      node,
		members:    node.Members,
		understood: node.Understood, knowNewFields: node.KnowNewFields,
		admin:   node,
		left:    node.Left(),
		inspect: node.Inspect,
		reconfigure: func(cfg config.Config) {
			node.Reconfigure(cfg.Disk, cfg.Raft.CatchUp)
		},
		handOver: func(ctx context.Context) error {
			if node.Status().Role != storage.RoleLeader {
				return nil
			}
			return node.TransferLeadership(ctx, "")
		},
		close:       node.Shutdown,
		closing:     node.Closing,
		faulted:     node.Done(),
		fault:       node.Err,
		tempDir:     node.TempDir,
		clusterAddr: node.ClusterAddr(),
		gossipAddr:  node.GossipAddr(),
	}, nil
}

// memoryBackend is a cluster of one that forgets.
func memoryBackend(cfg config.Config, httpAddr string) *backend {
	store := memory.New(fsm.NewMachine())
	return &backend{
		store: store,
		members: func(context.Context) ([]storage.Member, error) {
			st := store.Status()
			return []storage.Member{{
				Name: cfg.Cluster.NodeName, ID: st.NodeID, Role: st.Role, Voter: true, Alive: true, HTTPAddr: httpAddr,
				Version: version(), Term: st.Term, AppliedIndex: st.AppliedIndex, CommitIndex: st.CommitIndex,
				Digest: st.Digest, DigestIndex: st.DigestIndex,
			}}, nil
		},
		handOver: func(context.Context) error { return nil },
		close:    func(context.Context) error { return store.Close() },
		fault:    func() error { return nil },
	}
}
