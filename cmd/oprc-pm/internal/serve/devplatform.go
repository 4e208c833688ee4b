package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/internal/wait"
)

// Each kind of development node has its own default directory. The folder of its clusters shows
// which kind made a directory.
const (
	idealDataDir, platformDataDir = "data/dev", "data/platform"
	idealFolder, platformFolder   = "clusters", "platform-clusters"
)

// devSecond is the duration of one second of the simulated platform. It lets the example run after
// about two seconds.
const devSecond = 100 * time.Millisecond

// chooseKind checks --as, and selects the default directory of that kind unless the user named one.
// It refuses a directory of the other kind: the node would find its units missing and deploy them
// again, without their objects.
func (o *DevOptions) chooseKind(dirNamed bool) error {
	if o.sites > 0 && o.as == "" {
		o.as = "platform"
	}
	other, advice := platformFolder, "was made with --as platform: add that flag"
	switch {
	case isPlatform(o.as):
		other, advice = idealFolder, "was made without --as platform: leave out that flag and --sites"
		if !dirNamed {
			o.DataDir = platformDataDir
		}
	case o.as != "":
		return cli.Usagef("--as must be platform, or left out")
	}
	if hasFolder(o.DataDir, other) {
		return cli.Usagef("%s %s, or choose another --data-dir", o.DataDir, advice)
	}
	return nil
}

func hasFolder(dir, name string) bool {
	info, err := os.Stat(filepath.Join(dir, name))
	return err == nil && info.IsDir()
}

// startPlatform is like StartSims, but the clusters simulate the platform. The node gets access to
// their Kubernetes.
func startPlatform(ctx context.Context, dataDir, httpAddr string, logger *slog.Logger) (*Simulators, error) {
	dir := filepath.Join(dataDir, platformFolder)
	platform := sim.NewPlatform(sim.PlatformConfig{SecondLength: devSecond})
	save, err := sim.KeepPlatform(platform, dir, logger)
	if err != nil {
		return nil, err
	}
	run, s := newSimulators(ctx, logger)
	s.save, s.kubeconfig = save, filepath.Join(dir, "kubeconfig")
	var access []sim.KubeAccess
	for i, name := range devClusters {
		endpoints, err := s.open(ctx, dir, controlAddr(httpAddr, i))
		if err == nil {
			if endpoints.GRPC, err = node.ListenTCP(ctx, sim.Loopback); err != nil {
				err = errors.Join(err, endpoints.HTTP.Close(), endpoints.Control.Close())
			}
		}
		if err != nil {
			s.Stop()
			return nil, fmt.Errorf("start simulated cluster %s: %w", name, err)
		}
		simulated := sim.New(sim.Config{Name: name, Version: cli.Version(), Platform: platform, Logger: logger})
		access = append(access, simulated.KubeAccess("http://"+endpoints.HTTP.Addr().String()))
		s.URLs[name] = "http://" + endpoints.GRPC.Addr().String()
		s.serve(run, name, simulated, endpoints)
	}
	if err := sim.WriteKubeconfig(s.kubeconfig, access...); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

// configure adds the clusters to a node's configuration.
func (s *Simulators) configure(cfg *config.Config) {
	for name, url := range s.URLs {
		cluster := config.DefaultCRMCluster()
		cluster.BaseURL = url
		if s.kubeconfig != "" {
			cluster.Kubernetes = config.Kubernetes{Enabled: true, Kubeconfig: s.kubeconfig, Context: name}
		}
		cfg.CRM.Clusters[name] = cluster
	}
}

// awaitRegistration waits until the leader has stored the addresses of the clusters. They differ from those of the last
// run, so until then a call to a cluster fails.
func (s *Simulators) awaitRegistration(ctx context.Context, c *client.Client) error {
	for name, url := range s.URLs {
		for {
			cluster, err := c.GetCluster(ctx, name)
			if err != nil && !client.IsNotFound(err) {
				return fmt.Errorf("wait for cluster %s: %w", name, err)
			}
			if cluster.BaseURL == url {
				break
			}
			if !wait.For(ctx, 10*time.Millisecond) {
				return ctx.Err()
			}
		}
	}
	return nil
}
