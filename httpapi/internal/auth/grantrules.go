package auth

import (
	"cmp"
	"strings"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// The admin of a project may grant roles in that project, and create and revoke the project's tokens. Grants and tokens
// of other projects, or for all projects, are hidden from that admin.
//
// A token that belongs to a project can have roles only in that project, no matter who grants them. So a project's
// admin who takes over such a token, for example by rotating its secret, gains no further rights, now or later.

// callerIn returns the request's caller, with the rights that the caller has in the state that r reads.
func callerIn(rq web.Request, r storage.Reader) (*identity.Caller, error) {
	c, err := rq.Node.Authenticator.RecheckInView(r, web.CallerOf(rq.Ctx))
	if identity.IsCredentialRejected(err) {
		err = web.Unauthenticated(err)
	}
	return c, err
}

// managesAccess reports whether a caller manages access rights in a project, or in all projects.
func managesAccess(c *identity.Caller, project string) bool {
	return c.Rights.Has(access.Access, access.Write) || model.ValidProject(project) && c.Projects[project].Has(access.Access, access.Write)
}

// projectOrDefault returns project if it is not empty. Otherwise it returns the only project in which the caller is an
// admin, or all projects if the caller is an admin of all. An admin of several projects must name one.
func projectOrDefault(c *identity.Caller, project string) (string, error) {
	if project != "" {
		return project, nil
	}
	if managesAccess(c, model.AllProjects) {
		return model.AllProjects, nil
	}
	for name := range c.Projects {
		if !managesAccess(c, name) {
			continue
		}
		if project != "" {
			return "", web.InvalidField("project", "choose a project with --project: %s is admin of several", c.Principal)
		}
		project = name
	}
	return cmp.Or(project, model.AllProjects), nil
}

// checkMayGrant refuses to grant a role with more rights than the caller has in that project.
func checkMayGrant(c *identity.Caller, role model.Role, project string) error {
	if c.Rights.MayGrant(role) || model.ValidProject(project) && (c.Rights|c.Projects[project]).MayGrantInProject(role) {
		return nil
	}
	if len(c.Projects) > 0 {
		return model.Errorf(model.CodeForbidden, "%s cannot grant the role %s %s", c.Principal, role, describeScope(project))
	}
	return model.Errorf(model.CodeForbidden, "%s cannot grant the role %s, which has more rights than %s", c.Principal, role, cmp.Or(string(c.Role), "nothing"))
}

func describeScope(project string) string {
	if project == model.AllProjects {
		return "for all projects"
	}
	return "in project " + project
}

// staysInProject refuses a grant that would give a token of one project a role outside that project.
func staysInProject(r storage.Reader, g model.Grant) error {
	id, isToken := strings.CutPrefix(g.Principal, model.TokenPrincipal(""))
	if !isToken {
		return nil
	}
	t, there, err := storage.ReadToken(r, id)
	if err != nil || !there || t.Project == "" || t.Project == g.Project {
		return err
	}
	return model.Errorf(model.CodeConflict, "%s belongs to one project, whose admins may take it over, so it cannot get a role elsewhere: create another token for that", g.Principal)
}

// checkMayChangeToken refuses to change a token that the caller may not see, or that has more rights than the caller.
// grants must be the list of all stored grants.
func checkMayChangeToken(c *identity.Caller, t model.AccessToken, grants []model.Grant) error {
	if !managesAccess(c, model.AllProjects) && (t.Project == "" || !managesAccess(c, t.Project)) {
		return model.Errorf(model.CodeNotFound, "token %q does not exist", t.ID)
	}
	for _, g := range grants {
		if g.Group != "" || g.Principal != t.Principal() {
			continue
		}
		if err := checkMayGrant(c, g.Role, g.Project); err != nil {
			return err
		}
	}
	if role := access.GlobalAccessOf(grants, t.Principal(), t.Groups...).Role; role != "" {
		return checkMayGrant(c, role, model.AllProjects)
	}
	return nil
}
