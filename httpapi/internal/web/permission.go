package web

import (
	"maps"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// challenge tells clients how to authenticate.
const challenge = `Bearer realm="oprc-pm"`

// Reasons for refusing a caller. They are the keys of Counters.Refusals, and the values of the metric label "why".
const (
	RefusalNoCredentials  = "no_credentials"
	RefusalBadCredentials = "bad_credentials"
	RefusalPlainHTTP      = "plain_http"
	RefusalNoPermission   = "no_right"
)

// SetAuthChallenge sets the WWW-Authenticate header. shown is true if the request had credentials: the header then
// calls them invalid, and the login cookie is deleted if it was the credential.
func (rq Request) SetAuthChallenge(shown bool) {
	value := challenge
	if shown {
		value += `, error="invalid_token"`
		rq.dropCookie()
	}
	rq.Ctx.Response.Header.Set(fasthttp.HeaderWWWAuthenticate, value)
}

// Unauthenticated returns the error for a caller whose credential is missing or not valid.
func Unauthenticated(err error) error {
	return &model.Error{Code: model.CodeUnauthenticated, Message: err.Error(), Err: err}
}

// Authorize returns an error if the caller has no permission to call the route. An object that the caller may not read
// is reported as not found.
func (rq Request) Authorize(c *identity.Caller, r *ServedRoute) error {
	if mayCall(c, r) {
		return nil
	}
	if r.Scope == access.ScopeOne && r.Verb == access.Read && r.Resource != access.Logs && r.Resource != access.Objects { // a viewer sees the deployment
		return rq.missing(r)
	}
	needed := access.LowestRoleWith(r.Resource, r.Verb)
	who := "has no role"
	switch {
	case c.Role != "":
		who = "has the role " + string(c.Role)
	case len(c.Projects) > 0:
		who = "has roles in single projects only"
	}
	return model.Errorf(model.CodeForbidden, "this needs the role %s, and %s %s: an admin can give it (oprc-pm access grant %s %s%s)",
		needed, c.Principal, who, needed, shell.Quote(c.Principal), rq.projectFlag(c, r))
}

// projectFlag returns " --project NAME" for the command `oprc-pm access grant` that the error of Authorize suggests, or
// "" if a role in one project is not enough for the route. Without the flag, the suggested grant would apply to all
// projects.
func (rq Request) projectFlag(c *identity.Caller, r *ServedRoute) string {
	project := string(rq.Ctx.Request.Header.Peek(HeaderProject))
	if project == "" && len(c.Projects) > 0 {
		project = slices.Min(slices.Collect(maps.Keys(c.Projects)))
	}
	if !r.Has(ForTenants) || !model.ValidProject(project) || !access.ProjectRightsOf(access.LowestRoleWith(r.Resource, r.Verb)).Has(r.Resource, r.Verb) {
		return ""
	}
	return " --project " + project
}
