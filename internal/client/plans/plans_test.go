package plans

import (
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/oprc/oprc-pm/internal/client"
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
