package httpapi

import (
	"bufio"
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi/internal/classes"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// tenants has two teams on one platform. Each team's objects are named and described with a word
// that the other team must never see.
type tenants struct {
	*guardedServer
	admin string
	// developer and viewer are tokens, by project.
	developer, viewer map[string]string
}

const ownWord, foreignWord = "almond", "canary"

// overStores runs a test over each driver that has rules of its own for what is told.
func overStores(t *testing.T, test func(t *testing.T, w *tenants)) {
	t.Parallel()
	t.Run("memory", func(t *testing.T) {
		t.Parallel()
		test(t, newTenants(t))
	})
	overEtcd(t, test)
}

func newTenants(t testing.TB, with ...func(*Deps)) *tenants {
	t.Helper()
	w := &tenants{guardedServer: newGuardedWith(t, config.AuthEnforce, func(d *Deps) {
		for _, change := range with {
			change(d)
		}
	}), developer: map[string]string{}, viewer: map[string]string{}}
	_, admin := w.issue(model.RoleAdmin, time.Hour)
	w.admin = "Bearer " + admin
	w.do(w.admin, "PUT", "/api/v1/clusters/east", `{"name":"east","base_url":"http://127.0.0.1:1"}`, 201)
	for _, word := range []string{ownWord, foreignWord} {
		w.do(w.admin, "POST", "/api/v1/projects", `{"name":"`+word+`"}`, 200)
		w.developer[word], w.viewer[word] = w.member(word, model.RoleDeveloper), w.member(word, model.RoleViewer)
		w.fill(w.developer[word], word)
	}
	return w
}

// fill makes one of everything.
func (w *tenants) fill(who, word string) {
	w.Helper()
	w.do(who, "PUT", "/api/v1/packages/"+word+"-p", fmt.Sprintf(`{"name":"%[1]s-p","metadata":{"description":"%[1]s","tags":["%[1]s"]},"classes":[{"key":"%[1]s"}],"functions":[{"key":"%[1]s","provision_config":{"container_image":"img:1"}}]}`, word), 201)
	w.do(who, "PUT", "/api/v1/deployments/"+word+"-d", fmt.Sprintf(`{"key":"%[1]s-d","package_name":"%[1]s-p","class_key":"%[1]s","target_envs":["east"]}`, word), 201)
	w.do(who, "PUT", "/api/v1/runtime-states/"+word+"-s", fmt.Sprintf(`{"key":"%[1]s-s","class_key":"%[1]s","deployment_id":"%[1]s-d"}`, word), 201)
	record := storage.RecordUnitStatus{
		Deployment: word + "-d", Generation: 1, Put: []model.UnitStatus{{ID: word + "-u", DeploymentKey: word + "-d", Cluster: "east", UnitCall: model.UnitCall{CRMID: word + "-crm", Message: word}}},
		Events:   []model.Event{{At: time.Unix(1, 0), Type: model.EventNormal, Kind: model.EventAboutDeployment, Name: word + "-d", Cluster: "east", Reason: "Placed", Message: word}},
		Revision: &model.Revision{Revision: 1, DeploymentKey: word + "-d", Generation: 1, Cause: word, Deployment: model.Deployment{Key: word + "-d"}},
	}
	if _, err := w.store.Apply(w.Context(), storage.Request{Command: record}); err != nil {
		w.Fatal(err)
	}
}

// member creates a user with a role in one project, and returns the user's credentials.
func (w *tenants) member(project string, role model.Role) string {
	w.Helper()
	made := w.do(w.admin, "POST", "/api/v1/access/tokens", fmt.Sprintf(`{"name":"%s","role":"%s","project":"%s"}`, project, role, project), 200)
	_, rest, _ := strings.Cut(made, `"token":"`)
	token, _, _ := strings.Cut(rest, `"`)
	return "Bearer " + token
}

func (w *tenants) do(who, method, path, body string, want int) string {
	w.Helper()
	ctx := w.call(method, path, who, nearby, body)
	if got := ctx.Response.StatusCode(); got != want {
		w.Errorf("%s %s %s: status %d, want %d: %s", method, path, body, got, want, ctx.Response.Body())
	}
	return string(ctx.Response.Body())
}

// about is the path of a route for what belongs to a word.
func about(r web.Route, word string) string {
	names := map[access.Resource]string{access.Packages: "-p", access.Deployments: "-d", access.Logs: "-d", access.Objects: "-d", access.RuntimeStates: "-s"}
	name := word + names[r.Resource]
	if r.Resource == access.Clusters {
		name = "east"
	}
	if strings.Contains(r.Path, "{id}") {
		name = word + "-u"
	}
	if strings.HasPrefix(r.Path, classes.ArtifactPath) {
		name = modules.IDOf([]byte(word))
	}
	return strings.NewReplacer("{name}", name, "{key}", name, "{id}", name, "{revision}", "1").Replace(r.Path)
}

var requestIDMember = regexp.MustCompile(`"request_id":"[^"]*"`)

// answerAbout returns a route's status and answer for what belongs to a word, without that word.
func (w *tenants) answerAbout(r web.Route, who, word string) string {
	ctx := w.call(r.Method, about(r, word), who, nearby, "")
	body := strings.NewReplacer(word, "", modules.IDOf([]byte(word)), "").Replace(string(ctx.Response.Body()))
	return fmt.Sprint(ctx.Response.StatusCode(), " ", requestIDMember.ReplaceAllString(body, ""))
}

// TestDevelopersOfAProjectUploadModules covers the roles in one project.
//
// Fault: A developer has no role for all projects.
// Expected: The developer may upload a module, and a viewer may not.
func TestDevelopersOfAProjectUploadModules(t *testing.T) {
	t.Parallel()
	w := newTenants(t, func(d *Deps) {
		d.Modules = modules.New(modules.Config{Folder: modules.NewFolder(t.TempDir()), MaxBytes: 100}, modules.Deps{})
	})
	path := classes.ArtifactPath + modules.IDOf([]byte("module"))
	w.do(w.viewer[ownWord], "PUT", path, "module", 403)
	w.do(w.developer[ownWord], "PUT", path, "module", 200)
	if got := w.do(w.developer[foreignWord], "GET", "/api/v1/artifacts", "", 200); got != "[]\n" {
		t.Errorf("another project sees %s", got)
	}
}

// TestTenantsSeeTheirProjectsOnly calls every read route on a tenant's own objects and on another
// tenant's. No response contains the other tenant's words, and its objects are answered like unknown ones.
func TestTenantsSeeTheirProjectsOnly(t *testing.T) { overStores(t, tenantsSeeTheirProjectsOnly) }

func tenantsSeeTheirProjectsOnly(t *testing.T, w *tenants) {
	admin := w.member(ownWord, model.RoleAdmin)
	for _, r := range routes {
		if r.Verb != access.Read || r.Resource == access.Public || r.Name == "watch" {
			continue
		}
		for role, who := range map[string]string{"admin": admin, "developer": w.developer[ownWord], "viewer": w.viewer[ownWord]} {
			own := w.call(r.Method, about(r, ownWord), who, nearby, "")
			foreign := w.call(r.Method, about(r, foreignWord), who, nearby, "")
			// The name that was asked for may be repeated.
			told := strings.ReplaceAll(string(foreign.Response.Body()), about(r, foreignWord)[strings.LastIndex(about(r, foreignWord), "/")+1:], "")
			told = strings.ReplaceAll(strings.ReplaceAll(told, foreignWord+"-d", ""), foreignWord+"-p", "")
			if strings.Contains(string(own.Response.Body()), foreignWord) || strings.Contains(told, foreignWord) {
				t.Errorf("%s tells a %s of another project:\n%s\n%s", r.Name, role, own.Response.Body(), told)
			}
			if !r.Has(web.ForTenants) || r.Resource == access.Access && role != "admin" || (r.Resource == access.Logs || r.Resource == access.Objects) && role == "viewer" {
				if got := own.Response.StatusCode(); got != 403 && got != 404 {
					t.Errorf("%s is for all projects, and a %s of one gets status %d", r.Name, role, got)
				}
				continue
			}
			if r.Scope == access.ScopeOne && r.Resource != access.Clusters {
				if got, want := w.answerAbout(r, who, foreignWord), w.answerAbout(r, who, "absent"); got != want {
					t.Errorf("%s answers a %s for another project with %s, and for an unknown name with %s", r.Name, role, got, want)
				}
			}
			if got := own.Response.StatusCode(); got == 401 || got == 403 {
				t.Errorf("%s refuses a %s his own: status %d: %s", r.Name, role, got, own.Response.Body())
			}
		}
	}
	for _, path := range []string{"/api/v1/packages", "/api/v1/deployments", "/api/v1/classes", "/api/v1/functions", "/api/v1/runtime-states", "/api/v1/topology", "/api/v1/events", "/api/v1/events?cluster=east", "/api/v1/clusters/east/units", "/api/v1/units"} {
		if got := w.do(w.viewer[ownWord], "GET", path, "", 200); !strings.Contains(got, ownWord) {
			t.Errorf("%s does not tell a viewer of his own: %s", path, got)
		}
		if got := w.do(w.admin, "GET", path, "", 200); !strings.Contains(got, ownWord) || !strings.Contains(got, foreignWord) {
			t.Errorf("%s does not tell an admin of all: %s", path, got)
		}
	}
}

// TestTenantsChangeTheirProjectsOnly: hidden objects appear not to exist, but their names are still
// taken. Read-only objects are reported as read-only.
func TestTenantsChangeTheirProjectsOnly(t *testing.T) { overStores(t, tenantsChangeTheirProjectsOnly) }

func tenantsChangeTheirProjectsOnly(t *testing.T, w *tenants) {
	developer, viewer := w.developer[ownWord], w.viewer[ownWord]
	foreign := func(text string) string { return strings.ReplaceAll(text, "X", foreignWord) }
	for _, tt := range []struct {
		method, path, body string
		want               int
	}{
		{"PUT", "/api/v1/packages/X-p", `{"name":"X-p"}`, 409},
		{"POST", "/api/v1/packages", `{"name":"X-p"}`, 409},
		{"POST", "/api/v1/packages/X-p", `{"name":"X-p"}`, 404},
		{"DELETE", "/api/v1/packages/X-p", ``, 404},
		{"PUT", "/api/v1/deployments/X-d", `{"key":"X-d","package_name":"almond-p","class_key":"almond"}`, 409},
		{"PUT", "/api/v1/deployments/new", `{"key":"new","package_name":"X-p","class_key":"X"}`, 404},
		{"DELETE", "/api/v1/deployments/X-d", ``, 404},
		{"POST", "/api/v1/deployments/X-d/pause", ``, 404},
		{"POST", "/api/v1/deployments/X-d/rollback", `{"revision":1}`, 404},
		{"PUT", "/api/v1/runtime-states/X-s", `{"key":"X-s","class_key":"c","deployment_id":"d"}`, 409},
		{"PUT", "/api/v1/packages/new", `{"name":"new","dependencies":["X-p"]}`, 400},
		{"DELETE", "/api/v1/clusters/east", ``, 403},
		{"POST", "/api/v1/projects", `{"name":"more"}`, 403},
	} {
		got := w.do(developer, tt.method, foreign(tt.path), foreign(tt.body), tt.want)
		if told := strings.NewReplacer(foreignWord+"-p", "", foreignWord+"-d", "", foreignWord+"-s", "").Replace(got); strings.Contains(told, foreignWord) || strings.Contains(got, "version") {
			t.Errorf("%s %s tells of another project: %s", tt.method, tt.path, got)
		}
	}
	if got := w.do(viewer, "GET", "/api/v1/members", "", 403); !strings.Contains(got, "has roles in single projects only") {
		t.Errorf("somebody with a role in a project reads: %s", got)
	}
	w.do(viewer, "PUT", "/api/v1/packages/almond-p", `{"name":"almond-p"}`, 403)
	w.do(viewer, "DELETE", "/api/v1/deployments/almond-d", ``, 403)
	w.do(developer, "PUT", "/api/v1/packages/second", `{"name":"second"}`, 201)
	if got := w.do(w.admin, "GET", "/api/v1/packages/second", "", 200); !strings.Contains(got, `"project":"almond"`) {
		t.Errorf("what a tenant makes is not in his project: %s", got)
	}
	w.do(w.developer[foreignWord], "GET", "/api/v1/packages/second", "", 404)
	w.do(w.developer[foreignWord], "GET", "/api/v1/packages/"+foreignWord+"-p", "", 200)
}

// TestTenantsWatchTheirProjectsOnly: a stream from the beginning has all changes of the own project
// and none of another.
func TestTenantsWatchTheirProjectsOnly(t *testing.T) { overStores(t, tenantsWatchTheirProjectsOnly) }

func tenantsWatchTheirProjectsOnly(t *testing.T, w *tenants) {
	address := w.listen()
	request, err := http.NewRequestWithContext(t.Context(), "GET", address+"/api/v1/watch?since=1", nil)
	if err != nil {
		t.Fatal(err)
	}
	request.Header.Set("Authorization", w.viewer[ownWord])
	client := &http.Client{Transport: &http.Transport{}, Timeout: time.Minute}
	defer client.CloseIdleConnections()
	response, err := client.Do(request)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = response.Body.Close() }()
	vitals := &model.SiteVitals{Disk: &model.SiteDisk{Claim: foreignWord + "-d"}}
	health := storage.RecordClusterHealth{Clusters: []storage.NamedHealth{{Name: "east", Health: model.ClusterHealth{Status: model.ClusterHealthy, Vitals: vitals}}}}
	if _, err := w.store.Apply(t.Context(), storage.Request{Command: health}); err != nil {
		t.Fatal(err)
	}
	w.do(w.developer[foreignWord], "DELETE", "/api/v1/deployments/"+foreignWord+"-d", "", 200)
	w.do(w.developer[ownWord], "PUT", "/api/v1/packages/last", `{"name":"last"}`, 201)
	kinds := map[string]bool{}
	lines := bufio.NewScanner(response.Body)
	for lines.Scan() {
		if strings.Contains(lines.Text(), foreignWord) {
			t.Errorf("the stream tells of another project: %s", lines.Text())
		}
		if _, rest, found := strings.Cut(lines.Text(), `"kind":"`); found {
			kind, _, _ := strings.Cut(rest, `"`)
			kinds[kind] = true
		}
		if strings.Contains(lines.Text(), `"key":"last"`) {
			break
		}
	}
	if lines.Err() != nil || len(kinds) != 8 {
		t.Errorf("got changes of %v (%v), want those of eight kinds", kinds, lines.Err())
	}
}
