package web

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
	rq     Request
	Caller *identity.Caller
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
	now, err := a.rq.stillMay(r, a.Caller)
	if err != nil {
		return err
	}
	if a.rq.Route.Resource == access.Access {
		return a.fn(r) // the handler filters projects with governs
	}
	return a.fn(a.rq.Node.Shown(r, now))
}

// recheckFailed returns the error for a caller whose credentials could not be confirmed.
func (rq Request) recheckFailed(err error) error {
	if !identity.Refused(err) {
		return err
	}
	rq.Node.Counters.Refusals[WhyBad].Inc()
	rq.Challenge(true)
	return Unauthenticated(err)
}

// stillMay returns the caller with the rights found in a view. It returns an error if the caller
// has lost the required right.
func (rq Request) stillMay(r storage.Reader, c *identity.Caller) (*identity.Caller, error) {
	now, err := rq.Node.Guard.Renewed(r, c)
	if err != nil {
		return nil, rq.recheckFailed(err)
	}
	if now == c {
		return now, nil // already checked
	}
	if err := rq.May(now, rq.Route); err != nil {
		rq.Node.Counters.Refusals[WhyNoRight].Inc()
		return nil, err
	}
	return now, nil
}

// asAllowed makes a read check the caller's rights first, if necessary. release must be called.
func (rq Request) asAllowed(fn func(storage.Reader) error) (run func(storage.Reader) error, release func()) {
	if rq.Route == nil || rq.Route.Resource != access.Access && AuthMode(rq) != config.AuthEnforce {
		return fn, nothing
	}
	if rq.Route.Resource == access.Public {
		return fn, nothing // signing in or out does not require the right to read one's own token
	}
	caller := CallerOf(rq.Ctx)
	if caller == nil {
		return fn, nothing
	}
	a := allowedReads.Get().(*allowedRead)
	a.rq, a.Caller, a.fn = rq, caller, fn
	return a.run, a.release
}

func nothing() {}

func (a *allowedRead) release() {
	a.rq, a.Caller, a.fn = Request{}, nil, nil
	allowedReads.Put(a)
}

// missing returns the not-found error for the document named in the path.
func (rq Request) missing(r *ServedRoute) error {
	parameter, kind := "name", ""
	switch r.Resource {
	case access.Packages:
		kind = "package"
	case access.Deployments:
		parameter, kind = "key", "deployment"
	case access.RuntimeStates:
		parameter, kind = "key", "runtime state"
	default:
		kind = "cluster"
	}
	name, err := rq.PathParam(parameter)
	if err != nil {
		parameter = "id"
		if name, err = rq.PathParam(parameter); err != nil {
			return err
		}
	}
	return model.Errorf(model.CodeNotFound, "%s %q does not exist", kind, name)
}

// AllowedWatcher is a watcher that stops when its caller loses the required right.
type AllowedWatcher struct {
	storage.Watcher
	allowed Standing
}

// Follow opens a watcher for the duration of a request.
func (rq Request) Follow(ctx context.Context, since uint64, kinds ...storage.Kind) (*AllowedWatcher, error) {
	watcher, err := rq.Node.Store.Watch(ctx, storage.WatchOptions{Since: since, Kinds: append(kinds, storage.KindAccess), Moves: rq.Node.IsTenant(CallerOf(rq.Ctx))})
	if err != nil {
		return nil, err
	}
	w := &AllowedWatcher{watcher, rq.Standing()}
	// The right may have been revoked before the watcher could see that.
	if err := w.allowed.Check(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next implements storage.Watcher.
func (w *AllowedWatcher) Next(ctx context.Context) ([]storage.Event, uint64, error) {
	events, index, err := w.Watcher.Next(ctx)
	if err == nil {
		err = w.allowed.Check(ctx)
	}
	if err == nil && w.allowed.Caller != nil && w.allowed.node.IsTenant(w.allowed.Caller) {
		events = slices.DeleteFunc(slices.Clone(events), func(e storage.Event) bool { return !w.allowed.Sees(e) })
	}
	return events, index, err
}

// Standing is a caller's right to an operation that continues after the handler has returned.
type Standing struct {
	node   *Node
	Caller *identity.Caller
	route  *ServedRoute
}

// Standing returns the right under which the request was admitted.
func (rq Request) Standing() Standing {
	if AuthMode(rq) != config.AuthEnforce {
		return Standing{}
	}
	return Standing{rq.Node, CallerOf(rq.Ctx), rq.Route}
}

// Until returns when the credential expires; zero means never.
func (a *Standing) Until() time.Time {
	if a.Caller == nil {
		return time.Time{}
	}
	return a.Caller.Until
}

// Check rechecks the right in this node's applied state, so that nothing newer than a revocation is
// sent.
func (a *Standing) Check(ctx context.Context) error {
	if a.Caller == nil {
		return nil
	}
	now, err := a.node.Guard.Current(ctx, a.Caller)
	return a.renew(now, err)
}

// checkIn is like Check, but uses the given view.
func (a *Standing) checkIn(r storage.Reader) error {
	if a.Caller == nil {
		return nil
	}
	now, err := a.node.Guard.Renewed(r, a.Caller)
	return a.renew(now, err)
}

// renew stores the caller's current rights. It returns an error if the caller has lost this right,
// or if the set of visible projects has changed.
func (a *Standing) renew(now *identity.Caller, err error) error {
	if err != nil {
		if identity.Refused(err) {
			return Unauthenticated(err)
		}
		return err
	}
	before := a.Caller
	a.Caller = now
	switch {
	case !mayCall(now, a.route):
		return model.Errorf(model.CodeForbidden, "your right to do this was revoked")
	case a.node.IsTenant(before) != a.node.IsTenant(now) || a.node.IsTenant(now) && !maps.Equal(before.Projects, now.Projects):
		return model.Errorf(model.CodeGone, "the projects in which you have rights have changed; read the state again")
	}
	return nil
}

// Sees reports whether the client may see a change.
func (a *Standing) Sees(e storage.Event) bool { return a.Caller == nil || a.node.sees(a.Caller, e) }
