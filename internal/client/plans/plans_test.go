package plans

import (
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/client"
	"github.com/oprc/oprc-pm/model"
)

// serve returns a client of a server that answers with handler.
func serve(t *testing.T, handler http.HandlerFunc) *client.Client {
	t.Helper()
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		handler(w, r)
	}))
	t.Cleanup(server.Close)
	cfg := client.DefaultConfig()
	cfg.Servers = []string{server.URL}
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

func TestGet(t *testing.T) {
	t.Parallel()
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.WriteString(w, `{"id":"`+r.Method+" "+r.URL.RequestURI()+`"}`)
	})
	const want = "GET /api/v1/deployments/d/plan"
	if got, err := Get(t.Context(), c, "d"); err != nil || got.ID != want {
		t.Errorf("got the request %q and error %v, want %s", got.ID, err, want)
	}
}

// A package is planned together with the deployments that go with it.
func TestPlanPackageSendsItsDeployments(t *testing.T) {
	t.Parallel()
	var query string
	var sent struct {
		Name        string
		Deployments []model.Deployment
	}
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		query = r.URL.RawQuery
		if err := json.NewDecoder(r.Body).Decode(&sent); err != nil {
			t.Error(err)
		}
		_, _ = io.WriteString(w, `{"id":"shop","would":"update","deployments":[{"id":"d","would":"roll"}],"plans":[{"id":"d","would":"roll","units":[{"id":"u"}]}],"omitted":2}`)
	})
	planned, err := OfPackage(t.Context(), c, model.Package{Name: "shop"}, []model.Deployment{{Key: "d", PackageName: "shop", ClassKey: "C"}}, true)
	if err != nil {
		t.Fatal(err)
	}
	if query != "apply_deployments=true&dry_run=true&force=true&take_over=true" || sent.Name != "shop" || len(sent.Deployments) != 1 || sent.Deployments[0].Key != "d" {
		t.Errorf("sent %+v with %s", sent, query)
	}
	if planned.Would != "update" || planned.Omitted != 2 || !planned.Deployments[0].Changed() || planned.Plans[0].Units[0].ID != "u" {
		t.Errorf("got %+v", planned)
	}
	if _, err := OfDeployment(t.Context(), c, model.Deployment{Key: "d"}); err != nil || query != "dry_run=true&take_over=true" {
		t.Errorf("plan of a deployment: %v, query %s", err, query)
	}
}

// Fault: A server of an earlier release would plan a deployment without its secrets.
// Expected: The plan is refused, as the write would be.
func TestOlderServerPlansNoSecrets(t *testing.T) {
	t.Parallel()
	c := serve(t, func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("strict") == "true" {
			w.WriteHeader(http.StatusBadRequest)
		}
		_, _ = io.WriteString(w, `{"error":"functions[0].secrets: unknown field","code":"invalid"}`)
	})
	_, err := OfDeployment(t.Context(), c, model.Deployment{Key: "d", Functions: []model.FunctionDeploymentSpec{{Secrets: []string{"db"}}}})
	if err == nil || !strings.Contains(err.Error(), "may run an older release") {
		t.Errorf("got %v, want a refusal", err)
	}
}
