package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/internal/tracing"
	"github.com/oprc/oprc-pm/model"
)

// lateCall is how long after a request the resulting calls still join its trace. Later calls, such
// as for a lost unit, get their own traces.
const lateCall = time.Hour

func isLate(d model.Deployment, now time.Time) bool {
	return d.UpdatedAt != nil && now.Sub(*d.UpdatedAt) > lateCall
}

// trace starts the span of a call, and passes it to the CRM instead of the request's span. It
// returns nil for calls that are not traced, and for polls of running units, which go on forever.
func (r *run) trace(t *task) *tracing.Span {
	if r.deps.Tracer == nil || tracing.IDOf(t.from.TraceParent) == "" {
		return nil
	}
	request := t.from.TraceParent
	t.from.TraceParent = ""
	if t.call == callStatus && (t.late || settled(t.record)) {
		return nil
	}
	span := r.deps.Tracer.Part(request, tracing.Part{Name: "crm " + t.call, Calls: true, Late: t.late})
	span.Text(tracing.Deployment, t.key)
	span.Text(tracing.Cluster, t.record.Cluster)
	span.Text(tracing.Unit, t.record.ID)
	t.from.TraceParent = span.TraceParent()
	return span
}
