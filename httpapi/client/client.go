package client

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	core "github.com/oprc/oprc-pm/internal/client"
)

// Config holds the servers to call and the credentials to use. The zero value calls a node on this
// machine, at http://127.0.0.1:8080.
type Config struct {
	// Servers are the URLs of nodes, or of a proxy in front of them. Any node works. If there are
	// several, the client tries the others when one fails. unix://PATH is the socket of a node on
	// this machine.
	Servers []string
	// Token identifies the caller; nil means anonymous. It is sent only to https:// servers and to
	// servers on this machine.
	Token TokenSource
	// Project is the project for new packages. Empty means the caller's own project.
	Project string

	// CAFile holds the certificate authorities for the servers; empty means the system's. CertFile
	// and KeyFile are presented to servers that ask for a client certificate. The files are
	// reloaded when they are replaced.
	CAFile, CertFile, KeyFile string
	// TLS is for settings that CAFile, CertFile and KeyFile cannot express. It applies only if all three are empty.
	TLS *tls.Config
	// HTTP replaces the HTTP client that this package would create. The TLS settings above do not
	// apply to it.
	HTTP *http.Client

	// UserAgent identifies the calling program to servers.
	UserAgent string
	// Timeout limits a call, including its retries; 0 means 30 s. For a call that waits, the
	// waiting time is added.
	Timeout time.Duration
	// AttemptTimeout is how long to wait for one server before trying the next; 0 means 15 s.
	AttemptTimeout time.Duration
}

// Client calls the control plane. Its fields group the calls by resource.
type Client struct {
	Packages      Packages
	Deployments   Deployments
	Clusters      Clusters
	Records       Records
	RuntimeStates RuntimeStates
	Projects      Projects
	Grants        Grants
	Tokens        Tokens
	Modules       Modules
	Objects       Objects
	Backups       Backups
	Webhooks      Webhooks
	Nodes         Nodes

	core *core.Client
}

// New returns a client. It does not connect yet.
func New(cfg Config) (*Client, error) {
	inner := core.DefaultConfig()
	if len(cfg.Servers) > 0 {
		inner.Servers = cfg.Servers
	}
	inner.TokenSource, inner.Project, inner.HTTP, inner.TLS = cfg.Token, cfg.Project, cfg.HTTP, cfg.TLS
	inner.UserAgent = cmp.Or(cfg.UserAgent, "oprc-pm-go")
	inner.Timeout = cmp.Or(cfg.Timeout, inner.Timeout)
	inner.AttemptTimeout = cmp.Or(cfg.AttemptTimeout, inner.AttemptTimeout)
	inner.TrustHint = "set Config.CAFile to the file of its certificate authority"
	if cfg.CAFile != "" || cfg.CertFile != "" || cfg.KeyFile != "" {
		if err := trustFiles(&inner, cfg); err != nil {
			return nil, err
		}
	}
	made, err := core.New(inner)
	if err != nil {
		return nil, err
	}
	c := &Client{core: made}
	c.Packages, c.Deployments, c.Clusters, c.Records = Packages{c}, Deployments{c}, Clusters{c}, Records{c}
	c.RuntimeStates, c.Projects, c.Grants, c.Tokens = RuntimeStates{c}, Projects{c}, Grants{c}, Tokens{c}
	c.Modules, c.Objects, c.Backups, c.Webhooks, c.Nodes = Modules{c}, Objects{c}, Backups{c}, Webhooks{c}, Nodes{c}
	return c, nil
}

// Close drops idle connections.
func (c *Client) Close() { c.core.Close() }

// trustFiles makes every new connection use the current content of cfg.CAFile, cfg.CertFile and cfg.KeyFile.
func trustFiles(inner *core.Config, cfg Config) error {
	if cfg.CertFile == "" && cfg.KeyFile != "" {
		return errors.New("Config.KeyFile needs Config.CertFile")
	}
	files := secretfile.NewTLS(secretfile.TLSConfig{
		CAFile: cfg.CAFile, RequireCA: true, CertFile: cfg.CertFile, KeyFile: cfg.KeyFile,
	}, slog.New(slog.DiscardHandler))
	state, err := files.State()
	if err != nil {
		return fmt.Errorf("Config.CAFile, CertFile and KeyFile: %w", err)
	}
	inner.TLS = state.Config // through a proxy
	inner.DialTLS = func(ctx context.Context, network, addr string) (net.Conn, error) {
		state, err := files.State()
		if err != nil {
			return nil, err
		}
		config := state.Config.Clone()
		if config.ServerName, _, err = net.SplitHostPort(addr); err != nil {
			return nil, err
		}
		return (&tls.Dialer{Config: config}).DialContext(ctx, network, addr)
	}
	return nil
}
