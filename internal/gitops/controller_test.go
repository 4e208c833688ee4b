package gitops

import (
	"context"
	"fmt"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/rest"
)

// lines passes on each line of a log.
type lines chan string

func (l lines) Write(line []byte) (int, error) {
	l <- string(line)
	return len(line), nil
}

// TestRecoveryIsLoggedWithoutAList: a Kubernetes that streams lists is never asked for one.
func TestRecoveryIsLoggedWithoutAList(t *testing.T) {
	t.Parallel()
	var defined atomic.Bool
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !defined.Load() || r.FormValue("sendInitialEvents") == "" {
			http.NotFound(w, r)
			return
		}
		w.Header().Set("Content-Type", "application/json")
		_, _ = fmt.Fprintln(w, `{"type":"BOOKMARK","object":{"kind":"OPackage","apiVersion":"pm.oaas.io/v1alpha1",`+
			`"metadata":{"resourceVersion":"1","annotations":{"k8s.io/initial-events-end":"true"}}}}`)
		_ = http.NewResponseController(w).Flush()
		<-r.Context().Done()
	}))
	defer server.Close()
	log := make(lines, 16)
	c := &controller{Config: Config{Kubernetes: dynamic.NewForConfigOrDie(&rest.Config{Host: server.URL}), Logger: slog.New(slog.NewTextHandler(log, nil))}}
	store, err := c.store(kindPackage, "team")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	var running sync.WaitGroup
	running.Go(func() { store.RunWithContext(ctx) })
	defer running.Wait()
	defer cancel()
	for _, want := range []string{"resource definitions are not installed", "can be read again"} {
		select {
		case got := <-log:
			if !strings.Contains(got, want) {
				t.Fatalf("got %q, want %q", got, want)
			}
		case <-ctx.Done():
			t.Fatalf("the log never says %q", want)
		}
		defined.Store(true)
	}
}
