package httpapi

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// echoGrids has data grids whose method echo answers with its payload.
type echoGrids struct {
	web.Kubernetes
	collection string
	executions atomic.Int64
}

func (e *echoGrids) RunningGrid(_ context.Context, u model.UnitStatus) (model.RunningGrid, error) {
	return model.RunningGrid{Cluster: u.Cluster, Collections: []model.GridCollection{
		{Name: e.collection, Partitions: 2, Held: []uint32{0}, Methods: map[string]model.GridMethod{"echo": {}}},
	}}, nil
}

func (e *echoGrids) Invoke(_ context.Context, _ model.RunningGrid, _ string, call model.Call) (model.CallResult, error) {
	e.executions.Add(1)
	return model.CallResult{Status: model.CallOkay, Payload: call.Payload}, nil
}

const ownEcho = "/api/v1/deployments/" + ownWord + "-d/invoke/echo?object=C1"

// newCallers returns tenants whose own deployment runs.
func newCallers(t *testing.T, with ...func(*Deps)) (*tenants, *echoGrids) {
	t.Helper()
	grids := &echoGrids{collection: ownWord + "-p." + ownWord}
	w := newTenants(t, append(with, func(d *Deps) { d.Kubernetes = grids })...)
	running := model.UnitStatus{ID: ownWord + "-u", DeploymentKey: ownWord + "-d", Cluster: "east", Phase: model.UnitRunning}
	if _, err := w.store.Apply(t.Context(), storage.Request{Command: storage.RecordUnitStatus{Deployment: ownWord + "-d", Generation: 1, Put: []model.UnitStatus{running}}}); err != nil {
		t.Fatal(err)
	}
	return w, grids
}

func TestOnlyDevelopersOfTheProjectInvoke(t *testing.T) {
	t.Parallel()
	w, grids := newCallers(t)
	w.do("", "POST", ownEcho, "5", 401)
	w.do(w.viewer[ownWord], "POST", ownEcho, "5", 403)
	w.do(w.developer[foreignWord], "POST", ownEcho, "5", 404)

	// A developer in another project who may view this one.
	viewer, token := w.issue(model.RoleViewer, time.Hour)
	w.do(w.admin, "POST", "/api/v1/access/grants", `{"principal":"`+viewer.Principal()+`","role":"developer","project":"`+foreignWord+`"}`, 200)
	w.do("Bearer "+token, "POST", ownEcho, "5", 403)

	// An admin who limits the request to another project.
	var limited fasthttp.RequestCtx
	limited.Init(&fasthttp.Request{}, nearby, nil)
	limited.Request.Header.SetMethod("POST")
	limited.Request.SetRequestURI(ownEcho)
	limited.Request.Header.Set("Authorization", w.admin)
	limited.Request.Header.Set(web.HeaderProject, foreignWord)
	if w.http.Handler(&limited); limited.Response.StatusCode() != 403 {
		t.Errorf("got %d for a request that is limited to another project, want 403", limited.Response.StatusCode())
	}

	w.do(w.developer[ownWord], "POST", ownEcho, "5", 200)
	if got := grids.executions.Load(); got != 1 {
		t.Errorf("got %d executions, want only that of the developer", got)
	}
}

func TestTheAuditLogNamesACallWithoutItsPayload(t *testing.T) {
	t.Parallel()
	settings := audit.Config{Node: "n1", Audit: config.DefaultConfig().Audit}
	settings.Dir = t.TempDir()
	records, err := audit.Open(settings, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = records.Close() })
	w, _ := newCallers(t, func(d *Deps) { d.Audit = records })
	const secret = "canary-in-the-payload"
	w.do(w.developer[ownWord], "POST", ownEcho, secret, 200)
	w.do(w.developer[ownWord], "POST", ownEcho+"&partition=1", secret, 409)
	w.do(w.viewer[ownWord], "POST", ownEcho, secret, 403)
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
	if want := `"route":"invoke","name":"` + ownWord + `-d echo c1","status":200,"previous"`; !strings.Contains(string(text), want) {
		t.Errorf("want %s in:\n%s", want, text)
	}
	if strings.Contains(string(text)+w.log.String(), secret) {
		t.Errorf("a log has the payload:\n%s\n%s", text, w.log)
	}
}

func TestPayloadsPassUnchangedAndAreNeverPages(t *testing.T) {
	t.Parallel()
	w, _ := newCallers(t)
	for payload, kind := range map[string]string{
		`{"a": 1}`: web.ContentTypeJSON, "<script>alert(1)</script>": "application/octet-stream", "\x00\xff\r\n": "application/octet-stream",
	} {
		got := &w.call("POST", ownEcho, w.admin, nearby, payload).Response
		if string(got.Body()) != payload || string(got.Header.ContentType()) != kind || string(got.Header.PeekBytes(web.HeaderNoSniff)) != "nosniff" ||
			!strings.Contains(string(got.Header.Peek("Content-Security-Policy")), "sandbox") {
			t.Errorf("%q: got %s", payload, got)
		}
	}
	w.do(w.admin, "POST", ownEcho, strings.Repeat("x", model.MaxCallBytes+1), 413)
}

// Fault: a collection matches that of another project, and data grids know no projects.
// Expected: a write warns, a call is refused, and a tenant learns no name of the other project.
func TestCollectionsThatReachOtherProjects(t *testing.T) {
	t.Parallel()
	w, grids := newCallers(t)
	name := func(word, collection string) string {
		return w.do(w.developer[word], "PUT", "/api/v1/deployments/"+word+"-d", fmt.Sprintf(
			`{"key":"%[1]s-d","package_name":"%[1]s-p","class_key":"%[1]s","target_envs":["east"],"odgm":{"collections":[%q]}}`, word, collection), 200)
	}
	const warning = "objects refuse such a collection"
	if got := name(foreignWord, "carts"); strings.Contains(got, warning) {
		t.Errorf("got %s for the first deployment with the name", got)
	}
	for collection, want := range map[string]string{"carts": "a deployment of another project", "c*": "has * or $", "c$*": "has * or $"} {
		grids.collection = collection
		stored, refused := name(ownWord, collection), w.do(w.developer[ownWord], "POST", ownEcho, "", 409)
		if !strings.Contains(stored, warning) || !strings.Contains(refused, want) || strings.Contains(stored+refused, foreignWord) {
			t.Errorf("%s: got %s and %s", collection, stored, refused)
		}
	}
	// The default name of a collection counts too, and an admin is told whose it is.
	grids.collection = foreignWord + "-p." + foreignWord
	w.do(w.admin, "PUT", "/api/v1/deployments/second", fmt.Sprintf(`{"key":"second","package_name":"%[1]s-p","class_key":"%[1]s","target_envs":["east"]}`, foreignWord), 201)
	if got := w.do(w.admin, "POST", ownEcho, "", 409); !strings.Contains(got, "deployment second of project "+foreignWord) {
		t.Errorf("got %s", got)
	}
	if got := grids.executions.Load(); got != 0 {
		t.Errorf("got %d executions, want none", got)
	}
}

// Fault: another project has many deployments of a class with the same name.
// Expected: a call does not decode them. With 10,000 that would take longer than a call may.
func TestACallDecodesNoOtherDeployments(t *testing.T) {
	w, grids := newCallers(t)
	grids.collection = ownWord + "-p." + foreignWord
	call := func() { w.do(w.admin, "POST", ownEcho, "5", 200) }
	alone := testing.AllocsPerRun(10, call)
	const others = 100
	for i := range others {
		w.do(w.admin, "PUT", fmt.Sprint("/api/v1/deployments/d", i),
			fmt.Sprintf(`{"key":"d%d","package_name":"%[2]s-p","class_key":"%[2]s","target_envs":["east"]}`, i, foreignWord), 201)
	}
	if each := (testing.AllocsPerRun(10, call) - alone) / others; each > 4 {
		t.Errorf("a call allocates %.1f times for each other deployment", each)
	}
}
