package node

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/edge/hub"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// etcdBackend opens a node that stores its state in a shared etcd.
func etcdBackend(ctx context.Context, cfg config.Config, httpAddr, version string, deps etcd.Deps) (*backend, error) {
	ec, err := EtcdConfig(cfg, httpAddr, version, deps.Logger)
	if err != nil {
		return nil, err
	}
	key, err := hub.NewPeerKey()
	if err != nil {
		return nil, err
	}
	ec.Node.PeerKey = key.Public
	store, err := etcd.Open(ctx, ec, deps)
	if err != nil {
		return nil, err
	}
	peers := &etcdPeers{store: store, client: &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: 1, IdleConnTimeout: time.Minute}}}
	return &backend{
		store:       store,
		members:     peers.members,
		otherNodes:  peers.otherIDs,
		allUpgraded: store.AllUpgraded,
		peers:       func() ([]modules.Peer, bool) { return etcdModulePeers(store) },
		handOver:    store.Resign,
		dialSites:   etcdRelay{store, key}.dial, acceptSites: etcdRelay{store, key}.accept,
		close: func(context.Context) error {
			peers.client.CloseIdleConnections()
			return store.Close()
		},
		faulted: store.Done(),
		fault:   store.Err,
	}, nil
}

// EtcdConfig returns the etcd settings of a node whose API is reachable at httpAddr.
func EtcdConfig(c config.Config, httpAddr, version string, logger *slog.Logger) (etcd.Config, error) {
	e := c.Storage.Etcd
	ec := etcd.DefaultConfig()
	ec.Endpoints, ec.Prefix = e.Endpoints, e.KeyPrefix
	ec.Username, ec.Password = e.Username, e.Password.Reveal()
	ec.RequestTimeout, ec.SessionTTL = e.Timeout, e.SessionTTL
	ec.MaxOps, ec.MaxBytes = e.MaxTxnOps, e.MaxRequestBytes
	ec.Node = etcd.Node{Name: c.Cluster.NodeName, HTTPAddr: httpAddr, Version: version}
	if !encrypted(e) {
		return ec, nil
	}
	var err error
	if ec.TLS, err = etcdTLS(e.TLS, logger); err != nil {
		return etcd.Config{}, config.Unusablef("storage.etcd.tls: %w", err)
	}
	return ec, nil
}

// encrypted reports whether the connection to etcd uses TLS. Configuring certificates implies TLS.
func encrypted(e config.Etcd) bool {
	return e.TLS.Enabled || e.TLS.CACertPath != "" || e.TLS.ClientCertPath != "" ||
		slices.ContainsFunc(e.Endpoints, func(endpoint string) bool { return strings.HasPrefix(endpoint, "https://") })
}

// etcdExposure returns a reason why outsiders may be able to write to the node's etcd, which gives them
// full control. It returns "" if the settings show no such reason.
func etcdExposure(s config.Storage) string {
	elsewhere := func(endpoint string) bool {
		_, address, found := strings.Cut(endpoint, "://")
		if !found {
			address = endpoint
		}
		return !config.OnLoopback(address)
	}
	switch e := s.Etcd; {
	case s.Type != config.StorageEtcd || !slices.ContainsFunc(e.Endpoints, elsewhere):
		return ""
	case e.Username == "" && e.TLS.ClientCertPath == "":
		return "the settings have neither a user nor a certificate for it"
	case !encrypted(e) || e.IsPlaintext():
		return "the connection to it is not encrypted"
	}
	return ""
}

// etcdTLS returns a function that builds the TLS settings for each new connection, so that renewed
// certificates need no restart. Files that are unusable at startup are a configuration error.
func etcdTLS(t config.TLS, logger *slog.Logger) (func() (*tls.Config, error), error) {
	files := secretfile.NewTLS(secretfile.TLSConfig{
		ServerName: t.ServerName, Insecure: t.Insecure,
		CAFile: t.CACertPath, RequireCA: true, CertFile: t.ClientCertPath, KeyFile: t.ClientKeyPath,
	}, logger.With("component", "etcd"))
	settings := func() (*tls.Config, error) {
		state, err := files.State()
		if err != nil {
			return nil, err
		}
		return state.Config, nil
	}
	_, err := settings()
	return settings, err
}

// etcdPeers reports on the nodes that share one etcd.
type etcdPeers struct {
	store  *etcd.Store
	client *http.Client
}

// peerTimeout limits the request with which this node asks another for its applied index and the digest of its state.
const peerTimeout = time.Second

// members returns the running nodes, which are those that hold a lease in etcd. None of them is a voter: only etcd's
// servers vote.
func (p *etcdPeers) members(ctx context.Context) ([]storage.Member, error) {
	nodes, leader := p.store.Nodes()
	own := p.store.Status()
	list := make([]storage.Member, len(nodes))
	var all sync.WaitGroup
	for i, node := range nodes {
		m := &list[i]
		*m = storage.Member{Name: node.Name, ID: node.ID, Role: storage.RoleFollower, Alive: true,
			HTTPAddr: node.HTTPAddr, Version: node.Version, Term: own.Term, CommitIndex: own.CommitIndex}
		if node.ID == leader {
			m.Role = storage.RoleLeader
		}
		if node.ID == own.NodeID {
			m.AppliedIndex, m.Digest, m.DigestIndex, m.LastContactMS = own.AppliedIndex, own.Digest, own.DigestIndex, own.LastContact.Milliseconds()
			continue
		}
		all.Go(func() { p.ask(ctx, m) })
	}
	all.Wait()
	return list, nil
}

// otherIDs returns the ids of the other nodes that hold a lease.
func (p *etcdPeers) otherIDs() (ids []string) {
	nodes, _ := p.store.Nodes()
	own := p.store.Status().NodeID
	for _, node := range nodes {
		if node.ID != own {
			ids = append(ids, node.ID)
		}
	}
	return ids
}

// ask fills in the details of another node by calling it.
func (p *etcdPeers) ask(ctx context.Context, m *storage.Member) {
	details, err := p.details(ctx, m.HTTPAddr)
	if err != nil {
		m.Error = err.Error()
		return
	}
	m.AppliedIndex, m.Digest, m.DigestIndex, m.LastContactMS = details.AppliedIndex, details.Digest, details.DigestIndex, details.LastContactMS
}

func (p *etcdPeers) details(ctx context.Context, addr string) (etcd.Details, error) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/health", nil)
	if err != nil {
		return etcd.Details{}, err
	}
	response, err := p.client.Do(request)
	if err != nil {
		return etcd.Details{}, err
	}
	defer response.Body.Close()
	var health struct {
		Storage struct {
			Details etcd.Details `json:"details"`
		} `json:"storage"`
	}
	if err := json.NewDecoder(io.LimitReader(response.Body, 64<<10)).Decode(&health); err != nil {
		return etcd.Details{}, fmt.Errorf("decode health of %s: %w", addr, err)
	}
	return health.Storage.Details, nil
}
