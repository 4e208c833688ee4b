package auth

import (
	"maps"
	"slices"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// sessionAnswer tells a client its identity and rights, so that it offers only actions that are
// allowed.
type sessionAnswer struct {
	// Principal is empty if callers are not authenticated.
	Principal string     `json:"principal"`
	Role      model.Role `json:"role"`
	// SignedIn is true if a cookie identifies the caller. Signing out ends that session.
	SignedIn bool `json:"signed_in"`
	// Projects lists the caller's projects, if the caller has no role for all projects. Other
	// projects are hidden.
	Projects []string `json:"projects,omitempty"`
	// RequiredRoles maps each kind of resource that the caller may not change to the lowest role that may change it.
	RequiredRoles map[string]model.Role `json:"needs"`
	// RequiredRolesIn has the same for each project in which the caller has a role of its own, and under
	// model.AllProjects for any other project.
	RequiredRolesIn map[string]map[string]model.Role `json:"needs_in,omitempty"`
}

// changeable lists the kinds of resources for which Session reports whether the caller may change them.
var changeable = map[string]access.Resource{
	"packages": access.Packages, "deployments": access.Deployments, "clusters": access.Clusters, "nodes": access.Nodes, "backups": access.Backups, "publications": access.Publications,
	"state": access.State, "releases": access.Releases,
}

// Session answers GET /api/v1/session.
func Session(rq web.Request) error {
	answer := sessionAnswer{RequiredRoles: map[string]model.Role{}}
	caller := web.CallerOf(rq.Ctx)
	if caller != nil {
		answer.Principal, answer.Role, answer.SignedIn = caller.Principal, caller.Role, rq.UsesCookieAuth()
	}
	if rq.Node.IsTenant(caller) {
		answer.Projects = slices.Sorted(maps.Keys(caller.Projects))
	}
	if web.AuthMode(rq) == config.AuthEnforce && caller != nil {
		for kind, resource := range changeable {
			if !caller.Rights.Has(resource, access.Write) && !web.AllowedInAnyProject(caller, resource, access.Write) {
				answer.RequiredRoles[kind] = access.LowestRoleWith(resource, access.Write)
			}
		}
		answer.RequiredRolesIn = map[string]map[string]model.Role{model.AllProjects: requiredRoles(caller.Rights)}
		for project, rights := range caller.Projects {
			answer.RequiredRolesIn[project] = requiredRoles(caller.Rights, rights)
		}
	}
	return rq.AnswerValue(answer)
}

// requiredRoles returns the lowest role for each kind of change that none of the sets of rights allows.
func requiredRoles(sets ...access.Set) map[string]model.Role {
	roles := map[string]model.Role{}
	for kind, resource := range changeable {
		if !slices.ContainsFunc(sets, func(rights access.Set) bool { return rights.Has(resource, access.Write) }) {
			roles[kind] = access.LowestRoleWith(resource, access.Write)
		}
	}
	return roles
}
