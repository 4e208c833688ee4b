package dispatch

import (
	"time"

	"github.com/oprc/oprc-pm/crm/dispatch/decision"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
)

// lateCall is how long after an API request the resulting CRM calls still join the request's trace. Later calls, such
// as one that redeploys a lost unit, get their own traces.
const lateCall = time.Hour

func isLate(d model.Deployment, now time.Time) bool {
	return d.UpdatedAt != nil && now.Sub(*d.UpdatedAt) > lateCall
}

// trace starts the span of a call to a CRM, and makes the call carry that span instead of the span of the API request
// that caused it. It returns nil for calls that are not traced, and for polls of running units, which go on forever.
func (x caller) trace(c *unitCall) *tracing.Span {
	if x.deps.Tracer == nil || tracing.TraceIDOf(c.from.TraceParent) == "" {
		return nil
	}
	request := c.from.TraceParent
	c.from.TraceParent = ""
	if c.call == decision.CallStatus && (c.late || decision.IsSettled(c.record)) {
		return nil
	}
	span := x.deps.Tracer.StartChild(request, tracing.ChildSpan{Name: "crm " + c.call, IsClient: true, NewTrace: c.late})
	span.SetString(tracing.Deployment, c.key)
	span.SetString(tracing.Cluster, c.record.Cluster)
	span.SetString(tracing.Unit, c.record.ID)
	c.from.TraceParent = span.TraceParent()
	return span
}
