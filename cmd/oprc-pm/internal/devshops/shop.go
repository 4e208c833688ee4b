package devshops

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// journalSize keeps the simulator's record of calls from growing the process for hours.
const journalSize = 100

// shop is one site. Its folder has the simulated platform and the agent's files.
type shop struct {
	name, dir string
	cluster   *sim.Sim
	uplink    *uplink
}

func (s *shop) path(name string) string { return filepath.Join(s.dir, name) }

// start runs a shop's cluster and its agent until life ends. isKnown means that the node has the cluster.
func (c *Chain) start(life context.Context, api *client.Client, s *shop, isKnown bool) error {
	crm, err := c.startCluster(life, s)
	if err != nil {
		return err
	}
	cfg := agent.Config{
		Cluster: s.name, Version: cli.Version(), Servers: api.Servers(), Token: agent.LastToken(s.dir), CRMAddr: crm, Dir: s.dir, Logger: c.cfg.Logger,
		Dial: func(ctx context.Context, network, addr string) (net.Conn, error) {
			if addr == crm {
				return new(net.Dialer).DialContext(ctx, network, addr)
			}
			return s.uplink.dial(ctx, network, addr)
		},
	}
	if !isKnown || cfg.Token == "" {
		ticket, err := api.JoinCluster(life, s.name, model.JoinRequest{Namespace: s.name, Labels: map[string]string{"tier": "edge"}}, false)
		if err != nil {
			return fmt.Errorf("join: %w", err)
		}
		cfg.Token = ticket.Token
		if err := os.RemoveAll(s.path(stockedFile)); err != nil { // the node may have lost the till too
			return err
		}
	}
	if cfg.ModuleListener, err = s.listenForModules(life); err != nil {
		return err
	}
	if cfg.Kubernetes, err = kube.Open(kube.Config{Kubeconfig: s.path("kubeconfig"), NoProxy: true}); err != nil {
		return errors.Join(err, cfg.ModuleListener.Close())
	}
	c.run("the agent of "+s.name, func() error { return agent.Run(life, cfg) })
	return nil
}

// startCluster serves a shop's Kubernetes and its CRM, and returns the CRM's address.
func (c *Chain) startCluster(life context.Context, s *shop) (string, error) {
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: c.cfg.Second})
	save, err := sim.KeepPlatform(platform, s.dir, c.cfg.Logger)
	if err != nil {
		return "", err
	}
	var at sim.Endpoints
	if at.HTTP, err = node.ListenTCP(life, sim.Loopback); err != nil {
		return "", errors.Join(err, save())
	}
	if at.GRPC, err = node.ListenTCP(life, sim.Loopback); err != nil {
		return "", errors.Join(err, at.HTTP.Close(), save())
	}
	s.cluster = sim.New(sim.Config{Name: s.name, Version: cli.Version(), Nodes: 1, Platform: platform, JournalSize: journalSize, Logger: c.cfg.Logger})
	c.run(s.name, func() error {
		err := s.cluster.Serve(life, at)
		return errors.Join(err, save())
	})
	return at.GRPC.Addr().String(), sim.WriteKubeconfig(s.path("kubeconfig"), s.cluster.KubeAccess("http://"+at.HTTP.Addr().String()))
}

// listenForModules opens the agent's port of the last run, because the shop's data grids keep that address.
func (s *shop) listenForModules(ctx context.Context) (net.Listener, error) {
	file := s.path("modules-addr")
	last, _ := os.ReadFile(file) // a new shop has none
	l, err := listenAt(ctx, cmp.Or(string(last), sim.Loopback))
	if err != nil {
		return nil, err
	}
	if err := os.WriteFile(file, []byte(l.Addr().String()), 0o600); err != nil {
		return nil, errors.Join(err, l.Close())
	}
	return l, nil
}
