package model

import (
	"crypto/sha256"
	"encoding/base32"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"
)

// Role names the set of rights that a grant gives. Package internal/auth/access defines the rights of
// each role.
type Role string

// The roles. Each includes all rights of the roles before it, except that a publisher can't read through the gateway.
const (
	RoleViewer    Role = "viewer"
	RolePublisher Role = "publisher"
	RoleDeveloper Role = "developer"
	// RoleReleaser is a developer who may also change protected deployments.
	RoleReleaser Role = "releaser"
	RoleOperator Role = "operator"
	RoleAdmin    Role = "admin"
)

// Roles lists all roles, from the least to the most privileged.
var Roles = []Role{RoleViewer, RolePublisher, RoleDeveloper, RoleReleaser, RoleOperator, RoleAdmin}

// AllProjects is the project of a grant that applies to all projects.
const AllProjects = "*"

// maxPrincipal bounds the name of a principal or a group, in bytes.
const maxPrincipal = 512

// Grant gives a role to a principal or to a group, in a project or everywhere. Grants add up.
type Grant struct {
	// Principal is token:ID or ISSUER:SUBJECT; Group is ISSUER:GROUP. Exactly one of them is set.
	Principal string `json:"principal,omitempty"`
	Group     string `json:"group,omitempty"`
	Role      Role   `json:"role"`
	// Project is a project's name or AllProjects.
	Project string `json:"project"`
	// ManagedBy is config if the grant comes from the nodes' auth.grants_file.
	ManagedBy ClusterManager `json:"managed_by,omitempty"`
	CreatedAt time.Time      `json:"created_at"`
	CreatedBy string         `json:"created_by,omitempty"`
}

// ID identifies the grant by its content: different grants have different IDs.
func (g Grant) ID() string {
	said, err := json.Marshal([]string{g.Principal, g.Group, string(g.Role), g.Project})
	if err != nil {
		panic(err) // strings can always be encoded as JSON
	}
	sum := sha256.Sum256(said)
	return strings.ToLower(base32.HexEncoding.WithPadding(base32.NoPadding).EncodeToString(sum[:16]))
}

// Subject returns the principal or the group in readable form.
func (g Grant) Subject() string {
	if g.Group != "" {
		return "group " + g.Group
	}
	return g.Principal
}

// Validate returns all problems in the fields that a user sets.
func (g Grant) Validate() []Problem {
	var problems []Problem
	add := func(path, format string, args ...any) {
		problems = append(problems, Problem{Path: path, Message: fmt.Sprintf(format, args...)})
	}
	switch {
	case (g.Principal == "") == (g.Group == ""):
		add("principal", "either a principal or a group must be named")
	case g.Principal != "" && !validPrincipal(g.Principal):
		add("principal", "%.80q is nobody's name: it must be token:ID or ISSUER:SUBJECT", g.Principal)
	case g.Group != "" && !validPrincipal(g.Group):
		add("group", "%.80q is no group's name: it must be ISSUER:GROUP", g.Group)
	}
	if !g.Role.Valid() {
		add("role", "%.80q is not one of %s", g.Role, RoleNames())
	}
	switch {
	case g.Project == AllProjects:
	case !ValidProject(g.Project):
		add("project", "%.80q must be * or the name of a project", g.Project)
	case g.Role == RoleOperator:
		add("role", "%s holds for all projects only; in one there are %s, %s, %s, %s and %s", g.Role, RoleViewer, RolePublisher, RoleDeveloper, RoleReleaser, RoleAdmin)
	}
	return problems
}

// Valid reports whether the role exists.
func (r Role) Valid() bool {
	return slices.Contains(Roles, r)
}

// RoleNames lists the roles for messages.
func RoleNames() string {
	names := make([]string, 0, len(Roles))
	for _, r := range Roles {
		names = append(names, string(r))
	}
	return strings.Join(names, ", ")
}

// validPrincipal reports whether a name includes its issuer and is safe to display.
func validPrincipal(name string) bool {
	issuer, subject, both := strings.Cut(name, ":")
	hidden := func(r rune) bool { return !unicode.IsGraphic(r) }
	return both && issuer != "" && subject != "" && len(name) <= maxPrincipal && utf8.ValidString(name) &&
		!strings.ContainsFunc(name, hidden) && strings.TrimSpace(name) == name
}

// AccessToken is the stored record of a token: its owner and its hashes, never the token itself.
type AccessToken struct {
	ID string `json:"id"`
	// Name is a display name.
	Name string `json:"name,omitempty"`
	// Person is the user who got the token by signing in, and Groups are the user's groups at that
	// time. Person is empty for a program's token.
	Person string   `json:"person,omitempty"`
	Groups []string `json:"groups,omitempty"`
	// Project is the project that the token was created for. Its admins may change the token, and
	// the token gets no role elsewhere. Empty means no project.
	Project string `json:"project,omitempty"`
	// Secrets are the accepted secrets, newest last. There are two during a rotation.
	Secrets   []TokenSecret  `json:"secrets"`
	ExpiresAt time.Time      `json:"expires_at"`
	ManagedBy ClusterManager `json:"managed_by,omitempty"`
	CreatedAt time.Time      `json:"created_at"`
	CreatedBy string         `json:"created_by,omitempty"`
	// RotatedAt is the time of the last rotation, if any.
	RotatedAt *time.Time `json:"rotated_at,omitempty"`
}

// HeaderTokenWarning is the header of a response that says that the caller's token is in its last two weeks.
const HeaderTokenWarning = "X-Oprc-Token-Warning" //nolint:gosec // it is no credential

// HeaderNoReleases is the header with which a request gives up the right to change protected deployments and clusters.
// A program that writes for others, such as the GitOps controller, sends it for those who are no releasers.
const HeaderNoReleases = "X-Oprc-No-Releases"

// TokenSecret identifies a token by its hash.
type TokenSecret struct {
	// SHA256 of the whole token, in hexadecimal.
	SHA256 string `json:"sha256"`
	// ExpiresAt is set after a rotation, when the secret expires before the token does.
	ExpiresAt *time.Time `json:"expires_at,omitempty"`
}

// TokenPrincipal returns the principal name for a token ID.
func TokenPrincipal(id string) string { return "token:" + id }

// Principal returns the principal name of the token's bearer.
func (t AccessToken) Principal() string {
	if t.Person != "" {
		return t.Person
	}
	return TokenPrincipal(t.ID)
}

// EncodeAccess encodes a Grant, a Project or an AccessToken for storage.
func EncodeAccess(record any) ([]byte, error) {
	document, err := json.Marshal(record)
	if err != nil {
		return nil, fmt.Errorf("encode access record: %w", err)
	}
	return document, nil
}

// ParseGrant reads a stored grant.
func ParseGrant(document []byte) (g Grant, err error) {
	if err := json.Unmarshal(document, &g); err != nil {
		return g, fmt.Errorf("read grant: %w", err)
	}
	return g, nil
}

// ParseProject reads a stored project.
func ParseProject(document []byte) (p Project, err error) {
	if err := json.Unmarshal(document, &p); err != nil {
		return p, fmt.Errorf("read project: %w", err)
	}
	return p, nil
}

// ParseAccessToken reads a stored token record.
func ParseAccessToken(document []byte) (t AccessToken, err error) {
	if err := json.Unmarshal(document, &t); err != nil {
		return t, fmt.Errorf("read token: %w", err)
	}
	return t, nil
}
