package access

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/auth/secretfile"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// loginOptions are the flags of login.
type loginOptions struct {
	issuer, context string
	device          bool
}

func (p commands) loginCommand() *cobra.Command {
	var o loginOptions
	cmd := &cobra.Command{
		Use:   "login",
		Short: "Sign in with your account, in a browser",
		Long: `Sign in with an identity provider that the servers trust (auth.issuers). Use a browser on
this machine or, with --device, on another one. For the next 12 hours, commands to these
servers run as you, and use these servers by default. To get a role, ask an admin to run
oprc-pm access grant.`,
		Example: `  oprc-pm login --server https://pm.example.com
  oprc-pm login --device
  oprc-pm login --issuer corp --context production --server https://pm.example.com`,
		Args: cli.UsageArgs(cobra.NoArgs),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		if err := p.login(cmd.Context(), o); err != nil {
			return fmt.Errorf("login: %w", err)
		}
		return nil
	}
	p.ClientFlags(cmd)
	cmd.Flags().StringVar(&o.issuer, "issuer", "", "`NAME` of the issuer, if there are several")
	cmd.Flags().StringVar(&o.context, "context", "", "`NAME` of the context to save the login in (default: named after the first server)")
	cmd.Flags().BoolVar(&o.device, "device", false, "sign in with a browser on another device")
	return cmd
}

func (p commands) login(ctx context.Context, o loginOptions) error {
	if p.KeptErr != nil {
		return p.KeptErr // fail before the user signs in for nothing
	}
	path := client.APIPath("login")
	var doors []model.SignInIssuer
	if err := p.Ask(ctx, http.MethodGet, path, nil, &doors); err != nil {
		return err
	}
	door, err := chooseDoor(doors, o.issuer)
	if err != nil {
		return err
	}
	if door.Refusal != "" {
		return model.Errorf(model.CodeFailedPrecondition, "%s", door.Refusal)
	}
	// Check first that the token can be saved, so that the user doesn't sign in for nothing.
	if err := p.KeepContexts(func(*cli.Contexts) {}); err != nil {
		return err
	}
	tokens, err := p.signIn(ctx, door, o.device)
	if err != nil {
		return err
	}
	var t issuedToken
	if err := p.Ask(ctx, http.MethodPost, path, tokens, &t); err != nil {
		return err
	}
	name, err := p.keepLogin(o.context, t)
	if err != nil {
		return err
	}
	p.Printf("signed in as %s until %s; context %s\n", t.Principal, t.ExpiresAt.Local().Format("2006-01-02 15:04"), name)
	if p.Getenv("OPRC_TOKEN") != "" || p.Getenv("OPRC_TOKEN_FILE") != "" {
		_, _ = fmt.Fprintln(p.Err, "OPRC_TOKEN or OPRC_TOKEN_FILE is set, and is used instead of this login")
	}
	if t.Warning != "" {
		p.Warn(t.Principal, t.Warning)
	}
	if len(t.Roles)+len(t.Projects) == 0 {
		p.Errorf("%s has no role yet: an admin can give one (oprc-pm access grant viewer %s)\n", t.Principal, shell.Quote(t.Principal))
	}
	return nil
}

func chooseDoor(doors []model.SignInIssuer, name string) (model.SignInIssuer, error) {
	var names []string
	for _, d := range doors {
		if names = append(names, d.Name); d.Name == name {
			return d, nil
		}
	}
	switch {
	case len(doors) == 0:
		return model.SignInIssuer{}, cli.Usagef("the server has no issuer to sign in with (auth.issuers, client_id); use a token")
	case name != "":
		return model.SignInIssuer{}, cli.Usagef("--issuer must be %s, not %q", strings.Join(names, " or "), name)
	case len(doors) > 1:
		return model.SignInIssuer{}, cli.Usagef("there are several issuers: give --issuer %s", strings.Join(names, " or "))
	}
	return doors[0], nil
}

// signIn authenticates the user with the issuer and returns the issuer's tokens.
func (p commands) signIn(ctx context.Context, door model.SignInIssuer, device bool) (issuers.Tokens, error) {
	trusted, err := p.issuerTLS()
	if err != nil {
		return issuers.Tokens{}, err
	}
	asks := issuers.NewClient(trusted)
	defer asks.CloseIdleConnections()
	flow, err := issuers.NewFlow(ctx, door, asks)
	if err != nil {
		return issuers.Tokens{}, err
	}
	if !device {
		return p.browserLogin(ctx, flow)
	}
	return flow.SignInWithDeviceCode(ctx, func(url, code string) {
		p.Errorf("Open %s in any browser, and enter or confirm the code %s\n", url, code)
	})
}

// issuerTLS trusts the system's CAs and the CAs configured for the servers, because a company often
// uses one CA for both servers and issuer.
func (p commands) issuerTLS() (*tls.Config, error) {
	settings := &tls.Config{MinVersion: tls.VersionTLS12}
	if p.Files.CA == "" {
		return settings, nil
	}
	authorities, err := x509.SystemCertPool()
	if err != nil {
		authorities = x509.NewCertPool()
	}
	text, err := os.ReadFile(p.Files.CA)
	if err != nil {
		return nil, cli.Usagef("--ca-file: %v", err)
	}
	authorities.AppendCertsFromPEM(secretfile.PEM(text))
	settings.RootCAs = authorities
	return settings, nil
}

// keepLogin saves a token for the servers that issued it, and returns the context's name.
func (p commands) keepLogin(name string, t issuedToken) (string, error) {
	c := cli.LoginContext{Token: t.Token, Principal: t.Principal, ExpiresAt: t.ExpiresAt}
	for _, server := range p.Servers {
		c.Servers = append(c.Servers, cli.ServerName(server))
	}
	if p.Files.CA != "" {
		var err error
		if c.CAFile, err = filepath.Abs(p.Files.CA); err != nil {
			return "", fmt.Errorf("save the context: %w", err)
		}
	}
	err := p.KeepContexts(func(all *cli.Contexts) {
		if name == "" {
			name = contextName(*all, c.Servers)
		}
		all.Current, all.Contexts[name] = name, c
	})
	return name, err
}

// contextName returns the name of the context with these servers, or else the host of the first
// server.
func contextName(kept cli.Contexts, servers []string) string {
	for name, c := range kept.Contexts {
		if slices.Equal(c.Servers, servers) {
			return name
		}
	}
	if u, err := url.Parse(servers[0]); err == nil && u.Host != "" {
		return u.Host
	}
	return servers[0]
}

func (p commands) logoutCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:     "logout",
		Short:   "Sign out: revoke the login token and delete it from this machine",
		Example: `  oprc-pm logout`,
		Args:    cli.UsageArgs(cobra.NoArgs),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		here, err := p.ContextOf(p.Servers)
		if err != nil {
			return err
		}
		if here.Token == "" {
			return cli.Usagef("you are not signed in to %s", strings.Join(p.Servers, ", "))
		}
		// Use the login's token, whatever other token is configured.
		p.TokenFile, p.Shown = "", here.Token
		failed := p.Ask(cmd.Context(), http.MethodDelete, client.APIPath("login"), nil, nil)
		err = p.KeepContexts(func(all *cli.Contexts) {
			for name, c := range all.Contexts {
				if c.Token == here.Token {
					c.Token, c.Principal, c.ExpiresAt = "", "", time.Time{}
					all.Contexts[name] = c
				}
			}
		})
		if failed != nil {
			return fmt.Errorf("logout: the token is deleted here, but stays valid on the servers until %s: %w", here.ExpiresAt.Local().Format("2006-01-02 15:04"), failed)
		}
		if err != nil {
			return err
		}
		p.Printf("signed out\n")
		return nil
	}
	return p.ClientFlags(cmd)
}
