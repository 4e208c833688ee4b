// Package access defines who may do what: the rights of each role, and the rights that follow from
// a caller's grants. Rights only add up. There are no deny rules, patterns or prefixes. Anything
// that is not in the table is refused.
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
	// State covers the whole state: saving it to a file and restoring it.
	State
	// Access covers the access rights themselves.
	Access
	// Insides are a node's diagnostics: settings, log lines, profiles.
	Insides
	// Logs are the logs of the deployments' pods. They may contain user data.
	Logs
	// Objects are the objects in the deployments' data grids, also through the platform's gateway.
	Objects
	// Kubernetes is the whole API of each site that has consented.
	Kubernetes
	// Publications are the files of objects that go to sites.
	Publications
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
	// Everywhere is for objects that belong to no project. It requires a grant for all projects.
	Everywhere Scope = iota
	// One is the document named in the path.
	One
	// Many is all documents that the caller may read.
	Many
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

// Everything is the set of all rights.
const Everything = ^Set(0)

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
		role:       model.RoleOperator,
		everywhere: right(Clusters, Write) | right(Nodes, Write) | right(Backups, Read) | right(Backups, Write),
	},
	{
		role:       model.RoleAdmin,
		inProject:  right(Access, Read) | right(Access, Write),
		everywhere: right(State, Read) | right(State, Write) | right(Insides, Read) | right(Kubernetes, Read) | right(Kubernetes, Write),
	},
}

// RightsOf returns the rights of a role granted for all projects. An unknown role has none.
func RightsOf(role model.Role) Set {
	var all Set
	for _, r := range roles {
		all |= r.inProject | r.everywhere
		if r.role == role {
			return all
		}
	}
	return 0
}

// Holder is the sum of a caller's grants.
type Holder struct {
	// Role is the highest role that applies to all projects, or "".
	Role model.Role
	// Rights are the rights for all projects.
	Rights Set
}

// RightsIn returns the rights of a role granted in one project. An unknown role has none, and
// neither has a role that can only be granted for all projects.
func RightsIn(role model.Role) Set {
	var all Set
	for _, r := range roles {
		all |= r.inProject
		if r.role == role && r.inProject != 0 {
			return all
		}
	}
	return 0
}

// RoleIn returns the highest project role that these rights include, or "".
func (s Set) RoleIn() (role model.Role) {
	for _, r := range roles {
		if given := RightsIn(r.role); given != 0 && given&^s == 0 {
			role = r.role
		}
	}
	return role
}

// InProjects adds up the single-project grants of a principal and its groups, by project. It
// returns nil if there are none.
func InProjects(grants []model.Grant, principal string, groups ...string) map[string]Set {
	var projects map[string]Set
	for _, g := range grants {
		if !model.ValidProject(g.Project) || !means(g, principal, groups) {
			continue
		}
		rights := RightsIn(g.Role)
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

// Holds adds up the grants of a principal and its groups that apply to all projects.
func Holds(grants []model.Grant, principal string, groups ...string) Holder {
	var h Holder
	for _, g := range grants {
		if g.Project != model.AllProjects || !means(g, principal, groups) {
			continue
		}
		h.Rights |= RightsOf(g.Role)
		if slices.Index(model.Roles, g.Role) > slices.Index(model.Roles, h.Role) {
			h.Role = g.Role
		}
	}
	return h
}

// means reports whether a grant applies to a principal or its groups. Names must match exactly.
func means(g model.Grant, principal string, groups []string) bool {
	if g.Group == "" {
		return g.Principal != "" && g.Principal == principal
	}
	return g.Principal == "" && slices.Contains(groups, g.Group)
}

// Least returns the lowest role that has a right.
func Least(resource Resource, verb Verb) model.Role {
	for _, r := range roles {
		if (r.inProject | r.everywhere).Has(resource, verb) {
			return r.role
		}
	}
	return ""
}

// MayGrantIn is like MayGrant, for a role in the project in which the caller has these rights.
func (s Set) MayGrantIn(role model.Role) bool {
	given := RightsIn(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}

// MayGrant reports whether a caller with these rights may grant a role. Callers can never grant
// more than their own rights.
func (s Set) MayGrant(role model.Role) bool {
	given := RightsOf(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}
