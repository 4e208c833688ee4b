package main

import (
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// Fault: A watch is refused, or stays open and sends nothing.
// Expected: The commands that wait read the state again, and end with its outcome.
func TestWaitingNeedsNoWatch(t *testing.T) {
	t.Parallel()
	for name, watch := range map[string]http.HandlerFunc{
		"refused": func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusServiceUnavailable) },
		"silent": func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("Content-Type", "text/event-stream")
			_ = http.NewResponseController(w).Flush() // without it, the watch is just as silent
			<-r.Context().Done()
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			node, err := url.Parse(startNode(t))
			if err != nil {
				t.Fatal(err)
			}
			routes := http.NewServeMux()
			routes.Handle("/", &httputil.ReverseProxy{Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(node) }})
			routes.Handle("/api/v1/watch", watch)
			proxy := httptest.NewServer(routes)
			defer proxy.Close()
			run := commandsAt(t, proxy.URL)
			const page = "{key: page, class_key: Page, target_envs: [oaas-1]}"
			run(cli.ExitOK, webWith("1", page), "apply -f - --wait=1m")
			run(cli.ExitOK, webWith("2", page), "apply -f -")
			run(cli.ExitOK, "", "rollout status page --wait=1m")
			run(cli.ExitOK, "", "delete deployment page --yes --wait=1m")
		})
	}
}
