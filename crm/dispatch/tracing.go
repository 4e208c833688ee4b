package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/internal/tracing"
	"github.com/oprc/oprc-pm/model"
)

// lateCall is how long after a request the calls on its behalf are parts of its trace. Later
// ones, when a unit was lost for instance, have traces of their own.
const lateCall = time.Hour

func isLate(d model.Deployment, now time.Time) bool {
	return d.UpdatedAt != nil && now.Sub(*d.UpdatedAt) > lateCall
}

// trace begins the span of a call, and has the CRM told of that in place of the request's. It is
// nil for what is not traced, and for looks at units that run: these never end.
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
