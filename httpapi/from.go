package httpapi

import (
	"context"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/identity"
	"github.com/oprc/oprc-pm/internal/tracing"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// headerTraceParent is the W3C trace context: VERSION-TRACE-SPAN-FLAGS.
const headerTraceParent = "Traceparent"

// from says of which request a command came and who sent that, where it is noted with the
// change, and by which state of all rights it was allowed. Puts of packages and runtime states
// note no request, and are to cost nothing for it.
func (rq request) from(cmd storage.Command) (from storage.From) {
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
		// Also one that is not sampled: a CRM that gets none begins a trace of its own.
		from.TraceParent = tracing.PassOn(string(rq.ctx.Request.Header.Peek(headerTraceParent)))
	}
	return from
}

// allowedAnew looks at the sender's rights once more, after somebody's have changed since seen,
// and returns the state of all rights that it was decided by.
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
		return 0, model.Errorf(model.CodeUnavailable, "this node does not know yet who may do what now; nothing was changed: try again")
	}
	rq.ctx.SetUserValue(callerKey{}, caller)
	return caller.Index, nil
}
