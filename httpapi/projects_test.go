package httpapi

import (
	"strings"
	"testing"
)

// TestBoundsOfProjects: a caller who exceeds a project's limit is told the limit, the current usage
// and who can help. Changes that don't grow the project still work.
func TestBoundsOfProjects(t *testing.T) {
	t.Parallel()
	w := newTenants(t)
	developer := w.developer[ownWord]
	w.do(w.admin, "PUT", "/api/v1/projects/"+ownWord, `{"limits":{"packages":1,"deployments":1}}`, 200)
	for _, tt := range []struct{ method, path, body, told string }{
		{"PUT", "/api/v1/packages/new", `{"name":"new"}`, "has 1 package and may have 1"},
		{"POST", "/api/v1/packages", `{"name":"new"}`, "--max-packages"},
		{"PUT", "/api/v1/deployments/new", `{"key":"new","package_name":"almond-p","class_key":"almond"}`, "has 1 deployment and may have 1"},
	} {
		got := w.do(developer, tt.method, tt.path, tt.body, 403)
		if !strings.Contains(got, tt.told) || !strings.Contains(got, `"path":"limits.`) {
			t.Errorf("%s %s does not say %q: %s", tt.method, tt.path, tt.told, got)
		}
	}
	w.do(developer, "PUT", "/api/v1/packages/almond-p", `{"name":"almond-p","version":"2","classes":[{"key":"almond"}]}`, 200)
	w.do(developer, "POST", "/api/v1/deployments/almond-d/pause", "", 200)
	w.do(w.developer[foreignWord], "PUT", "/api/v1/packages/new", `{"name":"new"}`, 201)
	w.do(w.admin, "PUT", "/api/v1/projects/"+ownWord, `{}`, 200)
	w.do(developer, "PUT", "/api/v1/packages/second", `{"name":"second"}`, 201)
}

// TestTenantsSeeHowFullTheirProjectsAre, and hear of no others.
func TestTenantsSeeHowFullTheirProjectsAre(t *testing.T) {
	t.Parallel()
	w := newTenants(t)
	w.do(w.admin, "PUT", "/api/v1/projects/"+ownWord, `{"limits":{"packages":7}}`, 200)
	got := w.do(w.viewer[ownWord], "GET", "/api/v1/projects", "", 200)
	if !strings.Contains(got, `"limits":{"packages":7}`) || !strings.Contains(got, `"usage":{"packages":1,"deployments":1,"bytes":`) ||
		strings.Contains(got, foreignWord) || strings.Contains(got, "default") || strings.Contains(got, "created_by") {
		t.Errorf("a tenant is told: %s", got)
	}
	got = w.do(w.admin, "GET", "/api/v1/projects", "", 200)
	if strings.Count(got, `"name"`) != 3 || !strings.Contains(got, `{"name":"default","usage":{"packages":0`) || !strings.Contains(got, "created_by") {
		t.Errorf("an admin is told: %s", got)
	}
}

// TestBadProjects: what is wrong with a project is refused and changes nothing.
func TestBadProjects(t *testing.T) {
	t.Parallel()
	w := newTenants(t)
	before := w.do(w.admin, "GET", "/api/v1/projects", "", 200)
	for _, tt := range []struct {
		method, path, body string
		status             int
		told               string
	}{
		{"POST", "", `{"name":"A"}`, 400, "name"},
		{"POST", "", `{"name":"new","limits":{"packages":-1}}`, 400, "packages"},
		{"POST", "", `{"name":"almond"}`, 409, "already exists"},
		{"POST", "", `{"name":"default"}`, 409, "already exists"},
		{"PUT", "/almond", ``, 400, "body"},
		{"PUT", "/almond", `{"limits":{"packages":"many"}}`, 400, "packages"},
		{"PUT", "/almond", `{"limits":{"packages":1.5}}`, 400, "packages"},
		{"PUT", "/almond", `{"limits":{"pakages":1}}`, 400, "pakages"},
		{"PUT", "/almond", `{"limits":{"bytes":99999999999999999999}}`, 400, "bytes"},
		{"PUT", "/almond", `{"name":"other"}`, 400, "name"},
		{"PUT", "/almond", `[]`, 400, "object"},
		{"PUT", "/A", `{}`, 400, "name"},
		{"PUT", "/a%2fb", `{}`, 400, "name"},
		{"DELETE", "/almond", ``, 409, "1 package, 1 deployment:"},
		{"DELETE", "/default", ``, 409, "is built in"},
		{"DELETE", "/none", ``, 404, "does not exist"},
	} {
		if got := w.do(w.admin, tt.method, "/api/v1/projects"+tt.path, tt.body, tt.status); !strings.Contains(got, tt.told) {
			t.Errorf("%s %s %s does not say %q: %s", tt.method, tt.path, tt.body, tt.told, got)
		}
	}
	if after := w.do(w.admin, "GET", "/api/v1/projects", "", 200); after != before {
		t.Errorf("something was changed:\n%s\n%s", before, after)
	}
	w.do(w.admin, "POST", "/api/v1/projects", `{"name":"empty"}`, 200)
	w.do(w.admin, "DELETE", "/api/v1/projects/empty", ``, 200)
	if after := w.do(w.admin, "GET", "/api/v1/projects", "", 200); after != before {
		t.Errorf("a deleted project is left:\n%s", after)
	}
}
