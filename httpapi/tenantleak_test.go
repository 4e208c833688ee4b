package httpapi

import (
	"bytes"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
)

// TestWhatATenantDoesTellsOfNoOther: a tenant calls every operation, including writes, on its own
// objects. Nothing that is recorded about those calls mentions another tenant, and metrics mention
// no tenant.
func TestWhatATenantDoesTellsOfNoOther(t *testing.T) {
	t.Parallel()
	settings := audit.Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	settings.Dir, settings.Reads = t.TempDir(), true
	var records *audit.Log
	w := newTenants(t, func(d *Deps) {
		var err error
		if records, err = audit.Open(settings, slog.New(slog.DiscardHandler), d.Metrics); err != nil {
			t.Fatal(err)
		}
		d.Audit = records
	})
	t.Cleanup(func() { _ = records.Close() })
	w.log.Reset()
	for _, r := range routes {
		if r.Resource == access.Public || r.Name == "watch" {
			continue
		}
		body := ""
		if r.Method != "GET" && r.Method != "DELETE" {
			body = `{"name":"` + ownWord + `-p","key":"` + ownWord + `-d","dependencies":["` + ownWord + `-q"],"package_name":"` + ownWord + `-p"}`
		}
		w.call(r.Method, about(r, ownWord), w.developer[ownWord], nearby, body)
	}
	if err := records.Close(); err != nil {
		t.Fatal(err)
	}
	if told := w.log.String(); strings.Contains(told, foreignWord) {
		t.Errorf("the log tells of another tenant:\n%s", told)
	}
	var exposed bytes.Buffer
	w.set.WritePrometheus(&exposed)
	if told := exposed.String(); strings.Contains(told, foreignWord) || strings.Contains(told, ownWord) || !strings.Contains(told, `route="putDeployment"`) {
		t.Errorf("metrics tell of documents, or of nothing:\n%s", told)
	}
	files, err := filepath.Glob(filepath.Join(settings.Dir, "audit-*"))
	if err != nil || len(files) == 0 {
		t.Fatalf("there is no record: %v", err)
	}
	own := 0
	for _, name := range files {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		for line := range strings.Lines(string(text)) {
			if strings.Contains(line, `"name":"`+ownWord) {
				own++
				if strings.Contains(line, foreignWord) {
					t.Errorf("the audit record of one tenant tells of another: %s", line)
				}
			}
		}
	}
	tenantRoutes := 0
	for _, r := range routes {
		if r.Has(web.ForTenants) {
			tenantRoutes++
		}
	}
	if own < tenantRoutes/2 {
		t.Errorf("only %d lines of the audit record are about him", own)
	}
}

// TestAuditNamesWhoseRightsChange: the record names the token that was created or revoked, and the
// user who gained or lost a role.
func TestAuditNamesWhoseRightsChange(t *testing.T) {
	t.Parallel()
	settings := audit.Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	settings.Dir = t.TempDir()
	records, err := audit.Open(settings, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = records.Close() })
	g := newGuardedWith(t, config.AuthEnforce, func(d *Deps) { d.Audit = records })
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	do := func(method, path, body string) (id string) {
		t.Helper()
		ctx := g.call(method, path, "Bearer "+admin, nearby, body)
		var answer struct{ ID string }
		if err := json.Unmarshal(ctx.Response.Body(), &answer); err != nil || ctx.Response.StatusCode() != 200 {
			t.Fatalf("%s %s: %v: %s", method, path, err, ctx.Response.Body())
		}
		return answer.ID
	}
	const tokens, grants = "/api/v1/access/tokens", "/api/v1/access/grants"
	token := do("POST", tokens, `{"role":"viewer"}`)
	do("POST", tokens+"/"+token+"/rotate", "")
	do("DELETE", tokens+"/"+token, "")
	do("POST", "/api/v1/projects", `{"name":"shop"}`)
	grant := do("POST", grants, `{"principal":"corp:ann","role":"developer","project":"shop"}`)
	do("DELETE", grants+"/"+grant, "")
	do("DELETE", "/api/v1/projects/shop", "")
	if err := records.Close(); err != nil {
		t.Fatal(err)
	}
	files, err := filepath.Glob(filepath.Join(settings.Dir, "audit-*"))
	if err != nil || len(files) != 1 {
		t.Fatalf("the record is in %v, %v", files, err)
	}
	text, err := os.ReadFile(files[0])
	if err != nil {
		t.Fatal(err)
	}
	var got []string
	for line := range strings.Lines(string(text)) {
		var r audit.Record
		if err := json.Unmarshal([]byte(line), &r); err != nil {
			t.Fatal(err)
		}
		if r.Event == audit.Change {
			got = append(got, r.Route+" "+r.Name)
		}
	}
	want := []string{
		"createToken " + token, "rotateToken " + token, "revokeToken " + token, "createProject shop",
		"createGrant developer corp:ann shop", "deleteGrant developer corp:ann shop", "deleteProject shop",
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got\n%s", diff)
	}
}

// TestKeysLeadToNoOtherTenantsUnits: in a request about a unit, a deployment's key stands for its
// unit. Another tenant's key behaves like an unknown key.
func TestKeysLeadToNoOtherTenantsUnits(t *testing.T) {
	t.Parallel()
	w := newTenants(t)
	for _, path := range []string{"deployment-records/KEY", "deployment-records/KEY?cluster=east", "deployment-status/KEY?cluster=east"} {
		ask := func(key string) (status int, text string) {
			ctx := w.call("GET", "/api/v1/"+strings.Replace(path, "KEY", key, 1), w.viewer[ownWord], nearby, "")
			body, _, _ := strings.Cut(string(ctx.Response.Body()), `,"request_id"`)
			return ctx.Response.StatusCode(), strings.ReplaceAll(body, key, "KEY")
		}
		foreign, told := ask(foreignWord + "-d")
		if nobodys, want := ask("nobodys-d"); foreign != 404 || foreign != nobodys || told != want {
			t.Errorf("%s of another tenant: %d %s, want what there is of nobody: %d %s", path, foreign, told, nobodys, want)
		}
		if own, told := ask(ownWord + "-d"); own == 404 {
			t.Errorf("%s of one's own: %d %s", path, own, told)
		}
	}
}
