package main

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
)

const defaultServer = "http://127.0.0.1:8080"

// clientFlags adds the flags of commands that call a server.
func (p *program) clientFlags(cmd *cobra.Command) *cobra.Command {
	return p.tlsFlags(p.serverFlags(cmd))
}

// serverFlags is clientFlags without the TLS flags. The TLS settings then come from the
// environment.
func (p *program) serverFlags(cmd *cobra.Command) *cobra.Command {
	servers := []string{defaultServer}
	if value := p.getenv("OPRC_SERVER"); value != "" {
		servers = strings.Split(value, ",")
	} else if here := p.kept.Contexts[p.kept.Current]; len(here.Servers) > 0 {
		servers = here.Servers
	}
	cmd.Flags().StringSliceVar(&p.servers, "server", servers, "`URL` of a node, or several, tried in turn (OPRC_SERVER, or where you signed in)")
	// Help shows the default.
	shown := cmd.Flags().Lookup("server")
	shown.DefValue = config.MaskURLs(shown.DefValue)
	p.files = clientFiles{ca: p.getenv("OPRC_CA_FILE"), cert: p.getenv("OPRC_CERT_FILE"), key: p.getenv("OPRC_KEY_FILE")}
	cmd.Flags().StringVar(&p.tokenFile, "token-file", "", "`FILE` with the token to send (OPRC_TOKEN, OPRC_TOKEN_FILE, or the token from oprc-pm login)")
	cmd.Flags().StringVar(&p.project, "project", p.getenv("OPRC_PROJECT"), "`NAME` of the project to work in (OPRC_PROJECT)")
	cmd.Flags().DurationVar(&p.timeout, "timeout", 30*time.Second, "timeout of one request, including retries")
	return cmd
}

// client creates a client from the flags.
func (p *program) client() (*client.Client, error) {
	if p.timeout <= 0 {
		return nil, usagef("--timeout must be longer than 0")
	}
	cfg := client.DefaultConfig()
	cfg.Servers = p.servers
	cfg.Timeout = p.timeout
	cfg.Project = p.project
	cfg.UserAgent = "oprc-pm/" + version()
	var err error
	if cfg.TLS, err = p.clientTLS(); err != nil {
		return nil, err
	}
	if cfg.Token, err = p.token(); err != nil {
		return nil, err
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil, usagef("--server: %v", err)
	}
	return c, nil
}
