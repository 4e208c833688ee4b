package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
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
func (x caller) trace(c *unitCall) *tracing.Span {
	if x.deps.Tracer == nil || tracing.IDOf(c.from.TraceParent) == "" {
		return nil
	}
	request := c.from.TraceParent
	c.from.TraceParent = ""
	if c.call == decision.CallStatus && (c.late || decision.IsSettled(c.record)) {
		return nil
	}
	span := x.deps.Tracer.Part(request, tracing.Part{Name: "crm " + c.call, Calls: true, Late: c.late})
	span.Text(tracing.Deployment, c.key)
	span.Text(tracing.Cluster, c.record.Cluster)
	span.Text(tracing.Unit, c.record.ID)
	c.from.TraceParent = span.TraceParent()
	return span
}
