package auth

import (
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Every request passes through permit, whatever its route: permit authenticates the caller and
// checks that the operation is allowed at all. A read is checked again in the view that it is
// answered from (see web/recheck.go), so that a revoked right is gone on every node.

// errPlain is returned for credentials that were sent unencrypted.
var errPlain = errors.New("the credentials came over plain HTTP, where others can read them: replace them (oprc-pm token rotate), and use HTTPS")

// errNoAdmin is returned by a node that requires tokens before any exist. (The message suggests a
// restore first: once an admin exists, a backup's tokens are not restored.)
var errNoAdmin = model.Errorf(model.CodeUnauthenticated, "this needs a token, and no admin exists yet: "+
	"on the machine of this node, run `oprc-pm cluster snapshot restore FILE --data-dir DIR` if there is a backup, "+
	"or else `oprc-pm access init --data-dir DIR`; DIR is the node's data directory")

// refusal describes why a request is refused: the error for the client, and the label for metrics.
type refusal struct {
	why string
	err error
}

// Permit authenticates the caller, and refuses the request if the caller may not make it.
func (room *Room) Permit(rq web.Request, r *web.ServedRoute) error {
	if owner := ownerOf(rq.Ctx.Conn()); owner != nil {
		rq.Ctx.SetUserValue(web.CallerKey{}, owner)
		web.AdmitAsLocal(rq)
		return nil
	}
	if rq.Node.Config.Auth != config.AuthAuto {
		return room.permit(rq, r)
	}
	why := whyNotLocal(rq)
	if why == "" {
		web.AdmitAsLocal(rq)
	}
	err := room.permit(rq, r)
	if err != nil && model.CodeOf(err) == model.CodeUnauthenticated {
		return explainAuto(err, why)
	}
	return err
}

// permit is Permit for a request whose mode is decided.
func (room *Room) permit(rq web.Request, r *web.ServedRoute) error {
	mode := web.AuthMode(rq)
	guarded := r.Resource == access.Access || r.Resource == access.Insides
	switch {
	case r.Resource == access.Public, mode == config.AuthOff && !guarded:
		return nil
	case mode == config.AuthOff:
		what := "access rights can be read and changed"
		if r.Resource == access.Insides {
			what = "a node's internals can be read"
		}
		return model.Errorf(model.CodeForbidden, "while auth.mode is %s, %s only through the socket of a node: "+
			"on its machine, add --data-dir DIR (or --server unix://DIR/admin.sock), where DIR is the node's cluster.data_dir", describeOff(rq), what)
	}
	refused, err := room.judge(rq, r)
	if refused == nil || err != nil {
		return err
	}
	rq.Node.Counters.Refusals[refused.why].Inc()
	if mode == config.AuthObserve && !guarded {
		room.observed.tell(rq.Node.Logger, rq, r, refused)
		return nil
	}
	if web.Status(model.CodeOf(refused.err)) == fasthttp.StatusUnauthorized {
		rq.Challenge(refused.why != web.WhyNobody)
		if rq.Node.Guard.HasNoAdmin(rq.Node.Base) {
			return errNoAdmin
		}
	}
	return refused.err
}

// describeOff names the setting that puts a request under off, for messages.
func describeOff(rq web.Request) string {
	if rq.Node.Config.Auth == config.AuthAuto {
		return "auto and the caller is on loopback"
	}
	return "off"
}

// judge returns the reason to refuse a request, or nil. An error means that it cannot decide right
// now.
func (room *Room) judge(rq web.Request, r *web.ServedRoute) (*refusal, error) {
	caller, err := room.recognize(rq, r)
	switch {
	case identity.Refused(err):
		return &refusal{web.WhyBad, web.Unauthenticated(err)}, nil
	case err != nil:
		return nil, err
	case caller == nil:
		return &refusal{web.WhyNobody, model.Errorf(model.CodeUnauthenticated, "this needs a token: send it as Authorization: Bearer TOKEN (with oprc-pm: OPRC_TOKEN or --token-file)")}, nil
	}
	rq.Ctx.SetUserValue(web.CallerKey{}, caller)
	if !isPrivate(rq.Node, rq.Ctx) {
		return &refusal{web.WhyPlain, web.Unauthenticated(errPlain)}, nil
	}
	if warning := caller.Warning(rq.Ctx.Time()); warning != "" {
		rq.Ctx.Response.Header.Set(model.HeaderTokenWarning, web.HeaderSafe(warning))
	}
	return refusalOf(web.WhyNoRight, rq.May(caller, r)), nil
}

// refusalOf returns nil if there is no reason to refuse.
func refusalOf(why string, err error) *refusal {
	if err == nil {
		return nil
	}
	return &refusal{why, err}
}

// recognize returns the owner of the request's credentials, or nil if there are none.
func (room *Room) recognize(rq web.Request, r *web.ServedRoute) (*identity.Caller, error) {
	if token, decides := rq.ShownToken(); decides {
		if r.Resource == access.Kubernetes {
			site, _ := rq.PathParam("name") // the route refuses a bad name
			token = identity.AtSite(site, token)
		}
		return room.bearer(rq, r, token)
	}
	if token := rq.ShownCookie(); token != nil {
		// Caches treat a response as private if the request had an Authorization header, but not if
		// it had a cookie.
		rq.Ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "private")
		return room.bearer(rq, r, token)
	}
	if session := rq.Ctx.TLSConnectionState(); session != nil && len(session.PeerCertificates) > 0 {
		ctx := rq.Deadline(rq.Node.Live.Load().RequestTimeout)
		defer ctx.Release()
		return rq.Node.Guard.Certified(ctx, session.PeerCertificates[0])
	}
	if len(rq.Ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)) > 0 {
		return nil, errBasic
	}
	return nil, nil
}

// bearer returns the owner of a token.
func (room *Room) bearer(rq web.Request, r *web.ServedRoute, token []byte) (*identity.Caller, error) {
	known := rq.Node.Guard.Known(identity.HashOf(token))
	if known != nil && r.Has(web.OneView) && web.AuthMode(rq) == config.AuthEnforce {
		return known, nil // checked again in the view that the response is read from
	}
	ctx := rq.Deadline(rq.Node.Live.Load().RequestTimeout)
	defer ctx.Release()
	if known != nil {
		return rq.Node.Guard.Current(ctx, known)
	}
	wrong, err := room.wrongOf(rq)
	if err != nil {
		return nil, err
	}
	found, err := rq.Node.Guard.Find(ctx, string(token))
	if identity.Refused(err) {
		wrong.Allow() // counts the failure
	}
	return found, err
}

// isPrivate reports whether the request was safe from eavesdropping within this platform. The hop
// from the client to a trusted proxy is the proxy's responsibility.
func isPrivate(node *web.Node, ctx *fasthttp.RequestCtx) bool {
	if ctx.IsTLS() {
		return true
	}
	peer := web.PeerAddr(ctx)
	return peer.IsLoopback() || web.IsTrusted(*node.Proxies.Load(), peer)
}

// errBasic is returned if a request has no credentials but a Basic password that does not count.
var errBasic = fmt.Errorf("%w, or a token as the Basic password of a request that no foreign web page sends", identity.ErrMalformed)
