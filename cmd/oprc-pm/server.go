package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"os"
	"strings"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cluster/datadir"
	profiles "github.com/oprc/oprc-pm/deploy/config"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/namedfile"
)

// serverOptions are the flags of server that are not settings.
type serverOptions struct {
	configFile  string
	profile     string
	readyFile   string
	printConfig bool
}

// serverVerb is the only command that reloads settings.
const serverVerb = "server"

func (p *program) serverCommand() *cobra.Command {
	var o serverOptions
	cmd := &cobra.Command{
		Use:   serverVerb,
		Short: "Run a node of the control plane",
		Long: `Run a node. Settings come from flags, environment variables, a file, a profile and the
defaults, in that order of precedence. deploy/config/reference.yaml explains them all.

SIGTERM or SIGINT stops the node gracefully: it transfers leadership, finishes the
requests in progress, and closes its files. With server.drain_delay it first keeps
accepting requests for that long, so that load balancers can react. A second signal cuts
that delay short. Any further signal kills the process at once.

SIGHUP reloads the settings. Those marked in deploy/config/reference.yaml take effect at
once, and the log names other changed settings, which need a restart.

The node exits with 70 if a fault stopped it. It exits with 65 if its data directory is
damaged or belongs to another node; the message then names the file and the command that
repairs it.`,
		Example: `  oprc-pm server --data-dir /var/lib/oprc-pm
  oprc-pm server --config /etc/oprc-pm.yaml --print-config
  oprc-pm server --profile production --join n1,n2,n3
  oprc-pm server --node-name n2 --join n1:7946,n3:7946 --bootstrap-expect 3`,
		Args: usageArgs(cobra.NoArgs),
	}
	settings := settingFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return p.server(cmd, o, settings) }
	flags := cmd.Flags()
	flags.StringVar(&o.configFile, "config", "", "`FILE` with settings, in YAML, TOML or JSON")
	flags.StringVar(&o.profile, "profile", p.getenv("OPRC_PROFILE"), "`NAME` of the profile that supplies the base settings, development or production (OPRC_PROFILE)")
	fixedCompletion(cmd, "profile", profiles.Profiles()...)
	flags.BoolVar(&o.printConfig, "print-config", false, "print the effective settings, with secrets masked, and exit")
	flags.StringVar(&o.readyFile, "ready-file", "", "`FILE` to write the addresses to, as JSON, once they are open")
	return cmd
}

// settingFlags adds the flags of the settings to cmd.
func settingFlags(cmd *cobra.Command) []*config.Flag {
	settings := config.Flags()
	for _, f := range settings {
		flag := cmd.Flags().VarPF(f, f.Name, "", f.Usage)
		if f.Type() == "bool" {
			flag.NoOptDefVal = "true"
		}
		if len(f.Choices) > 0 {
			fixedCompletion(cmd, f.Name, f.Choices...)
		}
	}
	return settings
}

func (p *program) server(cmd *cobra.Command, o serverOptions, settings []*config.Flag) error {
	cfg, err := p.settings(o.profile, o.configFile, settings...)
	if err != nil {
		return err
	}
	if o.printConfig {
		text, err := cfg.YAML()
		if err != nil {
			return err
		}
		p.printf("%s", text)
		return nil
	}
	defer outliveLogReader()()
	out := newLogWriter(p.err)
	defer out.close()
	logger, err := newLogger(out, cfg.Observability)
	if err != nil {
		return err
	}
	for _, key := range cfg.Ineffective() {
		logger.Warn("setting has no effect in this build", "key", key)
	}
	for _, warning := range cfg.Warnings {
		logger.Warn("part of the environment is not used", "warning", warning)
	}
	defer useProcessors(cfg.Server.Workers)()
	defer p.tuneGarbage()()
	again := &reloader{now: cfg, log: logger, read: func() (config.Config, error) { return p.settings(o.profile, o.configFile, settings...) }}
	ctx, done := onHangup(cmd.Context(), logger.Logger, again.reload)
	defer done()
	s, err := startService(ctx, cfg, logger)
	if err != nil {
		return damaged(err)
	}
	again.attach(s.reconfigure)
	defer context.AfterFunc(ctx, func() { tellManager(s.logger, daemon.SdNotifyStopping) })()
	return p.serve(ctx, s, o.readyFile, func(context.Context) error { tellManager(s.logger, daemon.SdNotifyReady); return nil })
}

// serverConfig loads a node's settings for other commands.
func (p *program) serverConfig(file string) (config.Config, error) {
	return p.settings(p.getenv("OPRC_PROFILE"), file)
}

// settings reads profile, file, environment and flags, and validates the result.
func (p *program) settings(profile, file string, flags ...*config.Flag) (config.Config, error) {
	var files []config.File
	if profile != "" {
		name, data, err := profiles.Profile(strings.ToLower(profile))
		if err != nil {
			return config.Config{}, usagef("there is no profile %q, only %s", profile, strings.Join(profiles.Profiles(), " and "))
		}
		files = append(files, config.File{Name: name, Data: data})
	}
	if file != "" {
		data, err := os.ReadFile(file)
		if err != nil {
			return config.Config{}, usagef("%v", err)
		}
		files = append(files, config.File{Name: file, Data: data})
	}
	cfg, err := config.LoadFiles(files, p.environ, flags...)
	if err != nil {
		return config.Config{}, usagef("the configuration cannot be read:\n%w", err)
	}
	chooseStorage(&cfg)
	if err := nodeName(&cfg); err != nil {
		return config.Config{}, err
	}
	if pod, ok := p.pod(cfg.Cluster.NodeName); ok {
		cfg.Cluster.Follower = pod.ordinal > 0
	}
	if err := cfg.Validate(); err != nil {
		return config.Config{}, usagef("the configuration is invalid:\n%w", err)
	}
	return cfg, nil
}

// chooseStorage selects etcd if the settings name an etcd but no storage type. A node that already
// stores documents itself keeps using them.
func chooseStorage(cfg *config.Config) {
	endpoints := cfg.Sources["storage.etcd.endpoints"]
	if cfg.Sources["storage.type"] != "" || endpoints == "" {
		return
	}
	if datadir.Used(cfg.Cluster.DataDir) {
		cfg.Warnings = append(cfg.Warnings, fmt.Sprintf(
			"%s names an etcd, and %s holds the documents of this node: the node keeps using these. Set storage.type (STORAGE_TYPE) to etcd or raft to choose",
			endpoints, cfg.Cluster.DataDir))
		return
	}
	cfg.Storage.Type = config.StorageEtcd
}

// serve announces the node, waits until it must stop, and stops it. ready, if not nil, runs after
// the announcement; an error from it stops the node.
func (p *program) serve(ctx context.Context, s *service, readyFile string, ready func(ctx context.Context) error) error {
	err := s.announce(readyFile)
	if err == nil && ready != nil {
		err = ready(ctx)
	}
	if err == nil {
		select {
		case <-ctx.Done():
		case <-s.backend.left:
			s.logger.Info("this node left the cluster and stops")
		case fault := <-s.faults:
			err = &exitError{exitFault, fmt.Errorf("the node was stopped by a fault: %w", fault)}
		}
		if err == nil {
			s.drain(s.live.Load().Server.DrainDelay)
		}
	}
	if ctx.Err() != nil {
		err = nil // asked to stop: interrupted work is not a failure
	}
	if stopErr := s.stop(s.live.Load().Server.ShutdownTimeout); stopErr != nil && err == nil {
		err = stopErr
	}
	return err
}

// writeReadyFile writes one line of JSON atomically.
func writeReadyFile(path string, data []byte) error {
	if err := namedfile.Write(path, 0o644, func(w io.Writer) error {
		_, err := w.Write(append(data, '\n'))
		return err
	}); err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}

// readiness is the content of the ready file.
type readiness struct {
	HTTPAddr    string `json:"http_addr"`
	HTTPSAddr   string `json:"https_addr,omitempty"`
	ClusterAddr string `json:"cluster_addr"`
	GossipAddr  string `json:"gossip_addr"`
	PID         int    `json:"pid"`
}

// announce logs the addresses and writes them to the ready file atomically.
func (s *service) announce(readyFile string) error {
	s.logger.Info("node is up", slog.String("http_addr", s.apiAddr.String()), slog.String("advertised_http_addr", s.advertised),
		slog.String("https_addr", s.secure.addr()), slog.String("cluster_addr", s.backend.clusterAddr), slog.String("gossip_addr", s.backend.gossipAddr),
		slog.String("version", version()))
	if readyFile == "" {
		return nil
	}
	data, err := json.Marshal(readiness{HTTPAddr: s.advertised, HTTPSAddr: s.secure.addr(), ClusterAddr: s.backend.clusterAddr,
		GossipAddr: s.backend.gossipAddr, PID: os.Getpid()})
	if err != nil {
		return fmt.Errorf("encode ready file: %w", err)
	}
	return writeReadyFile(readyFile, data)
}
