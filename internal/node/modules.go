package node

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"os"
	"time"

	"github.com/oprc/oprc-pm/cluster"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// earlierArtifactDir is where release 0.7 stored modules by default. They are still read from there.
const earlierArtifactDir = "/data/wasm-modules"

// modulesConfig returns where a node stores modules. earlierDir is earlierArtifactDir.
func modulesConfig(c config.Config, earlierDir string) modules.Config {
	cfg := modules.Config{Folder: modules.FolderUnder(c.Scripts.ArtifactDir), MaxBytes: int64(c.Scripts.ArtifactMaxBytes)}
	if c.Scripts.ArtifactDir != "" {
		return cfg
	}
	folder, earlier := modules.FolderUnder(c.Cluster.DataDir), modules.FolderUnder(earlierDir)
	// Only the Raft driver needs a persistent data directory. With another driver, the node's persistent volume may be
	// mounted at earlierDir instead, so if that directory exists, store new modules there.
	if _, err := os.Stat(earlierDir); err == nil && c.Storage.Type != config.StorageRaft {
		folder, earlier = earlier, folder
	}
	cfg.Folder, cfg.ReadOnlyFolders = folder, []modules.Folder{earlier}
	return cfg
}

// newModules creates the node's store of WebAssembly modules. It may be called before the backend is open.
func (s *Service) newModules() *modules.Store {
	cfg := modulesConfig(s.cfg, earlierArtifactDir)
	cfg.BaseURL = artifactBase(s.cfg, s.advertised)
	return modules.New(cfg, modules.Deps{
		Peers:      func() ([]modules.Peer, bool) { return s.backend.peers() },
		SpareBytes: func(dir string) (int64, error) { return cluster.SpareOn(dir, s.live.Load().Disk) },
		Logger:     s.logger.With("component", "modules"),
	})
}

// checkModuleURLs returns an error if the module URLs that this node generates must not be stored in packages. That is
// so if there are other nodes and no common base URL is configured, because each node would then give a module a
// different URL.
func (s *Service) checkModuleURLs() error {
	if s.cfg.Scripts.ArtifactBaseURL == "" && !s.modules.HasNoPeers() {
		return model.Errorf(model.CodeFailedPrecondition, "each node would give the module another URL, and a changed URL ends the data grid: "+
			"set scripts.artifact_base_url on all nodes, to an address at which data grids reach them")
	}
	return nil
}

// raftPeers returns the other servers of a Raft node.
func raftPeers(node *cluster.Node) ([]modules.Peer, bool) {
	servers, voter := node.Peers()
	peers := make([]modules.Peer, len(servers))
	for i, server := range servers {
		peers[i] = modules.Peer{Name: server.Name, Voter: server.Voter, Dial: func(ctx context.Context) (net.Conn, error) { return node.DialModules(ctx, server.ID) }}
	}
	return peers, voter
}

// etcdModulePeers returns the other nodes that share this node's etcd. They have no port for traffic between nodes, so
// modules are downloaded from their API. None of them is marked as a voter, so a module counts as stored as soon as
// this node has it.
func etcdModulePeers(store *etcd.Store) (peers []modules.Peer, voter bool) {
	nodes, _ := store.Nodes()
	own := store.Status().NodeID
	for _, node := range nodes {
		if node.ID != own {
			peers = append(peers, modules.Peer{Name: node.Name, Download: func(ctx context.Context, id string) (io.ReadCloser, int64, error) {
				return download(ctx, node.HTTPAddr, id)
			}})
		}
	}
	return peers, true
}

// downloadTimeout limits the download of a module from the API of another node.
const downloadTimeout = 30 * time.Second

// download fetches a module from the API of another node.
func download(ctx context.Context, addr, id string) (io.ReadCloser, int64, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/api/v1/artifacts/"+id+"?here=true", nil)
	if err != nil {
		return nil, 0, err
	}
	client := &http.Client{Timeout: downloadTimeout, Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Do(request)
	if err != nil {
		return nil, 0, err
	}
	if response.StatusCode == http.StatusOK {
		return response.Body, response.ContentLength, nil
	}
	defer response.Body.Close()
	if response.StatusCode == http.StatusNotFound {
		return nil, 0, modules.ErrMissing
	}
	return nil, 0, fmt.Errorf("the node returned status %d", response.StatusCode)
}

// modulePort is the listener of scripts.artifact_addr. Its Listener is nil if that is not set.
type modulePort struct{ net.Listener }

func openModulePort(ctx context.Context, c config.Config, logger *slog.Logger) (modulePort, error) {
	if c.Scripts.ArtifactAddr == "" {
		return modulePort{}, nil
	}
	listener, err := awaitPort(ctx, c, logger, func() (net.Listener, error) { return ListenTCP(ctx, c.Scripts.ArtifactAddr) })
	if err != nil {
		return modulePort{}, fmt.Errorf("open the port for modules: %w", config.ListenError("scripts.artifact_addr", err))
	}
	return modulePort{listener}, nil
}

// addr returns the listening address, or "".
func (p modulePort) addr() string {
	if p.Listener == nil {
		return ""
	}
	return p.Addr().String()
}

// close releases the port if the node fails to start.
func (p modulePort) close() {
	if p.Listener != nil {
		_ = p.Close() // nothing was served
	}
}
