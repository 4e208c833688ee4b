package node

import (
	"context"
	"encoding/pem"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"

	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/pki"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/edge/hub"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// newHub creates the hub that holds this node's tunnels to agents. The backend must be open.
func (s *Service) newHub() (*hub.Hub, error) {
	path := s.cfg.Agents.CAFile
	if own := s.cfg.Server.TLS.CertFile; path == "" && own != "" {
		path = filepath.Join(filepath.Dir(own), pki.AuthorityCertFile(pki.UseAPI))
	}
	file := secretfile.New(path)
	if s.cfg.Agents.CAFile != "" && certificatesIn(file) == "" {
		return nil, config.Unusablef("agents.ca_file: %s can't be read, or holds no certificate", s.cfg.Agents.CAFile)
	}
	return hub.NewHub(hub.Deps{
		Store: s.backend.store, Node: s.backend.store.Status().NodeID, Dial: s.backend.dialSites, Accept: s.backend.acceptSites, AllUpgraded: s.backend.allUpgraded,
		Authorities: func() string { return certificatesIn(file) }, RuntimeName: kube.RuntimeName, Logger: s.logger.With("component", "sites"),
		Merges: func(w http.ResponseWriter, r *http.Request) { s.merger.ServeHTTP(w, r) },
	}), nil
}

// certificatesIn returns only the certificates of a PEM file. The file may also hold a private key, which must not
// reach a site.
func certificatesIn(file *secretfile.File) string {
	content, err := file.ReadOptional()
	if err != nil || content == nil {
		return ""
	}
	var all []byte
	for block, rest := pem.Decode(content.PEM()); block != nil; block, rest = pem.Decode(rest) {
		if block.Type == "CERTIFICATE" {
			all = append(all, pem.EncodeToMemory(block)...)
		}
	}
	return string(all)
}

// serveSites serves a connection through which another node sends requests to the sites whose agents are connected to
// this node.
func (s *Service) serveSites(conn net.Conn) {
	if s.up.Load() {
		s.hub.ServeRelay(conn)
	}
}

// ownModule returns the id of the WebAssembly module at url if the control plane serves that module, and otherwise "".
// It implements crm.SiteAccess.StoredModuleID. A URL that does not begin with the current base URL for modules is
// accepted too if this node has the module, because the URL may have been stored before the base URL was changed.
func (s *Service) ownModule(url string) string {
	id, own := modules.IDUnderBaseURL(artifactBase(s.cfg, s.advertised), url)
	if !own {
		file, _, err := s.modules.OpenLocal(id)
		if err != nil {
			return ""
		}
		_ = file.Close() // it was only read
	}
	return id
}

// etcdRelay opens and accepts the connections over which nodes that share an etcd relay requests for sites to each
// other.
type etcdRelay struct {
	store *etcd.Store
	key   *hub.PeerKey
}

func (r etcdRelay) dial(ctx context.Context, id string) (net.Conn, error) {
	nodes, _ := r.store.Nodes()
	at := slices.IndexFunc(nodes, func(n etcd.Node) bool { return n.ID == id })
	if at < 0 {
		return nil, fmt.Errorf("node %s does not run", id)
	}
	return r.key.Dial(ctx, nodes[at].HTTPAddr, nodes[at].PeerKey)
}

func (r etcdRelay) accept(conn net.Conn, key string) (net.Conn, error) {
	return r.key.Accept(conn, key, func(public string) bool {
		nodes, _ := r.store.Nodes()
		return slices.ContainsFunc(nodes, func(n etcd.Node) bool { return n.PeerKey == public })
	})
}

// agentImage returns the current value of the setting agents.image, for crm.SiteAccess.AgentImage.
func (s *Service) agentImage() string { return s.live.Load().Agents.Image }
