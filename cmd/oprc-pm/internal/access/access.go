package access

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

func (p commands) accessCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "access",
		Short: "Manage roles and who has them",
		Long: `Manage roles and who has them. A grant gives a role to a user, a group or a token:

  viewer     can read
  developer  can also change packages, deployments and runtime states
  operator   can also change clusters and the nodes of the control plane
  admin      can do everything, including granting roles

By default, roles are enforced for callers on other machines. With auth.mode enforce, they
are enforced for all callers.`,
		Example: `  oprc-pm access init --data-dir /var/lib/oprc-pm
  oprc-pm access grant developer token:k3v9x2m8q1za
  oprc-pm access list`,
	})
	cmd.AddCommand(p.accessInitCommand(), p.accessGrantCommand(), p.accessRevokeCommand(), p.accessListCommand())
	return cmd
}

func (p commands) accessInitCommand() *cobra.Command {
	name := "first admin"
	cmd := &cobra.Command{
		Use:   "init",
		Short: "Create the first admin (run this on a node's machine)",
		Long: `Create the first admin and print its token. The command connects to the socket in the
data directory of a node that runs on this machine. All nodes must run a release that
supports tokens. By default, only callers on other machines need a token.
To recover tokens from a backup, restore it before you run this command.`,
		Example: `  oprc-pm access init --data-dir /var/lib/oprc-pm > admin.token
  OPRC_TOKEN_FILE=admin.token oprc-pm access list --server https://pm.example.com`,
		Args: cli.UsageArgs(cobra.NoArgs),
	}
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		p.OwnNode(cmd)
		return p.issueToken(cmd.Context(), "access init", client.APIPath("access", "tokens"), map[string]any{"name": name, "role": model.RoleAdmin, "first": true})
	}
	p.OwnerFlags(cmd)
	cmd.Flags().StringVar(&name, "name", name, "display name of the token")
	return cmd
}

func (p commands) accessGrantCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "grant ROLE WHO",
		Short: "Grant a role",
		Long: `Grant the role viewer, publisher, developer, releaser, operator or admin. WHO is token:ID,
ISSUER:SUBJECT, or group/ISSUER:GROUP for all members of a group. You can't grant a role that
has more rights than your own. With --project the role applies only in that project.`,
		Example: `  oprc-pm access grant developer token:k3v9x2m8q1za
  oprc-pm access grant developer token:k3v9x2m8q1za --project web
  oprc-pm access grant viewer group/corp:staff`,
		Args: cli.UsageArgs(cobra.ExactArgs(2)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		g := p.grantOf(args[0], args[1])
		if err := p.Ask(cmd.Context(), http.MethodPost, client.APIPath("access", "grants"), map[string]any{"role": g.Role, "principal": g.Principal, "group": g.Group, "project": p.Project}, &g); err != nil {
			return fmt.Errorf("access grant: %w", err)
		}
		p.Printf("%s is %s%s\n", g.Subject(), g.Role, where(g))
		return nil
	}
	return p.OwnerFlags(cmd)
}

func (p commands) accessRevokeCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "revoke ROLE WHO",
		Short: "Revoke a role",
		Long: `Revoke a role. Give ROLE and WHO as access list shows them. When the command returns,
the change is in effect on all nodes. To revoke the token itself, use token revoke.`,
		Example: `  oprc-pm access revoke developer token:k3v9x2m8q1za`,
		Args:    cli.UsageArgs(cobra.ExactArgs(2)),
	}
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		g := p.grantOf(args[0], args[1])
		if err := p.Ask(cmd.Context(), http.MethodDelete, client.APIPath("access", "grants", g.ID()), nil, nil); err != nil {
			if client.IsNotFound(err) {
				return cli.ExitWith(cli.ExitNotFound, fmt.Errorf("access revoke: %s is not %s%s", g.Subject(), g.Role, where(g)))
			}
			return fmt.Errorf("access revoke: %w", err)
		}
		p.Printf("%s is not %s%s any more\n", g.Subject(), g.Role, where(g))
		return nil
	}
	return p.OwnerFlags(cmd)
}

// groupPrefix marks a group name in places that also accept principals.
const groupPrefix = "group/"

// where names the scope of a grant. It names all projects too, because an empty OPRC_PROJECT leads
// there.
func where(g model.Grant) string {
	if g.Project == model.AllProjects {
		return " in all projects"
	}
	return " in project " + g.Project
}

func (p commands) grantOf(role, who string) model.Grant {
	g := model.Grant{Role: model.Role(strings.ToLower(role)), Project: cmp.Or(p.Project, model.AllProjects), Principal: who}
	if name, isGroup := strings.CutPrefix(who, groupPrefix); isGroup {
		g.Principal, g.Group = "", name
	}
	return g
}

func (p commands) accessListCommand() *cobra.Command {
	cmd := &cobra.Command{
		Use:   "list",
		Short: "List who has which role",
		Example: `  oprc-pm access list
  oprc-pm access list -o json`,
	}
	return cli.ListCommand(p.Env, cmd, client.APIPath("access", "grants"), []string{"WHO", "ROLE", "AGE", "BY"}, p.grantRow)
}

func (p commands) grantRow(g cli.Grant) []string {
	by := g.CreatedBy
	if g.ManagedBy == model.ManagedByConfig {
		by = "auth.grants_file"
	}
	who := g.Principal
	if g.Group != "" {
		who = groupPrefix + g.Group
	}
	role := string(g.Role)
	if g.Project != model.AllProjects {
		role += where(g.Grant)
	}
	return []string{who, role, cli.Age(p.Now(), &g.CreatedAt), by}
}

// issuedToken is a token as the server returns it. The secret, Token, is returned only once.
type issuedToken struct {
	ID        string       `json:"id"`
	Name      string       `json:"name"`
	Principal string       `json:"principal"`
	Roles     []model.Role `json:"roles"`
	// Projects are the roles that apply in a single project.
	Projects  map[string]model.Role `json:"projects,omitempty"`
	ExpiresAt time.Time             `json:"expires_at"`
	Rotating  bool                  `json:"rotating"`
	CreatedAt time.Time             `json:"created_at"`
	CreatedBy string                `json:"created_by"`
	Token     string                `json:"token,omitempty"`
	Warning   string                `json:"warning,omitempty"`
}

// issueToken requests a new secret and prints it.
func (p commands) issueToken(ctx context.Context, verb, path string, body any) error {
	var t issuedToken
	if err := p.Ask(ctx, http.MethodPost, path, body, &t); err != nil {
		return fmt.Errorf("%s: %w", verb, err)
	}
	p.printToken(t)
	return nil
}
