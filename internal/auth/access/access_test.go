package access

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// Each role has all rights of the previous one, and more.
func TestRolesGrow(t *testing.T) {
	t.Parallel()
	var before Set
	for _, role := range model.Roles {
		rights := GlobalRightsOf(role)
		if before&^rights != 0 || rights == before {
			t.Errorf("%s: rights %b after %b", role, rights, before)
		}
		before = rights
	}
	if !before.Has(State, Write) || before.MayGrant("emperor") {
		t.Errorf("an admin's rights: %b", before)
	}
}

func admin(principal, group, project string) model.Grant {
	return model.Grant{Principal: principal, Group: group, Role: model.RoleAdmin, Project: project}
}

// givesNothing fails the test when somebody has rights by a grant.
func givesNothing(t *testing.T, g model.Grant, principal string, groups ...string) {
	t.Helper()
	if got := GlobalAccessOf([]model.Grant{g}, principal, groups...); got != (GlobalAccess{}) {
		t.Errorf("%+v gives %q %+v", g, principal, got)
	}
}

// A user without grants has no rights.
func TestCVE20231299NoGrants(t *testing.T) {
	t.Parallel()
	if got := GlobalAccessOf(nil, "token:a", "corp:staff"); got != (GlobalAccess{}) || got.Rights.Has(Packages, Read) {
		t.Errorf("no grants give %+v", got)
	}
}

// Names are compared whole.
func TestCVE20254922AndCVE201912291PartsOfNames(t *testing.T) {
	t.Parallel()
	givesNothing(t, admin("token:a", "", "*"), "token:ab")
	givesNothing(t, admin("token:ab", "", "*"), "token:a")
	givesNothing(t, admin("token:a", "", "*"), "token:A")
	givesNothing(t, admin("token:*", "", "*"), "token:a")
	givesNothing(t, admin("", "corp:staff", "*"), "x:y", "corp:staff-of-others", "corp")
}

// A grant for one project gives nothing elsewhere.
func TestCVE20233072AnotherProject(t *testing.T) {
	t.Parallel()
	givesNothing(t, admin("token:a", "", "shop"), "token:a")
	givesNothing(t, admin("token:a", "", ""), "token:a")
}

// An incomplete grant gives no rights, and neither does a grant for someone else.
func TestCVE20231296GrantsThatMeanNobody(t *testing.T) {
	t.Parallel()
	givesNothing(t, admin("", "", "*"), "", "")
	givesNothing(t, admin("", "corp:staff", "*"), "corp:staff")
	givesNothing(t, admin("corp:staff", "", "*"), "x:y", "corp:staff")
	givesNothing(t, model.Grant{Principal: "token:a", Role: "emperor", Project: "*"}, "token:a")
}

func TestGrantsAddUp(t *testing.T) {
	t.Parallel()
	grants := []model.Grant{admin("", "corp:staff", "*"), {Principal: "corp:ann", Role: model.RoleViewer, Project: "*"}}
	if got := GlobalAccessOf(grants, "corp:ann", "corp:staff"); got.Role != model.RoleAdmin || got.Rights != GlobalRightsOf(model.RoleAdmin) {
		t.Errorf("grants do not add up: %+v", got)
	}
}

func TestMayGrant(t *testing.T) {
	t.Parallel()
	for _, own := range model.Roles {
		for _, role := range model.Roles {
			if got := GlobalRightsOf(own).MayGrant(role); got != (own == model.RoleAdmin) {
				t.Errorf("%s gives %s: %t", own, role, got)
			}
		}
	}
	if LowestRoleWith(Packages, Write) != model.RoleDeveloper || LowestRoleWith(State, Read) != model.RoleAdmin {
		t.Error("the least roles are wrong")
	}
}

// TestRolesInProjects: a role in a project gives its rights there, and users can't grant more than
// they have.
func TestRolesInProjects(t *testing.T) {
	t.Parallel()
	in := func(role model.Role) Set {
		return RightsByProject([]model.Grant{{Principal: "token:a", Role: role, Project: "shop"}}, "token:a")["shop"]
	}
	for _, role := range model.Roles {
		want := role
		if role == model.RoleOperator {
			want = "" // for all projects only
		}
		if got := in(role).HighestProjectRole(); got != want {
			t.Errorf("%s in a project comes to %q, want %q", role, got, want)
		}
		if got := in(role); got.Has(State, Read) || got.Has(Nodes, Read) || got.Has(Clusters, Write) || got.Has(Diagnostics, Read) {
			t.Errorf("%s in a project has rights for all: %b", role, got)
		}
		for _, given := range model.Roles {
			if got := in(role).MayGrantInProject(given); got != (role == model.RoleAdmin && given != model.RoleOperator) {
				t.Errorf("%s gives %s in a project: %t", role, given, got)
			}
			if in(role).MayGrant(given) {
				t.Errorf("%s of a project gives %s for all", role, given)
			}
		}
	}
}
