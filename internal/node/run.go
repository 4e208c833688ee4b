package node

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/storage"
)

// ErrFault is part of the error that Run returns if the node could not continue.
var ErrFault = errors.New("the node was stopped by a fault")

// Run logs that the node is up, calls ready, waits until the node must stop, and stops it. An error from ready also
// stops the node.
func (s *Service) Run(ctx context.Context, ready func() error) error {
	at := s.Addresses()
	s.logger.Info("node is up", slog.String("http_addr", s.apiAddr.String()), slog.String("advertised_http_addr", at.HTTPAddr),
		slog.String("https_addr", at.HTTPSAddr), slog.String("cluster_addr", at.ClusterAddr), slog.String("gossip_addr", at.GossipAddr),
		slog.String("version", s.deps.Build.Version))
	err := ready()
	if err == nil {
		select {
		case <-ctx.Done():
		case <-s.backend.left:
			s.logger.Info("this node left the cluster and stops")
		case fault := <-s.faults:
			err = fmt.Errorf("%w: %w", ErrFault, fault)
		}
		if err == nil {
			s.drain(s.Settings().Server.DrainDelay)
		}
	}
	if ctx.Err() != nil {
		err = nil // asked to stop: interrupted work is not a failure
	}
	if stopErr := s.Stop(s.Settings().Server.ShutdownTimeout); stopErr != nil && err == nil {
		err = stopErr
	}
	return err
}

// Addresses are where others reach a node. An address is empty if the node has no such port.
type Addresses struct {
	HTTPAddr     string `json:"http_addr"`
	HTTPSAddr    string `json:"https_addr,omitempty"`
	ClusterAddr  string `json:"cluster_addr"`
	GossipAddr   string `json:"gossip_addr"`
	ArtifactAddr string `json:"artifact_addr,omitempty"`
}

// Addresses returns the node's addresses, with the ports that it actually got.
func (s *Service) Addresses() Addresses {
	return Addresses{
		HTTPAddr: s.advertised, HTTPSAddr: s.secure.addr(), ClusterAddr: s.backend.clusterAddr, GossipAddr: s.backend.gossipAddr,
		ArtifactAddr: s.modulePort.addr(),
	}
}

// Settings returns the settings in effect.
func (s *Service) Settings() config.Config { return *s.live.Load() }

// Store returns the node's store, for tests that bypass the API.
func (s *Service) Store() storage.Store { return s.backend.store }

// Clusters returns the names of the clusters that the node has clients for. Tests wait for them.
func (s *Service) Clusters() []string { return s.fleet.Names() }
