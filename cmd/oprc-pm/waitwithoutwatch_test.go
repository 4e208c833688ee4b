package main

import (
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync/atomic"
	"testing"
	"time"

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

// proxyInBubble starts a proxy to a node in a bubble. before runs for each request, and reports whether it has answered.
func proxyInBubble(t *testing.T, server string, before func(http.ResponseWriter, *http.Request) bool) string {
	t.Helper()
	node, err := url.Parse(server)
	check(t, err)
	proxy := relayTo(node)
	proxy.Transport, proxy.ErrorLog = httpClient(t).Transport, log.New(io.Discard, "", 0)
	return serveInBubble(t, func(w http.ResponseWriter, r *http.Request) {
		if !before(w, r) {
			proxy.ServeHTTP(w, r)
		}
	})
}

// Fault: No node can answer for two minutes while a command waits for a rollout.
// Expected: The command ends with the rollout's outcome.
func TestWaitingOutlastsAnOutage(t *testing.T) {
	inBubble(t, func(t *testing.T) {
		s := startShops(t)
		s.run(cli.ExitOK, "rollout pause till")
		s.feed(cli.ExitOK, "apply", strings.Replace(tillFile, "till:1", "till:2", 1))
		s.run(cli.ExitOK, "rollout resume till")
		var outageEnd atomic.Pointer[time.Time]
		proxy := proxyInBubble(t, s.server, func(w http.ResponseWriter, r *http.Request) bool {
			if r.URL.Path == "/api/v1/watch" {
				outageEnd.CompareAndSwap(nil, new(time.Now().Add(2*time.Minute)))
			}
			end := outageEnd.Load()
			isDown := end != nil && time.Now().Before(*end)
			if isDown {
				http.Error(w, `{"code":"unavailable","error":"no leader"}`, http.StatusServiceUnavailable)
			}
			return isDown
		})
		contains(t, commandsAt(t, proxy)(cli.ExitOK, "", "rollout status till --wait=10m"), "Complete")
		if outageEnd.Load() == nil {
			t.Error("the rollout was over before the outage")
		}
	})
}
