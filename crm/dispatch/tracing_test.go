package dispatch

import (
	"log/slog"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"

	"github.com/oprc/oprc-pm/crm"
	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/dev/testotlp"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
)

// TestCallsAreTraced: calls join the request's trace while the request is recent, and get their own
// traces later. Polls of running units are not traced, so no trace grows forever.
func TestCallsAreTraced(t *testing.T) {
	t.Parallel()
	const trace, request = "0af7651916cd43dd8448eb211c80319c", "b7ad6b7169203331"
	collector := testotlp.New(t)
	tracer, err := tracing.New(tracing.Config{Collector: collector.URL + "/v1/traces", Ratio: 1}, slog.New(slog.DiscardHandler), metrics.NewSet())
	if err != nil {
		t.Fatal(err)
	}
	r := (&Dispatcher{deps: Deps{Tracer: tracer}}).newRun(t.Context(), 1)
	now := time.Now()
	type expected struct{ trace, link string }
	own, linked, none := expected{trace: trace}, expected{link: trace}, expected{}
	want := map[string]expected{}
	for name, tt := range map[string]struct {
		call   string
		phase  model.UnitPhase
		ago    time.Duration
		parent string
		want   expected
	}{
		"deploy":            {decision.CallDeploy, model.UnitPending, time.Second, request, own},
		"does it run":       {decision.CallStatus, model.UnitDeploying, time.Second, request, own},
		"does it still run": {decision.CallStatus, model.UnitRunning, time.Second, request, none},
		"deploy it again":   {decision.CallDeploy, model.UnitPending, 2 * time.Hour, request, linked},
		"it never runs":     {decision.CallStatus, model.UnitDeploying, 2 * time.Hour, request, none},
		"not traced":        {decision.CallDeploy, model.UnitPending, time.Second, "", none},
	} {
		at := now.Add(-tt.ago)
		of := unitCall{key: name, call: tt.call, late: isLate(model.Deployment{Meta: model.Meta{UpdatedAt: &at}}, now), record: model.UnitStatus{Phase: tt.phase}}
		if tt.parent != "" {
			of.from = crm.Origin{TraceParent: "00-" + trace + "-" + tt.parent + "-01"}
		}
		span := r.caller.trace(&of)
		if of.from.TraceParent != span.TraceParent() || (span != nil) != (tt.want != none) {
			t.Errorf("%s: the CRM is told %q, the span is %q", name, of.from.TraceParent, span.TraceParent())
		}
		span.End(nil)
		want[name] = tt.want
	}
	const unsampled = "00-" + trace + "-" + request + "-00"
	quiet := unitCall{call: decision.CallDeploy, from: crm.Origin{TraceParent: unsampled}}
	if span := r.caller.trace(&quiet); span != nil || quiet.from.TraceParent != unsampled {
		t.Errorf("not sampled: the CRM is told %q, the span is %q", quiet.from.TraceParent, span.TraceParent())
	}
	if err := tracer.Close(t.Context()); err != nil {
		t.Fatal(err)
	}
	for _, s := range collector.Spans("") {
		name := s.Attributes[tracing.Deployment]
		switch w := want[name]; {
		case w.trace != "" && (s.Trace != trace || s.Parent != request):
			t.Errorf("%s: got %+v, want it in the request's trace", name, s)
		case w.link != "" && (s.Trace == trace || len(s.Links) != 1 || s.Links[0] != trace):
			t.Errorf("%s: got %+v, want a trace of its own with a link", name, s)
		}
		delete(want, name)
	}
	for name, w := range want {
		if w != none {
			t.Errorf("%s: there is no span", name)
		}
	}
}
