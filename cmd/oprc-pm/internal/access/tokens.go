package access

import (
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/namedfile"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) tokenCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "token",
		Short: "Create and revoke API tokens",
		Long: `Create and revoke the tokens that programs send to the API. oprc-pm reads its own token
from --token-file, OPRC_TOKEN or OPRC_TOKEN_FILE, in this order.`,
		Example: `  oprc-pm token create ci --role developer > ci.token
  oprc-pm token list`,
	})
	cmd.AddCommand(p.tokenCreateCommand(), p.tokenListCommand(), p.tokenRotateCommand(), p.tokenRevokeCommand())
	return cmd
}

func (p commands) tokenCreateCommand() *cobra.Command {
	var role, file string
	lifetime := 90 * 24 * time.Hour
	cmd := &cobra.Command{
		Use:   "create NAME",
		Short: "Create a token and print it",
		Long: `Create a token and print it, and nothing else, to standard output. It is shown only this
once and is not stored anywhere. NAME is a display name. Without --role the token has no
rights until you run access grant.

With --grants-file no server is called. The command writes a file for the setting
auth.grants_file, so that an installation has an admin from its first start.`,
		Example: `  oprc-pm token create ci --role developer > ci.token
  oprc-pm token create web-ci --role developer --project web > web.token
  oprc-pm token create nightly --role viewer --ttl 720h
  oprc-pm token create admin --role admin --grants-file grants.yaml > admin.token`,
		Args: cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		if file != "" && cmd.Flags().Changed("project") && p.Project != model.AllProjects {
			return cli.Usagef("--project does not apply to --grants-file, whose roles apply in all projects: create a project's token at a server")
		}
		if file != "" {
			return p.writeGrants(file, args[0], strings.ToLower(role), lifetime)
		}
		return p.issueToken(cmd.Context(), "token create", client.APIPath("access", "tokens"), map[string]any{
			"name": args[0], "role": strings.ToLower(role), "ttl": lifetime.String(), "project": p.Project,
		})
	}
	p.OwnerFlags(cmd)
	cmd.Flags().StringVar(&role, "role", "", "viewer, publisher, developer, releaser, operator or admin")
	cmd.Flags().StringVar(&file, "grants-file", "", "write a new `FILE` for auth.grants_file instead of calling a server")
	cmd.Flags().DurationVar(&lifetime, "ttl", lifetime, "how long the token is valid")
	p.FixedCompletion(cmd, "role", "viewer", "publisher", "developer", "operator", "admin")
	return cmd
}

func (p commands) tokenListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List the tokens, without their secrets",
		Example: `  oprc-pm token list
  oprc-pm token list -o json`,
	}
	return cli.ListCommand(p.Env, cmd, client.APIPath("access", "tokens"), []string{"ID", "NAME", "ROLES", "ENDS", "AGE", "BY"}, p.tokenRow)
}

func (p commands) tokenRow(t issuedToken) []string {
	ends := "expired"
	if left := t.ExpiresAt.Sub(p.Now()); left > 0 {
		ends = "in " + cli.HumanDuration(left)
	}
	return []string{t.ID, t.Name, joinRoles(t.Roles, t.Projects), ends, cli.Age(p.Now(), &t.CreatedAt), t.CreatedBy}
}

func joinRoles(roles []model.Role, projects map[string]model.Role) string {
	names := make([]string, 0, len(roles))
	for _, r := range roles {
		names = append(names, string(r))
	}
	for _, project := range slices.Sorted(maps.Keys(projects)) {
		names = append(names, string(projects[project])+" in "+project)
	}
	return strings.Join(names, ",")
}

func (p commands) tokenRotateCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "rotate ID",
		Short: "Give a token a new secret, and print it",
		Long: `Give a token a new secret and print it. The token keeps its rights, and its lifetime starts
again with the same length. The old secret stays valid for 24 hours, so that programs can
switch over. Another rotation revokes it at once.`,
		Example: `  oprc-pm token rotate k3v9x2m8q1za > ci.token`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		return p.issueToken(cmd.Context(), "token rotate", client.APIPath("access", "tokens", tokenID(args[0]), "rotate"), nil)
	}
	return p.OwnerFlags(cmd)
}

func (p commands) tokenRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke ID",
		Short: "Revoke a token and all its roles",
		Long: `Revoke a token and all its roles. When the command returns, no node accepts the token.
The one exception is a node that is cut off from the others: it still accepts the token
for reads with ?consistency=stale.`,
		Example: `  oprc-pm token revoke k3v9x2m8q1za`,
		Args:    cli.UsageArgs(cobra.ExactArgs(1)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		var t issuedToken
		if err := p.Ask(cmd.Context(), http.MethodDelete, client.APIPath("access", "tokens", tokenID(args[0])), nil, &t); err != nil {
			return fmt.Errorf("token revoke: %w", err)
		}
		p.Printf("%s is revoked, with its roles in all projects\n", t.Principal)
		return nil
	}
	return p.OwnerFlags(cmd)
}

// tokenID accepts a token's id or its principal, and returns the id.
func tokenID(name string) string { return strings.TrimPrefix(name, "token:") }

// writeGrants creates a token without a server, and writes a new file for auth.grants_file that
// lists it.
func (p commands) writeGrants(path, name, role string, lifetime time.Duration) error {
	t, token, err := identity.Issue(name, "", lifetime, p.Now())
	if err != nil {
		return err
	}
	file := config.GrantsFile{Tokens: []config.FileToken{{ID: t.ID, Name: name, SHA256: t.Secrets[0].SHA256, ExpiresAt: t.ExpiresAt}}}
	issued := issuedToken{Principal: t.Principal(), ExpiresAt: t.ExpiresAt, Token: token}
	if role != "" {
		if !model.Role(role).Valid() {
			return cli.Usagef("--role must be one of %s", model.RoleNames())
		}
		file.Grants = []config.FileGrant{{Principal: t.Principal(), Role: role}}
		issued.Roles = []model.Role{model.Role(role)}
	}
	text, err := file.YAML()
	if err != nil {
		return err
	}
	err = namedfile.WriteNew(path, 0o644, namedfile.Bytes(text))
	if errors.Is(err, fs.ErrExist) || errors.Is(err, fs.ErrNotExist) {
		return cli.Usagef("%v: name a new file", err)
	} else if err != nil {
		return fmt.Errorf("write the grants: %w", err)
	}
	p.printToken(issued)
	return nil
}

// printToken prints only the new token to standard output, so that it can be redirected to a file.
// The explanation goes to standard error.
func (p commands) printToken(t issuedToken) {
	p.Printf("%s\n", t.Token)
	p.Errorf("%s is valid until %s, and %s. It is shown only now: keep it as a secret.\n",
		t.Principal, t.ExpiresAt.UTC().Format("2006-01-02"), t.scope())
}

// scope says which roles a token has, and where.
func (t issuedToken) scope() string {
	var held []string
	for _, role := range t.Roles {
		held = append(held, string(role)+where(model.Grant{Project: model.AllProjects}))
	}
	for _, project := range slices.Sorted(maps.Keys(t.Projects)) {
		held = append(held, string(t.Projects[project])+where(model.Grant{Project: project}))
	}
	if len(held) == 0 {
		return "has no role"
	}
	return "is " + strings.Join(held, " and ")
}
