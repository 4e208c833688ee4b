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

// allowedRead wraps fn, a read of the store, to check the caller's rights again: they may have changed since
// authentication. Values are pooled. The field run holds the method value of read, which is passed to the store, so
// that it is allocated only once for each pooled value.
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

// read checks the caller's rights as they are stored in r, a view of the store, and then calls fn.
func (a *allowedRead) read(r storage.Reader) error {
	now, err := a.rq.reauthorizeInView(r, a.Caller)
	if err != nil {
		return err
	}
	if a.rq.Route.Resource == access.Access {
		return a.fn(r) // the handler filters projects with governs
	}
	return a.fn(a.rq.Node.VisibleTo(r, now))
}

// recheckFailed returns the error for a caller whose credentials could not be confirmed.
func (rq Request) recheckFailed(err error) error {
	if !identity.IsCredentialRejected(err) {
		return err
	}
	rq.Node.Counters.Refusals[RefusalBadCredentials].Inc()
	rq.SetAuthChallenge(true)
	return Unauthenticated(err)
}

// reauthorizeInView returns the caller with the rights that are stored in the view r. It returns an error if the caller
// has lost the permission that the route requires.
func (rq Request) reauthorizeInView(r storage.Reader, c *identity.Caller) (*identity.Caller, error) {
	now, err := rq.Node.Authenticator.RecheckInView(r, c)
	if err != nil {
		return nil, rq.recheckFailed(err)
	}
	if now == c {
		return now, nil // already checked
	}
	if err := rq.Authorize(now, rq.Route); err != nil {
		rq.Node.Counters.Refusals[RefusalNoPermission].Inc()
		return nil, err
	}
	return now, nil
}

// withAuthorization wraps the read fn so that it first checks the caller's rights again, if the route and the auth mode
// require that. Call release after the read.
func (rq Request) withAuthorization(fn func(storage.Reader) error) (run func(storage.Reader) error, release func()) {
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

// AuthorizedWatcher is a watcher that fails once the request's caller loses the permission that the route requires.
type AuthorizedWatcher struct {
	storage.Watcher
	allowed Authorization
}

// OpenWatcher opens a watcher for the duration of a request.
func (rq Request) OpenWatcher(ctx context.Context, since uint64, kinds ...storage.Kind) (*AuthorizedWatcher, error) {
	watcher, err := rq.Node.Store.Watch(ctx, storage.WatchOptions{Since: since, Kinds: append(kinds, storage.KindAccess), Moves: rq.Node.IsTenant(CallerOf(rq.Ctx))})
	if err != nil {
		return nil, err
	}
	w := &AuthorizedWatcher{watcher, rq.Authorization()}
	// Check the caller's permission again: it may have been revoked before the watcher was opened.
	if err := w.allowed.Check(ctx); err != nil {
		w.Close()
		return nil, err
	}
	return w, nil
}

// Next implements storage.Watcher.
func (w *AuthorizedWatcher) Next(ctx context.Context) ([]storage.Event, uint64, error) {
	events, index, err := w.Watcher.Next(ctx)
	if err == nil {
		err = w.allowed.Check(ctx)
	}
	if err == nil && w.allowed.Caller != nil && w.allowed.node.IsTenant(w.allowed.Caller) {
		events = slices.DeleteFunc(slices.Clone(events), func(e storage.Event) bool { return !w.allowed.MaySee(e) })
	}
	return events, index, err
}

// Authorization is a caller's permission to use a route. Operations that continue after the handler has returned, such
// as streams, keep it to check the permission again.
type Authorization struct {
	node   *Node
	Caller *identity.Caller
	route  *ServedRoute
}

// Authorization returns the caller's permission for this request's route, for later checks. If auth is not enforced, it
// returns the zero value, which allows everything.
func (rq Request) Authorization() Authorization {
	if AuthMode(rq) != config.AuthEnforce {
		return Authorization{}
	}
	return Authorization{rq.Node, CallerOf(rq.Ctx), rq.Route}
}

// ExpiresAt returns when the credential expires; zero means never.
func (a *Authorization) ExpiresAt() time.Time {
	if a.Caller == nil {
		return time.Time{}
	}
	return a.Caller.ExpiresAt
}

// Check verifies against this node's applied state that the caller still has the permission, so that no data newer than
// a revocation is sent.
func (a *Authorization) Check(ctx context.Context) error {
	if a.Caller == nil {
		return nil
	}
	now, err := a.node.Authenticator.Recheck(ctx, a.Caller)
	return a.renew(now, err)
}

// checkIn is like Check, but uses the given view.
func (a *Authorization) checkIn(r storage.Reader) error {
	if a.Caller == nil {
		return nil
	}
	now, err := a.node.Authenticator.RecheckInView(r, a.Caller)
	return a.renew(now, err)
}

// renew stores the caller's current rights. It returns an error if the caller has lost the permission for the route, or
// if the set of visible projects has changed.
func (a *Authorization) renew(now *identity.Caller, err error) error {
	if err != nil {
		if identity.IsCredentialRejected(err) {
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

// MaySee reports whether the client may see a change.
func (a *Authorization) MaySee(e storage.Event) bool {
	return a.Caller == nil || a.node.sees(a.Caller, e)
}
