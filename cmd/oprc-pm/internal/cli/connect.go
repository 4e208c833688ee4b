package cli

import (
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
)

const DefaultServer = "http://127.0.0.1:8080"

// ClientFlags adds the flags of commands that call a server.
func (p *Env) ClientFlags(cmd *cobra.Command) *cobra.Command {
	return p.tlsFlags(p.ServerFlags(cmd))
}

// ServerFlags is ClientFlags without the TLS flags. The TLS settings then come from the
// environment.
func (p *Env) ServerFlags(cmd *cobra.Command) *cobra.Command {
	servers := []string{DefaultServer}
	if value := p.Getenv("OPRC_SERVER"); value != "" {
		servers = strings.Split(value, ",")
	} else if here := p.kept.Contexts[p.kept.Current]; len(here.Servers) > 0 {
		servers = here.Servers
	}
	cmd.Flags().StringSliceVar(&p.Servers, "server", servers, "`URL` of a node, or several, tried in turn (OPRC_SERVER, or where you signed in)")
	// Help shows the default.
	shown := cmd.Flags().Lookup("server")
	shown.DefValue = config.MaskURLs(shown.DefValue)
	p.Files = clientFiles{CA: p.Getenv("OPRC_CA_FILE"), cert: p.Getenv("OPRC_CERT_FILE"), key: p.Getenv("OPRC_KEY_FILE")}
	cmd.Flags().StringVar(&p.TokenFile, "token-file", "", "`FILE` with the token to send (OPRC_TOKEN, OPRC_TOKEN_FILE, or the token from oprc-pm login)")
	cmd.Flags().StringVar(&p.Project, "project", p.Getenv("OPRC_PROJECT"), "`NAME` of the project to work in (OPRC_PROJECT)")
	cmd.Flags().DurationVar(&p.Timeout, "timeout", 30*time.Second, "timeout of one request, including retries")
	return cmd
}

// Client creates a client from the flags.
func (p *Env) Client() (*client.Client, error) {
	if p.Timeout <= 0 {
		return nil, Usagef("--timeout must be longer than 0")
	}
	cfg := client.DefaultConfig()
	cfg.Servers = p.Servers
	cfg.Timeout = p.Timeout
	cfg.Project = p.Project
	cfg.Dial = p.Dial
	cfg.OnTokenWarning = p.warnOfToken
	cfg.Progress = func(text string) { p.Errorf("%s\n", Cell(text)) }
	cfg.UserAgent = "oprc-pm/" + Version()
	var err error
	if cfg.TLS, err = p.ClientTLS(); err != nil {
		return nil, err
	}
	if cfg.Token, err = p.Token(); err != nil {
		return nil, err
	}
	c, err := client.New(cfg)
	if err != nil {
		return nil, Usagef("--server: %v", err)
	}
	return c, nil
}

// WithClient calls use with a client, and closes the client afterwards.
func (p *Env) WithClient(use func(*client.Client) error) error {
	c, err := p.Client()
	if err != nil {
		return err
	}
	defer c.Close()
	return use(c)
}
