// Package access says who may do what: what each role may, and what follows from somebody's
// grants. Rights add up; there is nothing that takes one away, no pattern and no prefix.
// What is not in the table is refused.
//
// It is pure: no I/O, no clock, no state. Who somebody is, is for internal/identity.
package access

import (
	"github.com/oprc/oprc-pm/model"
)

// Resource is what something is done to.
type Resource uint8

const (
	// Public is for everybody, known or not: probes and the description of the API.
	Public Resource = iota
	// Packages are also their classes and functions.
	Packages
	// Deployments are also all that hangs on them: units, revisions, plans, events.
	Deployments
	RuntimeStates
	Clusters
	// Nodes are the servers of the control plane.
	Nodes
	Metrics
	// Backups are those that a schedule makes: their list, and one more.
	Backups
	// State is everything at once: saving it to a file and restoring it.
	State
	// Access is who may do what.
	Access
	// Insides are what nodes tell of themselves: settings, log lines, profiles.
	Insides
	// Logs are what the pods of deployments write. They may hold the data of users.
	Logs
	resources
)

// Verb is what is done.
type Verb uint8

const (
	Read Verb = iota
	// Write is every change.
	Write
	verbs
)

// Scope says how much a request is about.
type Scope uint8

const (
	// Everywhere is what belongs to no project: it takes a grant for all of them.
	Everywhere Scope = iota
	// One is the document that the path names.
	One
	// Many are all those that the caller may read.
	Many
)

// Set is a set of rights, a bit for each resource and verb.
type Set uint32

func right(resource Resource, verb Verb) Set { return 1 << (uint(resource)*uint(verbs) + uint(verb)) }

// The bits have room.
var _ [32 - uint(resources)*uint(verbs)]struct{}

// Has tells whether a right is in the set.
func (s Set) Has(resource Resource, verb Verb) bool {
	return resource == Public || s&right(resource, verb) != 0
}

// Everything is all rights there are.
const Everything = ^Set(0)

// roles is the table: what a role may do besides all that the one before it may. inProject
// holds wherever the role is granted, everywhere only where it is granted for all projects.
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
		role:      model.RoleDeveloper,
		inProject: right(Packages, Write) | right(Deployments, Write) | right(RuntimeStates, Write) | right(Logs, Read),
	},
	{
		role:       model.RoleOperator,
		everywhere: right(Clusters, Write) | right(Nodes, Write) | right(Backups, Read) | right(Backups, Write),
	},
	{
		role:       model.RoleAdmin,
		inProject:  right(Access, Read) | right(Access, Write),
		everywhere: right(State, Read) | right(State, Write) | right(Insides, Read),
	},
}

// RightsOf is what a role granted for all projects may do; an unknown role may nothing.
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

// Holder is what somebody's grants come to.
type Holder struct {
	// Role is the highest one that holds for all projects; "": there is none.
	Role model.Role
	// Rights are those for all projects.
	Rights Set
}

// RightsIn is what a role granted in one project may do there. One that holds for all projects
// only may nothing, as an unknown one.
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

// RoleIn is the highest role in a project that rights there include; "": none.
func (s Set) RoleIn() (role model.Role) {
	for _, r := range roles {
		if given := RightsIn(r.role); given != 0 && given&^s == 0 {
			role = r.role
		}
	}
	return role
}

// InProjects adds up the grants of a principal and its groups that hold in one project each, by
// project; nil: there are none.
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

// Holds adds up the grants of a principal and its groups that hold for all projects.
func Holds(grants []model.Grant, principal string, groups ...string) Holder {
	var h Holder
	for _, g := range grants {
		if g.Project != model.AllProjects || !means(g, principal, groups) {
			continue
		}
		if rights := RightsOf(g.Role); rights&^h.Rights != 0 {
			// Each role has the rights of those before it, so the one with more is higher.
			h.Role, h.Rights = g.Role, h.Rights|rights
		}
	}
	return h
}

// means tells whether a grant is for somebody. Names are compared whole.
func means(g model.Grant, principal string, groups []string) bool {
	if g.Group == "" {
		return g.Principal != "" && g.Principal == principal
	}
	for _, group := range groups {
		if g.Principal == "" && g.Group == group {
			return true
		}
	}
	return false
}

// Least is the lowest role that may do something.
func Least(resource Resource, verb Verb) model.Role {
	for _, r := range roles {
		if (r.inProject | r.everywhere).Has(resource, verb) {
			return r.role
		}
	}
	return ""
}

// MayGrantIn is MayGrant for a role in a project, where somebody has rights.
func (s Set) MayGrantIn(role model.Role) bool {
	given := RightsIn(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}

// MayGrant tells whether somebody with rights may give a role to others: never more than the
// own ones.
func (s Set) MayGrant(role model.Role) bool {
	given := RightsOf(role)
	return given != 0 && s.Has(Access, Write) && given&^s == 0
}
