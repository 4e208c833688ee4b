package model

import (
	"fmt"
	"regexp"
	"time"
)

// DefaultProject holds everything that names no project. Anyone who can read any project can also
// read SharedProject, and packages of all projects may depend on its packages.
const (
	DefaultProject = "default"
	SharedProject  = "shared"
)

// Project is a team's own part of the platform. It holds packages, everything that belongs to them,
// and runtime states. Names are unique across the whole platform.
type Project struct {
	Name      string    `json:"name"`
	CreatedAt time.Time `json:"created_at,omitzero"`
	CreatedBy string    `json:"created_by,omitempty"`
	// Limits restrict what the project may hold; nil means no limits.
	Limits *ProjectLimits `json:"limits,omitempty"`
	// Usage is what the project holds. It is counted separately and is not stored with the project.
	Usage *ProjectUsage `json:"usage,omitempty"`
}

// ProjectLimits are the limits of a project; 0 means no limit. If a project exceeds a limit, its
// contents are kept and may change, but not grow.
type ProjectLimits struct {
	Packages    uint64 `json:"packages,omitzero"`
	Deployments uint64 `json:"deployments,omitzero"`
	// Bytes is the stored size of the documents that users wrote.
	Bytes uint64 `json:"bytes,omitzero"`
}

// ProjectUsage is how much of each limited resource a project uses.
type ProjectUsage struct {
	Packages    uint64 `json:"packages"`
	Deployments uint64 `json:"deployments"`
	Bytes       uint64 `json:"bytes"`
}

// Plus returns the sum of u and more.
func (u ProjectUsage) Plus(more ProjectUsage) ProjectUsage {
	return ProjectUsage{u.Packages + more.Packages, u.Deployments + more.Deployments, u.Bytes + more.Bytes}
}

// Minus returns u with less subtracted.
func (u ProjectUsage) Minus(less ProjectUsage) ProjectUsage {
	return ProjectUsage{u.Packages - less.Packages, u.Deployments - less.Deployments, u.Bytes - less.Bytes}
}

// DescribedProject is a project as it appears in an export, with its limits and grants.
type DescribedProject struct {
	Name string `json:"name"`
	// CreatedAt and the name identify the project's backups of objects.
	CreatedAt *time.Time     `json:"created_at,omitempty"`
	Limits    *ProjectLimits `json:"limits,omitempty"`
	Grants    []ProjectGrant `json:"grants,omitempty"`
}

// ProjectGrant is a grant within a DescribedProject, which implies its project.
type ProjectGrant struct {
	Principal string `json:"principal,omitempty"`
	Group     string `json:"group,omitempty"`
	Role      Role   `json:"role"`
}

// In returns the grant with its project set.
func (g ProjectGrant) In(project string) Grant {
	return Grant{Principal: g.Principal, Group: g.Group, Role: g.Role, Project: project}
}

// check returns all problems of the description.
func (p *DescribedProject) check() []Problem {
	if !ValidProject(p.Name) {
		return []Problem{{Path: "name", Message: fmt.Sprintf("must be up to 63 lower-case letters, digits and dashes, a letter first, not %.80q", p.Name)}}
	}
	var found []Problem
	for i, g := range p.Grants {
		for _, problem := range g.In(p.Name).Validate() {
			problem.Path = fmt.Sprintf("grants[%d].%s", i, problem.Path)
			found = append(found, problem)
		}
	}
	return found
}

var projectName = regexp.MustCompile(`^[a-z]([a-z0-9-]{0,61}[a-z0-9])?$`)

// ValidProject reports whether name is a valid project name.
func ValidProject(name string) bool { return projectName.MatchString(name) }
