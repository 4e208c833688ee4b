package serve

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"

	"github.com/coreos/go-systemd/v22/daemon"
	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	profiles "github.com/oprc/oprc-pm/deploy/config"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/internal/node"
	"github.com/oprc/oprc-pm/storage/etcd"
)

// serverOptions are the flags of server that are not settings.
type serverOptions struct {
	configFile  string
	profile     string
	readyFile   string
	printConfig bool
}

func (p commands) serverCommand() *cobra.Command {
	var o serverOptions
	cmd := &cobra.Command{
		Use:   cli.ServerVerb,
		Short: "Run a node of the control plane",
		Long: `Run a node. Settings come from flags, environment variables, a file, a profile and the
defaults, in that order of precedence. deploy/config/reference.yaml explains them all.

By default, only callers on this machine need no credentials, and no other machine can
join. For a control plane on several machines, give each node --tls-dir, as
docs/machines.md shows. --insecure opens a node to everybody instead.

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
  oprc-pm server --profile production --tls-dir /etc/oprc-pm/tls --join n1,n2,n3
  oprc-pm server --insecure --node-name n2 --join n1:7946,n3:7946 --bootstrap-expect 3`,
		Args: cli.UsageArgs(cobra.NoArgs),
	}
	settings := p.settingFlags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error { return p.server(cmd, o, settings) }
	flags := cmd.Flags()
	flags.StringVar(&o.configFile, "config", "", "`FILE` with settings, in YAML, TOML or JSON")
	flags.StringVar(&o.profile, "profile", p.Getenv("OPRC_PROFILE"), "`NAME` of the profile that supplies the base settings, development or production (OPRC_PROFILE)")
	p.FixedCompletion(cmd, "profile", profiles.Profiles()...)
	flags.BoolVar(&o.printConfig, "print-config", false, "print the effective settings, with secrets masked, and exit")
	flags.StringVar(&o.readyFile, "ready-file", "", "`FILE` to write the addresses to, as JSON, once they are open")
	return cmd
}

// settingFlags adds the flags of the settings to cmd.
func (p commands) settingFlags(cmd *cobra.Command) []*config.Flag {
	settings := config.Flags()
	for _, f := range settings {
		flag := cmd.Flags().VarPF(f, f.Name, "", f.Usage)
		if f.Type() == "bool" {
			flag.NoOptDefVal = "true"
		}
		if len(f.Choices) > 0 {
			p.FixedCompletion(cmd, f.Name, f.Choices...)
		}
	}
	return settings
}

func (p commands) server(cmd *cobra.Command, o serverOptions, settings []*config.Flag) error {
	cfg, err := p.Settings(o.profile, o.configFile, settings...)
	if err != nil {
		return err
	}
	if o.printConfig {
		text, err := cfg.YAML()
		if err != nil {
			return err
		}
		p.Printf("%s", text)
		return nil
	}
	cli.OutliveReaders()
	out := node.NewLogWriter(p.Err)
	defer out.Close()
	logger, err := node.NewLog(out, cfg.Observability)
	if err != nil {
		return err
	}
	for _, key := range cfg.IneffectiveSettings() {
		logger.Warn("setting has no effect in this build", "key", key)
	}
	for _, warning := range cfg.Warnings {
		logger.Warn("part of the environment is not used", "warning", warning)
	}
	defer useProcessors(cfg.Server.Workers)()
	defer p.tuneGarbage()()
	again := node.NewReloader(cfg, logger, func() (config.Config, error) { return p.Settings(o.profile, o.configFile, settings...) })
	ctx, done := cli.OnHangup(cmd.Context(), logger.Logger, again.Reload)
	defer done()
	s, err := StartService(ctx, nil, cfg, logger)
	if errors.Is(err, etcd.ErrChanged) {
		return cli.ExitWith(cli.ExitDamaged, err)
	}
	if err != nil {
		return cli.Damaged(err)
	}
	again.Attach(s)
	defer context.AfterFunc(ctx, func() { tellManager(logger.Logger, daemon.SdNotifyStopping) })()
	return Run(ctx, p.Env, s, o.readyFile, func(context.Context) error { tellManager(logger.Logger, daemon.SdNotifyReady); return nil })
}

// StartService starts a node of this program. A nil network is that of the machine. ownSites are node.Deps.InProcessSites.
func StartService(ctx context.Context, network node.Network, cfg config.Config, log *node.Log, ownSites ...string) (*node.Service, error) {
	return node.Start(ctx, cfg, node.Deps{Log: log, Build: cli.BuildInfo(), Rehearse: rehearseInChild, Network: network, InProcessSites: ownSites})
}

// Run runs a node until it must stop. Once the node is up, serve writes the ready file, if there
// is one, and calls ready, if that is not nil. An error from either stops the node.
func Run(ctx context.Context, env *cli.Env, s *node.Service, readyFile string, ready func(ctx context.Context) error) error {
	err := s.Run(ctx, func() error {
		if err := writeReadyFile(readyFile, Readiness{Addresses: s.Addresses(), PID: os.Getpid()}); err != nil {
			return err
		}
		if ready == nil {
			return nil
		}
		return ready(ctx)
	})
	if errors.Is(err, node.ErrFault) {
		return cli.ExitWith(cli.ExitFault, err)
	}
	return err
}

// writeReadyFile writes one line of JSON atomically, unless path is empty.
func writeReadyFile(path string, content any) error {
	if path == "" {
		return nil
	}
	data, err := json.Marshal(content)
	if err != nil {
		return fmt.Errorf("encode ready file: %w", err)
	}
	if err := namedfile.Write(path, 0o644, namedfile.Bytes(append(data, '\n'))); err != nil {
		return fmt.Errorf("write ready file: %w", err)
	}
	return nil
}

// Readiness is the content of the ready file.
type Readiness struct {
	node.Addresses
	PID int `json:"pid"`
}
