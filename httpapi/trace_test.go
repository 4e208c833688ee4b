package httpapi_test

import (
	"context"
	"io"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/observe/audit"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/storage"
)

// noted keeps where commands came from, and fails for some.
type noted struct {
	storage.Store
	mu   sync.Mutex
	from []storage.From
}

func (s *noted) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.from = append(s.from, req.From)
	if _, ok := req.Command.(storage.DeletePackage); ok {
		return storage.Result{}, io.ErrUnexpectedEOF
	}
	return s.Store.Apply(ctx, req)
}

// TestTracedRequests: the span of a request says what it was and how it ended, and goes with its
// command; log and audit record name the trace. Probes and what is not to be traced leave nothing.
func TestTracedRequests(t *testing.T) {
	t.Parallel()
	const caller = "0af7651916cd43dd8448eb211c80319c"
	collector, set := testotlp.New(t), metrics.NewSet()
	tracer, err := tracing.New(tracing.Config{Collector: collector.URL + "/v1/traces", Node: "n1"}, slog.New(slog.DiscardHandler), set)
	if err != nil {
		t.Fatal(err)
	}
	l, records := openAudit(t, func(*audit.Config) {})
	store := &noted{}
	a := start(t, options{deps: func(d *httpapi.Deps) {
		d.Audit, d.Tracer = l, tracer
		store.Store, d.Store = d.Store, store
	}})
	traced, not := "Traceparent: 00-"+caller+"-b7ad6b7169203331-01", "Traceparent: 00-"+caller+"-b7ad6b7169203331-00"
	a.must(a.do(call{"PUT", pkgs + "/shop", `{"name":"shop"}`, []string{traced}}), 201)
	a.must(a.do(call{"PUT", pkgs + "/other", `{"name":"other"}`, []string{not}}), 201)
	a.must(a.do(call{"GET", pkgs + "/shop", "", nil}), 200)
	a.must(a.do(call{"GET", "/livez", "", []string{traced}}), 200)
	a.must(a.do(call{"GET", pkgs + "/none", "", []string{traced}}), 404)
	a.must(a.do(call{"DELETE", pkgs + "/shop", "", []string{traced}}), 500)
	a.stop()
	if err := tracer.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	spans := collector.Spans("")
	var got []string
	for _, s := range spans {
		text := s.Name + " " + s.Attributes[tracing.Status] + " " + s.Attributes[tracing.Package]
		if s.Failed {
			text += " failed"
		}
		got = append(got, text)
	}
	want := []string{"PUT /api/v1/packages/{name} 201 shop", "GET /api/v1/packages/{name} 404 ", "DELETE /api/v1/packages/{name} 500 shop failed"}
	if !slices.Equal(got, want) {
		t.Fatalf("got spans %q, want %q", got, want)
	}
	for i, id := range []string{spans[0].ID, "", spans[2].ID} {
		if parent := store.from[i].TraceParent; id == "" && parent != "" || id != "" && parent != "00-"+caller+"-"+id+"-01" {
			t.Errorf("command %d came with %q, want span %q", i, parent, id)
		}
	}
	for _, r := range records() {
		if r.Event == audit.Change && (r.TraceID == caller) != (r.Name == "shop") {
			t.Errorf("got record %+v", r)
		}
	}
	for line := range strings.Lines(a.log.String()) {
		if strings.Contains(line, "level=ERROR") && !strings.Contains(line, "trace_id="+caller) {
			t.Errorf("the log says %s", line)
		}
	}
}
