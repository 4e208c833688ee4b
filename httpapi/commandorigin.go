package httpapi

import (
	"context"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/observe/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// headerTraceParent is the W3C trace context: VERSION-TRACE-SPAN-FLAGS.
const headerTraceParent = "Traceparent"

// commandOrigin returns a command's origin: the request and its caller, if the change records them,
// and the version of the access rights that allowed it. Puts of packages and runtime states record
// no request, and must not pay for this.
func (rq request) commandOrigin(cmd storage.Command) (from storage.From) {
	if caller := callerOf(rq.ctx); caller != nil {
		from.By = model.ChangedBy{By: caller.Principal, ByName: caller.Name}
		if rq.s.cfg.Auth == config.AuthEnforce {
			from.AccessIndex = caller.Index
		}
	}
	if rq.span != nil {
		rq.traceCommand(cmd)
		from.TraceParent = rq.span.TraceParent()
	}
	switch cmd.(type) {
	case storage.PutPackage, storage.UpdateRuntimeState:
		return from
	}
	from.RequestID = rq.id()
	if rq.span == nil {
		// Pass on unsampled traces too: a CRM that gets no trace context starts its own trace.
		from.TraceParent = tracing.PassOn(string(rq.ctx.Request.Header.Peek(headerTraceParent)))
	}
	return from
}

// allowedAnew rechecks the caller's rights after any rights have changed since seen. It returns the
// version of the access rights that it checked against.
func (rq request) allowedAnew(ctx context.Context, seen uint64) (uint64, error) {
	caller, err := rq.s.guard.Current(ctx, callerOf(rq.ctx))
	if err != nil {
		if identity.Refused(err) {
			rq.s.metrics.refusals[whyBad].Inc()
			rq.challenge(true)
			return 0, unauthenticated(err)
		}
		return 0, err
	}
	if err := rq.may(caller, rq.route); err != nil {
		rq.s.metrics.refusals[whyNoRight].Inc()
		return 0, err
	}
	if caller.Index <= seen {
		return 0, model.Errorf(model.CodeUnavailable, "this node does not have the latest access rights yet; nothing was changed: try again")
	}
	rq.ctx.SetUserValue(callerKey{}, caller)
	return caller.Index, nil
}
