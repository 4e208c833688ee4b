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

// commandOrigin returns the origin that is sent with a command: the caller, the access index (the log index of the last
// change of rights when the caller's rights were checked), the request id and the trace context. The store does not
// record the request id for puts of packages and runtime states, so commandOrigin saves the cost of filling it in for
// them.
func (rq Request) commandOrigin(cmd storage.Command) (from storage.From) {
	if caller := CallerOf(rq.Ctx); caller != nil {
		from.By = model.ChangedBy{By: caller.Principal, ByName: caller.Name}
		if AuthMode(rq) == config.AuthEnforce {
			from.AccessIndex = caller.AccessIndex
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
	from.Promotion, _ = rq.Ctx.UserValue(promotionKey{}).(string)
	if rq.Span == nil {
		// Pass on unsampled traces too: a CRM that gets no trace context starts its own trace.
		from.TraceParent = tracing.SanitizeTraceParent(string(rq.Ctx.Request.Header.Peek(HeaderTraceParent)))
	}
	return from
}

type promotionKey struct{}

// SetPromotion marks the request as a promotion. note becomes the storage.From.Promotion of its commands.
func SetPromotion(rq Request, note string) { rq.Ctx.SetUserValue(promotionKey{}, note) }

// reauthorize checks the caller's rights again after the access rights have changed. The access index is the log index
// of the last change of rights, and seen is its value at the previous check. reauthorize returns the new access index.
// It fails if the caller has lost the permission, or if this node has not applied the change of rights yet.
func (rq Request) reauthorize(ctx context.Context, seen uint64) (uint64, error) {
	caller, err := rq.Node.Authenticator.Recheck(ctx, CallerOf(rq.Ctx))
	if err != nil {
		return 0, rq.recheckFailed(err)
	}
	if err := rq.Authorize(caller, rq.Route); err != nil {
		rq.Node.Counters.Refusals[RefusalNoPermission].Inc()
		return 0, err
	}
	if caller.AccessIndex <= seen {
		return 0, model.Errorf(model.CodeUnavailable, "this node does not have the latest access rights yet; nothing was changed: try again")
	}
	rq.Ctx.SetUserValue(CallerKey{}, caller)
	return caller.AccessIndex, nil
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
	rq.Span.SetString(name, DocumentNameOf(command))
}
