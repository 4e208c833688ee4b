package tracing_test

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/internal/dev/testleak"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
)

func TestMain(m *testing.M) { os.Exit(testleak.Run(m)) }

const (
	caller    = "0af7651916cd43dd8448eb211c80319c"
	sampled   = "00-" + caller + "-b7ad6b7169203331-01"
	unsampled = "00-" + caller + "-b7ad6b7169203331-00"
)

// lines is a log that can be read while it is written.
type lines struct {
	mu   sync.Mutex
	text strings.Builder
}

func (l *lines) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

func (l *lines) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

func open(t *testing.T, url string, ratio float64, log io.Writer) (*tracing.Tracer, *metrics.Set) {
	t.Helper()
	set := metrics.NewSet()
	tracer, err := tracing.New(tracing.Config{Collector: url + "/v1/traces", Ratio: ratio, Node: "n1"}, slog.New(slog.NewTextHandler(log, nil)), set)
	if err != nil {
		t.Fatal(err)
	}
	return tracer, set
}

func end(t *testing.T, tracer *tracing.Tracer, within time.Duration) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), within)
	defer cancel()
	if err := tracer.Close(ctx); err != nil {
		t.Error(err)
	}
}

func count(set *metrics.Set, result string) uint64 {
	return set.GetOrCreateCounter(`oprc_trace_spans_total{result="` + result + `"}`).Get()
}

// TestWhatIsTraced: the sender of a request decides. If it doesn't, the sampling ratio does.
func TestWhatIsTraced(t *testing.T) {
	c := testotlp.New(t)
	tracer, set := open(t, c.URL, 0, io.Discard)
	for _, tt := range []struct {
		parent string
		ratio  float64
		want   bool
	}{
		{"", 0, false}, {"", 1, true}, {sampled, 0, true}, {unsampled, 1, false},
		{"x" + sampled[1:], 0, false}, {"x" + unsampled[1:], 1, true}, {strings.Repeat("0", 55), 1, true},
	} {
		tracer.SetRatio(tt.ratio)
		span := tracer.StartRequest("GET /", []byte(tt.parent))
		if (span != nil) != tt.want {
			t.Errorf("%q at %v: got %v", tt.parent, tt.ratio, span)
		}
		if tt.parent == sampled && (span.TraceID() != caller || tracing.TraceIDOf(span.TraceParent()) != caller) {
			t.Errorf("got trace %s, want the caller's", span.TraceID())
		}
		span.End(nil)
	}
	tracer.SetRatio(0.5)
	traced := 0
	for range 1000 {
		if span := tracer.StartRequest("GET /", nil); span != nil {
			traced++
		}
	}
	if traced < 400 || traced > 600 {
		t.Errorf("%d of 1000 requests are traced at 0.5", traced)
	}
	end(t, tracer, time.Minute)
	if got := len(c.Spans("")); got != 4 || count(set, "sent") != 4 {
		t.Errorf("the collector got %d spans, %d are counted; want 4", got, count(set, "sent"))
	}
}

// TestParts: parts are below the request; late ones have a trace of their own, which names it.
func TestParts(t *testing.T) {
	c := testotlp.New(t)
	tracer, _ := open(t, c.URL, 1, io.Discard)
	request := tracer.StartRequest("PUT /", nil)
	begun := time.Now().Add(-time.Minute)
	part := tracer.StartChild(request.TraceParent(), tracing.ChildSpan{Name: "apply", StartTime: begun})
	part.SetString(tracing.Deployment, "shop")
	part.SetInt(tracing.Index, 7)
	part.End(errors.New("get http://u:canary@host: refused"))
	late := tracer.StartChild(request.TraceParent(), tracing.ChildSpan{Name: "crm deploy", IsClient: true, NewTrace: true})
	late.End(nil)
	for _, parent := range []string{"", unsampled, "nonsense"} {
		if span := tracer.StartChild(parent, tracing.ChildSpan{Name: "none"}); span != nil {
			t.Errorf("a part of %q is traced", parent)
		}
	}
	request.End(nil)
	end(t, tracer, time.Minute)
	spans := map[string]testotlp.Span{}
	for _, s := range c.Spans("") {
		spans[s.Name] = s
	}
	apply, root := spans["apply"], spans["PUT /"]
	if apply.Parent != root.ID || apply.Trace != root.Trace || root.Parent != "" || !apply.Start.Equal(begun.Round(0)) || apply.Node != "n1" {
		t.Errorf("got %+v below %+v", apply, root)
	}
	if apply.Attributes[tracing.Deployment] != "shop" || apply.Attributes[tracing.Index] != "7" || !apply.Failed || root.Failed || strings.Contains(apply.Attributes["status"], "canary") {
		t.Errorf("got %+v", apply)
	}
	if own := spans["crm deploy"]; own.Trace == root.Trace || own.Parent != "" || len(own.Links) != 1 || own.Links[0] != root.Trace || len(spans) != 3 {
		t.Errorf("got %+v, want a trace of its own with a link to %s", own, root.Trace)
	}
}

// TestCollectorHangs: nobody waits for a collector that does not answer, what finds no room is
// dropped and counted, and the end is bounded.
func TestCollectorHangs(t *testing.T) {
	tracer, set := open(t, testotlp.NewHanging(t), 1, io.Discard)
	// The library gives up each of many batches after 10 s at the earliest, and no busy machine needs
	// as long for all.
	const limit = 30 * time.Second
	begun := time.Now()
	const many = 6000
	for range many {
		tracer.StartRequest("GET /", nil).End(nil)
	}
	if took := time.Since(begun); took > limit {
		t.Errorf("%d spans took %v", many, took)
	}
	begun = time.Now()
	end(t, tracer, 100*time.Millisecond)
	if took := time.Since(begun); took > limit {
		t.Errorf("the end took %v", took)
	}
	dropped, failed := count(set, "dropped"), count(set, "failed")
	if dropped == 0 || dropped+failed != many || count(set, "sent") != 0 {
		t.Errorf("dropped %d, failed %d, want %d together", dropped, failed, many)
	}
}

// TestCollectorRefuses: that is told once, not with each batch, and so is the end of it.
func TestCollectorRefuses(t *testing.T) {
	c := testotlp.New(t)
	c.FailureStatus.Store(401)
	var log lines
	tracer, set := open(t, c.URL, 1, &log)
	send := func(spans int) {
		t.Helper()
		for range spans {
			tracer.StartRequest("GET /", nil).End(nil)
		}
	}
	await := func(result string, want uint64) {
		t.Helper()
		deadline, tick := time.After(time.Minute), time.NewTicker(time.Millisecond)
		defer tick.Stop()
		for count(set, result) < want {
			select {
			case <-tick.C:
			case <-deadline:
				t.Fatalf("%d spans %s, want %d", count(set, result), result, want)
			}
		}
	}
	send(3 * 512) // batches that are full go at once
	await("failed", 3*512)
	c.FailureStatus.Store(0)
	send(512)
	await("sent", 512)
	end(t, tracer, time.Minute)
	if text := log.String(); strings.Count(text, "does not accept traces") != 1 || !strings.Contains(text, "401") || strings.Count(text, "accepts traces again") != 1 {
		t.Errorf("the log says:\n%s", text)
	}
}

// TestOff: without a collector there is no tracer, and that costs nothing.
func TestOff(t *testing.T) {
	tracer, err := tracing.New(tracing.Config{Ratio: 1}, slog.New(slog.DiscardHandler), metrics.NewSet())
	if tracer != nil || err != nil {
		t.Fatalf("got %v, %v", tracer, err)
	}
	parent := []byte(sampled)
	if allocations := testing.AllocsPerRun(100, func() {
		span := tracer.StartRequest("GET /", parent)
		span.SetString(tracing.Deployment, "shop")
		tracer.StartChild(sampled, tracing.ChildSpan{Name: "commit"}).End(nil)
		span.End(nil)
	}); allocations != 0 {
		t.Errorf("%v allocations", allocations)
	}
	tracer.SetRatio(1)
	end(t, tracer, time.Second)
}
