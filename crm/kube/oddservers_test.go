package kube

import (
	"context"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/streaming/pkg/httpstream"
	"k8s.io/streaming/pkg/httpstream/spdy"

	"github.com/oprc/oprc-pm/model"
)

// Fault: A port-forward is refused by a proxy, hangs in its upgrade to SPDY, or fails on its error stream.
// Expected: The caller gets the server's words, or an error when its context ends.
func TestOddPortForwards(t *testing.T) {
	t.Parallel()
	for want, serve := range map[string]func(w http.ResponseWriter, r *http.Request, hung context.CancelFunc, over <-chan struct{}){
		"status 500: No agent available": func(w http.ResponseWriter, _ *http.Request, _ context.CancelFunc, _ <-chan struct{}) {
			http.Error(w, "No agent available", http.StatusInternalServerError)
		},
		"was canceled": func(_ http.ResponseWriter, _ *http.Request, hung context.CancelFunc, over <-chan struct{}) {
			hung()
			<-over
		},
		"the port-forward fails: socat not found": func(w http.ResponseWriter, r *http.Request, _ context.CancelFunc, _ <-chan struct{}) {
			if _, err := httpstream.Handshake(r, w, []string{forwardProtocol}); err != nil {
				return
			}
			type opened struct {
				httpstream.Stream
				replied <-chan struct{}
			}
			streams := make(chan opened, 2)
			conn := spdy.NewResponseUpgrader().UpgradeResponse(w, r, func(s httpstream.Stream, replied <-chan struct{}) error {
				streams <- opened{s, replied}
				return nil
			})
			defer conn.Close()
			failures, data := <-streams, <-streams
			<-data.replied
			_ = data.Close()
			_, _ = io.WriteString(failures, "socat not found")
			_ = failures.Close()
			<-conn.CloseChan()
		},
	} {
		t.Run(want, func(t *testing.T) {
			t.Parallel()
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			over := make(chan struct{})
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				if r.Method == http.MethodGet {
					http.Error(w, "no WebSockets", http.StatusBadRequest)
					return
				}
				serve(w, r, cancel, over)
			}))
			defer server.Close()
			defer close(over)
			n, err := Open(Config{Kubeconfig: kubeconfig(t, server.URL)})
			if err != nil {
				t.Fatal(err)
			}
			defer n.Close()
			if _, err := n.openShard(ctx, model.RunningGrid{Pod: "p", Port: 80}, Shard{}); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		})
	}
}

// Fault: The exec plugin of a kubeconfig is missing, or waits for a login.
// Expected: The error names the plugin, and the request ends with its context.
func TestExecPluginsThatGiveNothing(t *testing.T) {
	t.Parallel()
	// The plugin waits for as long as the test's folder exists.
	dir := t.TempDir()
	for want, plugin := range map[string]string{
		"exec plugin no-such-plugin fails": "command: no-such-plugin",
		"exec plugin sh gives no":          `command: sh, args: [-c, 'while [ -d "$0" ]; do sleep 0.05; done', "` + dir + `"]`,
	} {
		file := filepath.Join(dir, "kubeconfig")
		if err := os.WriteFile(file, []byte(`{apiVersion: v1, kind: Config, current-context: c, contexts: [{name: c, context: {cluster: c, user: u}}],
 clusters: [{name: c, cluster: {server: "https://127.0.0.1:1"}}],
 users: [{name: u, user: {exec: {apiVersion: client.authentication.k8s.io/v1, interactiveMode: Never, `+plugin+`}}}]}`), 0o600); err != nil {
			t.Fatal(err)
		}
		n, err := Open(Config{Kubeconfig: file})
		if err != nil {
			t.Fatal(err)
		}
		for range 2 {
			patience := 200 * time.Millisecond
			if strings.HasSuffix(want, "fails") {
				patience = time.Minute
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			_, err := n.MissingPermissions(ctx)
			if cancel(); err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		// An agent waits for the requests of its proxy before it stops.
		ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
		proxy, err := n.Proxy(ctx)
		if err != nil {
			t.Fatal(err)
		}
		answer := httptest.NewRecorder()
		proxy.ServeHTTP(answer, httptest.NewRequestWithContext(ctx, http.MethodGet, "/api", nil))
		cancel()
		if answer.Code != http.StatusBadGateway {
			t.Errorf("got status %d from the proxy, want 502", answer.Code)
		}
		n.Close()
	}
}
