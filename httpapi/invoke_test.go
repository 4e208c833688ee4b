package httpapi

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// echoGrids has data grids whose method echo answers with its payload.
type echoGrids struct {
	Kubernetes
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
	limited.Request.Header.Set(headerProject, foreignWord)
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
		`{"a": 1}`: contentJSON, "<script>alert(1)</script>": "application/octet-stream", "\x00\xff\r\n": "application/octet-stream",
	} {
		got := &w.call("POST", ownEcho, w.admin, nearby, payload).Response
		if string(got.Body()) != payload || string(got.Header.ContentType()) != kind || string(got.Header.PeekBytes(headerNoSniff)) != "nosniff" ||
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

func TestStoredCollections(t *testing.T) {
	t.Parallel()
	for _, class := range []string{"Cart", `C"art`, "Wägen"} {
		for _, names := range [][]string{nil, {"a"}, {"a", "]b", ",", "<é>"}, {"a", `b","c`}, {`a\`, "b"}} {
			d := model.Deployment{
				Key: `"package_name":"x`, PackageName: "shop", ClassKey: class, ODGM: &model.ODGMDataSpec{Collections: names},
				EnvTemplates: map[string]string{"collections": `{"collections":["x"]}`},
			}
			user, err := model.EncodeDeployment(d)
			if err != nil {
				t.Fatal(err)
			}
			got, err := storedCollections(fmt.Appendf(nil, "{\"generation\":1,\n%s}", user))
			if err != nil || !slices.Equal(got, d.Collections()) {
				t.Errorf("got %q, %v from %s", got, err, user)
			}
		}
	}
}

func TestCallsGoToTheUnitThatServes(t *testing.T) {
	t.Parallel()
	old := model.UnitStatus{ID: "old", Cluster: "a", Generation: 1, Phase: model.UnitRunning, Served: true}
	next := model.UnitStatus{ID: "new", Cluster: "a", Generation: 2, Phase: model.UnitDeploying}
	in := func(u model.UnitStatus, phase model.UnitPhase) model.UnitStatus { u.Phase = phase; return u }
	// The new unit has taken over the volume and does not run. The record of the old one lags.
	first := model.UnitStatus{ID: "old", Cluster: "a", Revision: 1, Phase: model.UnitRunning, Served: true, Volume: &model.UnitVolume{}}
	heir := model.UnitStatus{ID: "new", Cluster: "a", Revision: 2, Phase: model.UnitDown, Served: true, Volume: first.Volume}
	far := model.UnitStatus{ID: "far", Cluster: "b", Phase: model.UnitRunning}
	for _, c := range []struct {
		units         []model.UnitStatus
		cluster, want string
	}{
		{[]model.UnitStatus{next, old}, "", "old"},
		{[]model.UnitStatus{next, in(old, model.UnitDown)}, "", "old"},
		{[]model.UnitStatus{old, in(next, model.UnitRunning)}, "", "new"},
		{[]model.UnitStatus{first, heir}, "", "new"},
		{[]model.UnitStatus{heir, first}, "", "new"},
		{[]model.UnitStatus{in(old, model.UnitDeleting), far}, "", "far"},
		{[]model.UnitStatus{old, far}, "b", "far"},
		{[]model.UnitStatus{old, far}, "", "runs in a, b: choose one with --cluster"},
		{[]model.UnitStatus{old}, "b", "only in a"},
		{nil, "", "runs in no cluster"},
	} {
		got, err := servingUnit("d", c.units, c.cluster)
		if err == nil && got.ID != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v in %q: got %q, %v, want %s", c.units, c.cluster, got.ID, err, c.want)
		}
	}
}

func TestOneProjectCannotTakeAllSlots(t *testing.T) {
	t.Parallel()
	s := gridSlots{gridLimits: callLimits}
	var leaves []func()
	fill := func(project string) (taken int) {
		for i := range s.perNode {
			if leave, err := s.take(project, fmt.Sprint(project, i)); err == nil {
				leaves, taken = append(leaves, leave), taken+1
			}
		}
		return taken
	}
	if a, b, c := fill("a"), fill("b"), fill("c"); a != s.perProject || b == 0 || a+b+c != s.perNode {
		t.Errorf("three projects got %d, %d and %d slots", a, b, c)
	}
	for _, leave := range leaves {
		leave()
	}
	if s.all+len(s.byDeployment)+len(s.byProject) != 0 {
		t.Errorf("left over: %d, %v, %v", s.all, s.byDeployment, s.byProject)
	}
}
