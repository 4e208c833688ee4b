package httpapi

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// allowedRead is a read by a caller whose rights may have changed since authentication. It is
// pooled together with the function that it passes to the store.
type allowedRead struct {
	rq     request
	caller *identity.Caller
	fn     func(storage.Reader) error
	run    func(storage.Reader) error
}

var allowedReads = sync.Pool{New: func() any {
	a := new(allowedRead)
	a.run = a.read
	return a
}}

// read checks the caller's rights in the view, and then runs the actual read.
func (a *allowedRead) read(r storage.Reader) error {
	now, err := a.rq.stillMay(r, a.caller)
	if err != nil {
		return err
	}
	if a.rq.route.resource == access.Access {
		return a.fn(r) // the handler filters projects with governs
	}
	return a.fn(a.rq.s.shown(r, now))
}

// stillMay returns the caller with the rights found in a view. It returns an error if the caller
// has lost the required right.
func (rq request) stillMay(r storage.Reader, c *identity.Caller) (*identity.Caller, error) {
	now, err := rq.s.guard.Renewed(r, c)
	if err != nil {
		if identity.Refused(err) {
			rq.s.metrics.refusals[whyBad].Inc()
			rq.challenge(true)
			return nil, unauthenticated(err)
		}
		return nil, err
	}
	if now == c {
		return now, nil // already checked
	}
	if err := rq.may(now, rq.route); err != nil {
		rq.s.metrics.refusals[whyNoRight].Inc()
		return nil, err
	}
	return now, nil
}

// asAllowed makes a read check the caller's rights first, if necessary. release must be called.
func (rq request) asAllowed(fn func(storage.Reader) error) (run func(storage.Reader) error, release func()) {
	if rq.route == nil || rq.route.resource != access.Access && rq.s.cfg.Auth != config.AuthEnforce {
		return fn, nothing
	}
	if rq.route.resource == access.Public {
		return fn, nothing // signing in or out does not require the right to read one's own token
	}
	caller := callerOf(rq.ctx)
	if caller == nil {
		return fn, nothing
	}
	a := allowedReads.Get().(*allowedRead)
	a.rq, a.caller, a.fn = rq, caller, fn
	return a.run, a.release
}

func nothing() {}

func (a *allowedRead) release() {
	a.rq, a.caller, a.fn = request{}, nil, nil
	allowedReads.Put(a)
}

// missing returns the not-found error for the document named in the path.
func (rq request) missing(r *servedRoute) error {
	parameter, kind := "name", ""
	switch r.resource {
	case access.Packages:
		kind = "package"
	case access.Deployments:
		parameter, kind = "key", "deployment"
	case access.RuntimeStates:
		parameter, kind = "key", "runtime state"
	default:
		kind = "cluster"
	}
	name, err := rq.pathParam(parameter)
	if err != nil {
		parameter = "id"
		if name, err = rq.pathParam(parameter); err != nil {
			return err
		}
	}
	return model.Errorf(model.CodeNotFound, "%s %q does not exist", kind, name)
}

// allowedWatcher is a watcher that stops when its caller loses the required right.
type allowedWatcher struct {
	storage.Watcher
	allowed standing
}

// follow opens a watcher for the duration of a request.
func (rq request) follow(ctx context.Context, since uint64, kinds ...storage.Kind) (*allowedWatcher, error) {
	watcher, err := rq.s.deps.Store.Watch(ctx, storage.WatchOptions{Since: since, Kinds: append(kinds, storage.KindAccess), Moves: rq.s.isTenant(callerOf(rq.ctx))})
	if err != nil {
		return nil, err
	}
	w := &allowedWatcher{watcher, rq.standing()}
	// The right may have been revoked before the watcher could see that.
	if err := w.allowed.check(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next implements storage.Watcher.
func (w *allowedWatcher) Next(ctx context.Context) ([]storage.Event, uint64, error) {
	events, index, err := w.Watcher.Next(ctx)
	if err == nil {
		err = w.allowed.check(ctx)
	}
	if err == nil && w.allowed.caller != nil && w.allowed.s.isTenant(w.allowed.caller) {
		events = slices.DeleteFunc(slices.Clone(events), func(e storage.Event) bool { return !w.allowed.sees(e) })
	}
	return events, index, err
}

// standing is a caller's right to an operation that continues after the handler has returned.
type standing struct {
	s      *Server
	caller *identity.Caller
	route  *servedRoute
}

// standing returns the right under which the request was admitted.
func (rq request) standing() standing {
	if rq.s.cfg.Auth != config.AuthEnforce {
		return standing{}
	}
	return standing{rq.s, callerOf(rq.ctx), rq.route}
}

// until returns when the credential expires; zero means never.
func (a *standing) until() time.Time {
	if a.caller == nil {
		return time.Time{}
	}
	return a.caller.Until
}

// check rechecks the right in this node's applied state, so that nothing newer than a revocation is
// sent.
func (a *standing) check(ctx context.Context) error {
	if a.caller == nil {
		return nil
	}
	now, err := a.s.guard.Current(ctx, a.caller)
	return a.renew(now, err)
}

// checkIn is like check, but uses the given view.
func (a *standing) checkIn(r storage.Reader) error {
	if a.caller == nil {
		return nil
	}
	now, err := a.s.guard.Renewed(r, a.caller)
	return a.renew(now, err)
}

// renew stores the caller's current rights. It returns an error if the caller has lost this right,
// or if the set of visible projects has changed.
func (a *standing) renew(now *identity.Caller, err error) error {
	if err != nil {
		if identity.Refused(err) {
			return unauthenticated(err)
		}
		return err
	}
	before := a.caller
	a.caller = now
	switch {
	case !mayCall(now, a.route):
		return model.Errorf(model.CodeForbidden, "your right to do this was revoked")
	case a.s.isTenant(before) != a.s.isTenant(now) || a.s.isTenant(now) && !maps.Equal(before.Projects, now.Projects):
		return model.Errorf(model.CodeGone, "the projects in which you have rights have changed; read the state again")
	}
	return nil
}

// sees reports whether the client may see a change.
func (a *standing) sees(e storage.Event) bool { return a.caller == nil || a.s.sees(a.caller, e) }
