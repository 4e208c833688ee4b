package web

import (
	"context"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// HeaderTraceParent is the W3C trace context: VERSION-TRACE-SPAN-FLAGS.
const HeaderTraceParent = "Traceparent"

// commandOrigin returns a command's origin: the request and its caller, if the change records them,
// and the version of the access rights that allowed it. Puts of packages and runtime states record
// no request, and must not pay for this.
func (rq Request) commandOrigin(cmd storage.Command) (from storage.From) {
	if caller := CallerOf(rq.Ctx); caller != nil {
		from.By = model.ChangedBy{By: caller.Principal, ByName: caller.Name}
		if AuthMode(rq) == config.AuthEnforce {
			from.AccessIndex = caller.Index
		}
	}
	if rq.Span != nil {
		rq.traceCommand(cmd)
		from.TraceParent = rq.Span.TraceParent()
	}
	switch cmd.(type) {
	case storage.PutPackage, storage.UpdateRuntimeState:
		return from
	}
	from.RequestID = rq.ID()
	if rq.Span == nil {
		// Pass on unsampled traces too: a CRM that gets no trace context starts its own trace.
		from.TraceParent = tracing.PassOn(string(rq.Ctx.Request.Header.Peek(HeaderTraceParent)))
	}
	return from
}

// allowedAnew rechecks the caller's rights after any rights have changed since seen. It returns the
// version of the access rights that it checked against.
func (rq Request) allowedAnew(ctx context.Context, seen uint64) (uint64, error) {
	caller, err := rq.Node.Guard.Current(ctx, CallerOf(rq.Ctx))
	if err != nil {
		return 0, rq.recheckFailed(err)
	}
	if err := rq.May(caller, rq.Route); err != nil {
		rq.Node.Counters.Refusals[WhyNoRight].Inc()
		return 0, err
	}
	if caller.Index <= seen {
		return 0, model.Errorf(model.CodeUnavailable, "this node does not have the latest access rights yet; nothing was changed: try again")
	}
	rq.Ctx.SetUserValue(CallerKey{}, caller)
	return caller.Index, nil
}

// traceCommand records in a request's span what the request changes.
func (rq Request) traceCommand(command storage.Command) {
	name := tracing.Package
	switch command.(type) {
	case storage.PutDeployment, storage.DeleteDeployment, storage.TakeOver:
		name = tracing.Deployment
	case storage.PutCluster, storage.DeleteCluster:
		name = tracing.Cluster
	case storage.UpdateRuntimeState, storage.Barrier:
		return
	}
	rq.Span.Text(name, NameOf(command))
}
