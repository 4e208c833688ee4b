package serve

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cluster/datadir"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/apply"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/devshops"
	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/progress"
	"github.com/oprc/oprc-pm/deploy/examples"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/internal/sim"
	"github.com/oprc/oprc-pm/model"
)

// devClusters are the simulated clusters of a development node; the examples
// target them.
var devClusters = []string{"oaas-1", "oaas-2"}

const (
	// devShutdown limits the shutdown of a development node; nothing depends on the node.
	devShutdown = 4 * time.Second
	// devWait limits the wait for the deployments of --apply.
	devWait = time.Minute
	// devProbe is the interval between probes of a cluster. A stopped cluster is detected after two
	// or three probes.
	devProbe = 2 * time.Second
	// shopsProbe replaces devProbe beside shops, so that their sales are collected within about 20 s.
	shopsProbe = 500 * time.Millisecond
	// devTimeToRunning is long enough for the user to see the phases before RUNNING.
	devTimeToRunning = 500 * time.Millisecond
)

// DevOptions are the flags of dev.
type DevOptions struct {
	as       string
	DataDir  string
	HTTPAddr string
	apply    []string
	allowed  model.Allowed
	sites    int
	// example applies the built-in example; printExample only prints it.
	example, printExample bool
	LogLevel              string
	readyFile             string
}

func (p commands) devCommand() *cobra.Command {
	var o DevOptions
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run one node with two simulated clusters, for development",
		Long: `Run a single node with two simulated clusters, oaas-1 and oaas-2, all on loopback. The
state is kept in the data directory, so the next run continues with it. You can stop and
restart each cluster while the node runs; the node prints the commands once it is up.

With --as platform the clusters simulate the real platform and its Kubernetes: they have
pods, logs, volumes and objects, and answer calls. They run no code. Without it they only
accept units. A data directory belongs to the kind that made it.

--sites adds simulated edge sites behind real agents, and implies --as platform. They run the
retail example of docs/retail.md: a new site gets the deployment till, published prices, some
receipts and a backup, and later runs keep your changes to them. The node prints how to cut a
site's uplink, and how to take its disk away. A run with fewer sites leaves the others offline.

The program has a built-in example. --example applies it. --print-example prints it, so
that you can edit and apply it; with --sites, it prints the retail example.`,
		Example: `  oprc-pm dev --sites 6 --example
  oprc-pm dev --as platform --example
  oprc-pm dev --print-example > echo.yml
  oprc-pm dev --apply deploy/examples/echo.yml
  oprc-pm dev --data-dir data/other --http-addr 127.0.0.1:9090`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case o.sites < 0 || o.sites > devshops.Max:
				return cli.Usagef("--sites must be from 0 to %d", devshops.Max)
			case o.printExample && o.sites > 0:
				p.Printf("%s", examples.Till)
				return nil
			case o.printExample:
				p.Printf("%s", examples.Echo)
				return nil
			}
			if err := o.chooseKind(cmd.Flags().Changed("data-dir")); err != nil {
				return err
			}
			return p.dev(cmd.Context(), o)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&o.as, "as", "", "platform: the clusters behave like the real platform; empty: ideal CRMs")
	flags.IntVar(&o.sites, "sites", 0, "`NUMBER` of simulated sites for the retail example, named shop-1, shop-2 and so on")
	flags.StringVar(&o.DataDir, "data-dir", idealDataDir, "`DIR` that holds all state; with --as platform the default is "+platformDataDir)
	flags.StringVar(&o.HTTPAddr, "http-addr", "127.0.0.1:8080", "`HOST:PORT` of the API")
	flags.StringArrayVar(&o.apply, "apply", nil, "`FILE` or directory to apply once the node is ready; may be repeated")
	cli.AllowFlag(cmd, &o.allowed)
	flags.BoolVar(&o.example, "example", false, "apply the built-in example once the node is ready")
	flags.BoolVar(&o.printExample, "print-example", false, "print the built-in example and exit")
	flags.StringVar(&o.LogLevel, "log-level", "error", "debug, info, warn or error")
	flags.StringVar(&o.readyFile, "ready-file", "", "`FILE` to write the addresses to, as JSON, once they are open")
	return cmd
}

func (p commands) dev(ctx context.Context, o DevOptions) error {
	if err := checkDevAddr(o.HTTPAddr); err != nil {
		return err
	}
	if o.example {
		if slices.Contains(o.apply, "-") {
			return cli.Usagef("--example and --apply - exclude each other")
		}
		p.In, o.apply = strings.NewReader(examples.Echo), append(o.apply, "-")
	}
	var set apply.Manifests
	if len(o.apply) > 0 {
		var err error
		if set, err = apply.LoadSource(ctx, p.Env, apply.Source{Files: o.apply, Allowed: o.allowed}, false); err != nil {
			return err
		}
	}
	p.warnOfVariables()
	cfg := DevConfig(o)
	if len(o.apply) > 0 && datadir.Used(cfg.Cluster.DataDir) {
		p.Printf("The node continues from %s. The files are applied again, and overwrite later changes to their resources.\n", o.DataDir)
	}
	if o.DataDir == platformDataDir && !datadir.Used(cfg.Cluster.DataDir) && hasFolder(idealDataDir, idealFolder) {
		p.Printf("The node starts empty, in %s. Your earlier state stays in %s, and `%s dev` continues with it.\n", o.DataDir, idealDataDir, invoked())
	}
	logger, err := node.NewLog(p.Err, cfg.Observability)
	if err != nil {
		return err
	}
	if err := os.MkdirAll(o.DataDir, 0o700); err != nil {
		return fmt.Errorf("make data directory: %w", err)
	}
	var sims *Simulators
	if isPlatform(o.as) {
		sims, err = startPlatform(ctx, o.DataDir, o.HTTPAddr, logger.Logger)
	} else {
		sims, err = StartSims(ctx, nil, o.DataDir, o.HTTPAddr, logger.Logger)
	}
	if err != nil {
		return err
	}
	// Stopped last, so that the node's final calls still get responses.
	defer sims.Stop()
	sims.configure(&cfg)
	if isPlatform(o.as) { // only the simulated platform has objects to back up
		cfg.Backup.Directory = filepath.Join(o.DataDir, "backups")
	}
	if err := cfg.Validate(); err != nil {
		return cli.Usagef("the configuration is invalid:\n%w", err)
	}
	shops := devshops.New(p.Env, devshops.Config{
		Count: o.sites, Dir: filepath.Join(o.DataDir, "shops"), Second: devSecond, ControlAddr: controlAddr(o.HTTPAddr, -1), Logger: logger.Logger,
	})
	// Closed after the node, which would otherwise record that they went offline.
	defer shops.Close()
	s, err := StartService(ctx, nil, cfg, logger, shops.Returning()...)
	if err != nil {
		return err
	}
	return Run(ctx, p.Env, s, o.readyFile, func(ctx context.Context) error { return p.devReady(ctx, s, sims, shops, o, set) })
}

// DevConfig configures a single node on loopback. Only the API port is fixed, because nothing else
// needs to find the other ports.
func DevConfig(o DevOptions) config.Config {
	cfg := config.DefaultConfig()
	cfg.Server.HTTPAddr = o.HTTPAddr
	cfg.Server.ShutdownTimeout = devShutdown
	cfg.Cluster.NodeName = "dev"
	cfg.Cluster.DataDir = filepath.Join(o.DataDir, "node")
	cfg.Cluster.ClusterAddr = "127.0.0.1:0"
	cfg.Cluster.GossipAddr = "127.0.0.1:0"
	// There are no peers to wait for, so the node can elect itself sooner.
	cfg.Raft.HeartbeatTimeout = 200 * time.Millisecond
	cfg.Raft.ElectionTimeout = 200 * time.Millisecond
	cfg.Raft.LeaderLeaseTimeout = 100 * time.Millisecond
	// The user should see changes of a cluster's health right away.
	cfg.CRM.HealthCheckInterval = devProbe
	cfg.CRM.CircuitBreaker.Timeout = devProbe
	cfg.CRM.CircuitBreaker.RetryTimeout = 2 * devProbe
	cfg.CRM.Drift.Interval = 5 * devProbe
	cfg.CRM.Failover.Toleration = 15 * time.Second
	cfg.CRM.Failover.Recovery = 5 * time.Second
	if o.sites > 0 {
		cfg.CRM.HealthCheckInterval = shopsProbe
	}
	cfg.CRM.Clusters = map[string]config.CRMCluster{}
	cfg.Observability.LogLevel = config.LogLevel(strings.ToLower(o.LogLevel))
	return cfg
}

// devReady applies the requested files and prints the addresses.
func (p commands) devReady(ctx context.Context, s *node.Service, sims *Simulators, shops *devshops.Chain, o DevOptions, set apply.Manifests) error {
	url := "http://" + s.Addresses().HTTPAddr
	cfg := client.DefaultConfig()
	cfg.Servers = []string{url}
	c, err := client.New(cfg)
	if err != nil {
		return err
	}
	defer c.Close()
	// A linearizable read blocks until the node is the leader.
	stored, err := c.ListRaw(ctx, client.APIPath(client.Packages), nil, 1)
	if err != nil {
		return fmt.Errorf("wait for the node: %w", err)
	}
	// The shops come first, because the leader waits for their agents before it registers the clusters.
	if o.sites > 0 {
		if err := shops.Open(ctx, c); err != nil {
			return err
		}
	}
	if err := sims.awaitRegistration(ctx, c); err != nil {
		return err
	}
	if len(set.Packages)+len(set.Deployments) > 0 {
		if err := p.devApply(ctx, c, set); err != nil {
			return err
		}
	}
	p.warnOfOldModuleURLs(ctx, c, url)
	p.Printf("\nThe node is up. State is kept in %s.\n", o.DataDir)
	p.Printf("  API      %s/api/v1/packages\n", url)
	p.Printf("  UI       %s/\n", url)
	p.Printf("  metrics  %s/metrics\n", url)
	p.Printf("  stop     ^C\n")
	p.devGoOn(url, len(stored.Items)+len(set.Packages)+o.sites == 0)
	p.devTry(url, sims)
	shops.PrintHints(invoked(), serverFlag(url))
	return nil
}

// invoked returns the command that runs this program from the current directory.
func invoked() string {
	const name = "oprc-pm"
	if filepath.Base(os.Args[0]) == name {
		return shell.Quote(os.Args[0])
	}
	return name
}

// serverFlag returns the flag that a command needs to reach the node at url.
func serverFlag(url string) string {
	if url == client.DefaultConfig().Servers[0] {
		return ""
	}
	return " --server " + shell.Quote(url)
}

// devGoOn prints the next steps and, if the store is empty, how to apply an example.
func (p commands) devGoOn(url string, empty bool) {
	flag, name := serverFlag(url), invoked()
	if empty {
		p.Printf("\nNothing is stored yet. For an example:\n")
		p.Printf("  %s dev --print-example > echo.yml\n", name)
		p.Printf("  %s apply -f echo.yml --wait%s\n", name, flag)
	}
	p.Printf("\nTo continue, in another terminal:\n")
	p.Printf("  %s get deployments%s\n", name, flag)
	p.Printf("  %s describe deployment NAME%s\n", name, flag)
}

// devTry prints how to make a cluster fail and watch the control plane react.
func (p commands) devTry(url string, sims *Simulators) {
	flag, name := serverFlag(url), invoked()
	last := devClusters[len(devClusters)-1]
	faults := sims.Controls[last] + "/sim/faults"
	p.Printf("\nTo see a cluster fail, stop %s:\n", last)
	p.Printf("  curl -X PUT %s -d '{\"refuse\":true}'\n", faults)
	p.Printf("  %s get clusters --watch%s\n", name, flag)
	p.Printf("To start it again:\n")
	p.Printf("  curl -X PUT %s -d '{}'\n", faults)
	p.Printf("  %s get events%s\n", name, flag)
}

// devApply applies a set and shows its progress. It reports deployments that don't come up, and
// leaves the node running for inspection.
func (p commands) devApply(ctx context.Context, c *client.Client, set apply.Manifests) error {
	done, err := apply.Send(ctx, p.Env, c, set)
	p.EndWarnings()
	if err != nil {
		return err
	}
	applied := done.Deployments
	err = progress.WaitRunning(ctx, p.Env, c, applied, devWait)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	if err != nil {
		_, _ = fmt.Fprint(p.Err, cli.ErrorText(err))
	}
	if p.Terminal(p.Err) && len(applied) <= progress.MaxLive {
		return nil // the table was already printed
	}
	p.Printf("\n")
	return progress.PrintUnits(ctx, p.Env, c, applied)
}

// Simulators are the clusters of a development node. urls are the addresses of their CRMs. controls
// are the addresses for fault injection, which work even while a CRM refuses all calls.
type Simulators struct {
	URLs, Controls map[string]string
	// Only a simulated platform has a kubeconfig, and state to save at the end.
	kubeconfig string
	save       func() error

	network node.Network
	cancel  context.CancelFunc
	wg      sync.WaitGroup
	logger  *slog.Logger
}

// newSimulators returns simulators without clusters, and the context in which those run.
func newSimulators(ctx context.Context, logger *slog.Logger) (context.Context, *Simulators) {
	// They outlive ctx, whose cancellation stops the node.
	run, cancel := context.WithCancel(context.WithoutCancel(ctx))
	return run, &Simulators{URLs: map[string]string{}, Controls: map[string]string{}, cancel: cancel, logger: logger}
}

// StartSims starts the clusters of a node whose API is at httpAddr. A nil network is that of the
// machine.
func StartSims(ctx context.Context, network node.Network, dataDir, httpAddr string, logger *slog.Logger) (*Simulators, error) {
	run, s := newSimulators(ctx, logger)
	s.network = network
	for i, name := range devClusters {
		stateDir := filepath.Join(dataDir, idealFolder, name)
		endpoints, err := s.open(ctx, stateDir, controlAddr(httpAddr, i))
		if err != nil {
			s.Stop()
			return nil, fmt.Errorf("start simulated cluster %s: %w", name, err)
		}
		s.URLs[name] = "http://" + endpoints.HTTP.Addr().String()
		simulated := sim.New(sim.Config{Name: name, Version: cli.Version(), StateDir: stateDir, TimeToRunning: devTimeToRunning, InPlace: true, Logger: logger, Network: network})
		s.serve(run, name, simulated, endpoints)
	}
	return s, nil
}

// serve serves a cluster until stop.
func (s *Simulators) serve(run context.Context, name string, simulated *sim.Sim, endpoints sim.Endpoints) {
	s.Controls[name] = "http://" + endpoints.Control.Addr().String()
	s.wg.Go(func() {
		if err := simulated.Serve(run, endpoints); err != nil && !errors.Is(err, context.Canceled) {
			s.logger.Error("simulated cluster stopped", "cluster", name, "err", err)
		}
	})
}

// controlAddr returns a cluster's address for fault injection. It is the same in each run: 8181 and
// 8182 for an API at 8080. The shops share the port before those.
func controlAddr(httpAddr string, i int) string {
	_, text, err := net.SplitHostPort(httpAddr)
	port, bad := strconv.Atoi(text)
	if err != nil || bad != nil || port == 0 || port+101+i > math.MaxUint16 {
		return "127.0.0.1:0"
	}
	return fmt.Sprintf("127.0.0.1:%d", port+101+i)
}

func (s *Simulators) open(ctx context.Context, stateDir, controlAddr string) (sim.Endpoints, error) {
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return sim.Endpoints{}, fmt.Errorf("make state directory: %w", err)
	}
	calls, err := node.ListenOn(ctx, s.network, "127.0.0.1:0")
	if err != nil {
		return sim.Endpoints{}, err
	}
	control, err := node.ListenOn(ctx, s.network, controlAddr)
	if errors.Is(err, syscall.EADDRINUSE) {
		control, err = node.ListenOn(ctx, s.network, "127.0.0.1:0")
	}
	if err != nil {
		return sim.Endpoints{}, errors.Join(err, calls.Close())
	}
	return sim.Endpoints{HTTP: calls, Control: control}, nil
}

// Stop ends the clusters, and saves those of a simulated platform.
func (s *Simulators) Stop() {
	s.cancel()
	s.wg.Wait()
	if s.save == nil {
		return
	}
	if err := s.save(); err != nil {
		s.logger.Error("the simulated platform was not saved", "err", err)
	}
}
