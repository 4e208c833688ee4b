package serve

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/crm/kube"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/edge/agent"
	"github.com/oprc/oprc-pm/internal/node"
)

// agentOptions are the flags of agent.
type agentOptions struct {
	cluster, crmURL, kubeconfig, caFile, dir, addr string
	servers                                        []string
}

func (p commands) agentCommand() *cobra.Command {
	var o agentOptions
	cmd := &cobra.Command{
		Use:   "agent --cluster NAME --server URL",
		Short: "Connect a site to the control plane, from behind NAT",
		Long: `Run at a site, and dial out to the control plane, until stopped. The control plane then
reaches the site's CRM and Kubernetes through this connection, and nothing else there.
The agent also keeps the site's modules, so that classes can start while it is offline.

oprc-pm clusters join prints the manifests that run this command in a pod. The agent
honours HTTPS_PROXY.`,
		Example: `  oprc-pm clusters join edge-1 --namespace oaas | kubectl --context edge-1 apply -f -
  oprc-pm agent --cluster edge-1 --server https://pm.example.com --token-file token --kubeconfig kubeconfig --modules-addr 10.0.0.5:8090`,
		Args: cli.UsageArgs(cobra.NoArgs),
		RunE: func(cmd *cobra.Command, _ []string) error { return p.agent(cmd.Context(), o) },
	}
	cmd.AddCommand(p.awaitCommand(), p.guardCommand(), p.agentUpgradeCommand())
	return p.agentFlags(&o, cmd)
}

// agentFlags declares the flags of an agent. Make a new setting a variable: an upgrade may go back to an image that
// refuses an unknown flag.
func (p commands) agentFlags(o *agentOptions, cmd *cobra.Command) *cobra.Command {
	f := cmd.Flags()
	f.StringVar(&o.cluster, "cluster", "", "`NAME` of the site's cluster")
	f.StringSliceVar(&o.servers, "server", nil, "`URL` of the control plane, or several, tried in turn")
	f.StringVar(&p.TokenFile, "token-file", "", "`FILE` with the site's token (OPRC_TOKEN, OPRC_TOKEN_FILE)")
	f.StringVar(&o.caFile, "ca-file", p.Getenv("OPRC_CA_FILE"), "`FILE` with CA certificates, in addition to the system's (OPRC_CA_FILE)")
	f.StringVar(&o.crmURL, "crm-url", agent.DefaultCRMURL, "`URL` of the site's CRM")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "kubeconfig `FILE` whose context names the CRM's namespace (default: the pod's service account)")
	f.StringVar(&o.dir, "modules-dir", "oprc-pm-agent", "`DIR` for the modules, and for the CA certificates that the agent learns")
	f.StringVar(&o.addr, "modules-addr", "127.0.0.1:8090", "`HOST:PORT` that serves the modules; outside a pod, data grids get this address")
	return cmd
}

func (p commands) textLogger() *slog.Logger {
	return slog.New(slog.NewTextHandler(p.Err, &slog.HandlerOptions{ReplaceAttr: node.MaskAttr}))
}

func (p commands) agent(ctx context.Context, o agentOptions) error {
	cfg, err := p.agentConfig(o)
	if err != nil {
		return err
	}
	if cfg.ModuleListener, err = node.ListenTCP(ctx, o.addr); err != nil {
		return fmt.Errorf("--modules-addr: %w", err)
	}
	return agent.Run(ctx, cfg)
}

// agentConfig returns all settings but Modules.
func (p commands) agentConfig(o agentOptions) (cfg agent.Config, err error) {
	if o.cluster == "" || len(o.servers) == 0 || cmp.Or(p.TokenFile, p.Getenv("OPRC_TOKEN"), p.Getenv("OPRC_TOKEN_FILE")) == "" {
		return cfg, cli.Usagef("--cluster, --server and --token-file are required; oprc-pm clusters join prints manifests that have them")
	}
	for _, server := range o.servers {
		if _, err := agent.ValidateServerURL(server); err != nil {
			return cfg, cli.Usagef("--server: %v", err)
		}
	}
	cfg = agent.Config{Cluster: o.cluster, Version: cli.Version(), Servers: o.servers, ReadToken: p.Token, Dir: o.dir, Logger: p.textLogger()}
	if cfg.CRMAddr, err = agent.CRMAddr(o.crmURL); err != nil {
		return cfg, cli.Usagef("--crm-url: %v", err)
	}
	if cfg.Token, err = p.Token(); err != nil {
		if cfg.Token = agent.LastToken(o.dir); cfg.Token == "" {
			return cfg, err
		}
		cfg.Logger.Warn("the agent uses its former token", "err", err)
	}
	if o.caFile != "" {
		if cfg.Authorities, err = readAuthorities(o.caFile, cfg.Logger); err != nil {
			return cfg, cli.Usagef("--ca-file: %v", err)
		}
	}
	cfg.Kubernetes, err = kube.Open(kube.Config{Kubeconfig: o.kubeconfig, NoProxy: true})
	return cfg, err
}

// readAuthorities returns the certificates of a file in PEM form. It only warns of a file without any, because the
// authorities of the system, or those that the agent has learned, may suffice.
func readAuthorities(path string, logger *slog.Logger) ([]byte, error) {
	content, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	authorities := secretfile.PEM(content)
	if secretfile.Text(content) != "" && !x509.NewCertPool().AppendCertsFromPEM(authorities) {
		logger.Warn("--ca-file holds no certificate in PEM or DER form", "file", path)
	}
	return authorities, nil
}
