// Package access defines who may do what: the rights of each role, and the rights that follow from a caller's grants.
// Rights only add up. There are no deny rules, patterns or prefixes. Anything that the variable roles does not allow is
// refused.
//
// The package is pure: no I/O, no clock, no state. internal/auth/identity determines who the caller is.
package access

import (
	"slices"

	"github.com/oprc/oprc-pm/model"
)

// Resource is the object of an action.
type Resource uint8

const (
	// Public is open to everyone, authenticated or not: probes and the API description.
	Public Resource = iota
	// Packages include their classes and functions.
	Packages
	// Deployments include their units, revisions, plans and events.
	Deployments
	RuntimeStates
	Clusters
	// Nodes are the servers of the control plane.
	Nodes
	Metrics
	// Backups covers scheduled backups: listing them, and running an extra one.
	Backups
	// State covers the whole state of the control plane: saving it to a file and restoring it.
	State
	// Access covers the access rights themselves.
	Access
	// Diagnostics covers a node's settings, log lines and profiles.
	Diagnostics
	// Logs are the logs of the deployments' pods. They may contain user data.
	Logs
	// Objects are the objects in the deployments' data grids, whether they are accessed directly or through the
	// platform's gateway.
	Objects
	// Kubernetes is the whole Kubernetes API of each site that has opted in to such access.
	Kubernetes
	// Publications are files of objects, such as a price list, that are delivered to the sites of a deployment.
	Publications
	// Releases are all changes of protected deployments, and the use of their objects and logs.
	Releases
	resources
)

// Verb is the kind of action.
type Verb uint8

const (
	Read Verb = iota
	// Write covers every change.
	Write
	verbs
)

// Scope describes how many objects a request concerns.
type Scope uint8

const (
	// ScopeGlobal is for objects that belong to no project. It requires a grant for all projects.
	ScopeGlobal Scope = iota
	// ScopeOne is for a request about the single document that its path names.
	ScopeOne
	// ScopeMany is for a request about all documents that the caller may read.
	ScopeMany
)

// Set is a set of rights, a bit for each resource and verb.
type Set uint32

func right(resource Resource, verb Verb) Set { return 1 << (uint(resource)*uint(verbs) + uint(verb)) }

// Compile-time check that the bits fit in a Set.
var _ [32 - uint(resources)*uint(verbs)]struct{}

// Has reports whether a right is in the set.
func (s Set) Has(resource Resource, verb Verb) bool {
	return resource == Public || s&right(resource, verb) != 0
}

// AllRights is the set of all rights.
const AllRights = ^Set(0)

// roles lists the rights that each role adds to those of the previous role. inProject applies
// wherever the role is granted, and everywhere applies only if it is granted for all projects.
var roles = []struct {
	role                  model.Role
	inProject, everywhere Set
}{
	{
		role:       model.RoleViewer,
		inProject:  right(Packages, Read) | right(Deployments, Read) | right(RuntimeStates, Read) | right(Clusters, Read),
		everywhere: right(Nodes, Read) | right(Metrics, Read),
	},
	{
		role:      model.RolePublisher,
		inProject: right(Publications, Write),
	},
	{
		role:      model.RoleDeveloper,
		inProject: right(Packages, Write) | right(Deployments, Write) | right(RuntimeStates, Write) | right(Logs, Read) | right(Objects, Read) | right(Objects, Write),
	},
	{
		role:      model.RoleReleaser,
		inProject: right(Releases, Write),
	},
	{
		role:       model.RoleOperator,
		everywhere: right(Clusters, Write) | right(Nodes, Write) | right(Backups, Read) | right(Backups, Write),
	},
	{
		role:       model.RoleAdmin,
		inProject:  right(Access, Read) | right(Access, Write),
		everywhere: right(State, Read) | right(State, Write) | right(Diagnostics, Read) | right(Kubernetes, Read) | right(Kubernetes, Write),
	},
}

// GlobalRightsOf returns the rights of a role granted for all projects. An unknown role has none.
func GlobalRightsOf(role model.Role) Set {
	var all Set
	for _, r := range roles {
		all |= r.inProject | r.everywhere
		if r.role == role {
			return all
		}
	}
	return 0
}

// GlobalAccess is the combined result of those grants of a caller that apply to all projects.
type GlobalAccess struct {
	// Role is the highest role that applies to all projects, or "".
	Role model.Role
	// Rights are the rights for all projects.
	Rights Set
}

// ProjectRightsOf returns the rights of a role granted in one project. The set is empty for an unknown role, and for a
// role that can only be granted for all projects.
func ProjectRightsOf(role model.Role) Set {
	var all Set
	for _, r := range roles {
		all |= r.inProject
		if r.role == role && r.inProject != 0 {
			return all
		}
	}
	return 0
}

// HighestProjectRole returns the highest project role that these rights include, or "".
func (s Set) HighestProjectRole() (role model.Role) {
	for _, r := range roles {
		if given := ProjectRightsOf(r.role); given != 0 && given&^s == 0 {
			role = r.role
		}
	}
	return role
}

// RightsByProject adds up the single-project grants of a principal and its groups, by project. It
// returns nil if there are none.
func RightsByProject(grants []model.Grant, principal string, groups ...string) map[string]Set {
	var projects map[string]Set
	for _, g := range grants {
		if !model.ValidProject(g.Project) || !grantAppliesTo(g, principal, groups) {
			continue
		}
		rights := ProjectRightsOf(g.Role)
		if rights == 0 {
			continue
		}
		if projects == nil {
			projects = map[string]Set{}
		}
		projects[g.Project] |= rights
	}
	return projects
}

// GlobalAccessOf adds up the grants of a principal and its groups that apply to all projects.
func GlobalAccessOf(grants []model.Grant, principal string, groups ...string) GlobalAccess {
	var h GlobalAccess
	for _, g := range grants {
		if g.Project != model.AllProjects || !grantAppliesTo(g, principal, groups) {
			continue
		}
		h.Rights |= GlobalRightsOf(g.Role)
		if slices.Index(model.Roles, g.Role) > slices.Index(model.Roles, h.Role) {
			h.Role = g.Role
		}
	}
	return h
}

// grantAppliesTo reports whether a grant applies to a principal or its groups. Names must match exactly.
func grantAppliesTo(g model.Grant, principal string, groups []string) bool {
	if g.Group == "" {
		return g.Principal != "" && g.Principal == principal
	}
	return g.Principal == "" && slices.Contains(groups, g.Group)
}

// LowestRoleWith returns the lowest role that has a right.
func LowestRoleWith(resource Resource, verb Verb) model.Role {
	for _, r := range roles {
		if (r.inProject | r.everywhere).Has(resource, verb) {
			return r.role
		}
	}
	return ""
}

// MayGrantInProject is like MayGrant, for granting a role in one project. s holds the caller's rights in that project.
func (s Set) MayGrantInProject(role model.Role) bool {
	given := ProjectRightsOf(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}

// MayGrant reports whether a caller with these rights may grant a role. Callers can never grant
// more than their own rights.
func (s Set) MayGrant(role model.Role) bool {
	given := GlobalRightsOf(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}
