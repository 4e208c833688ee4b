package auth

import (
	"errors"
	"fmt"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/conns"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Every request passes through Permit, whatever its route. Permit authenticates the caller, and checks that the caller
// may perform the operation at all. For a read, the caller's rights are checked again in the view of the store that the
// response is read from (see web/recheck.go), so that a revocation takes effect on every node.

// errUnencryptedCredentials is returned for credentials that were sent unencrypted.
var errUnencryptedCredentials = errors.New("the credentials came over plain HTTP, where others can read them: replace them (oprc-pm token rotate), and use HTTPS")

// errNoAdmin is returned if the node requires a token, but no admin has been created yet. The message suggests
// restoring a backup first, because the tokens in a backup are not restored once an admin exists.
var errNoAdmin = model.Errorf(model.CodeUnauthenticated, "this needs a token, and no admin exists yet: "+
	"on the machine of this node, run `oprc-pm cluster snapshot restore FILE --data-dir DIR` if there is a backup, "+
	"or else `oprc-pm access init --data-dir DIR`; DIR is the node's data directory")

// refusal describes why a request is refused: the error for the client, and the label for metrics.
type refusal struct {
	why string
	err error
}

// Permit authenticates the caller, and refuses the request if the caller may not make it.
func (h *Handlers) Permit(rq web.Request, r *web.ServedRoute) error {
	if owner := ownerOf(rq.Ctx.Conn()); owner != nil {
		rq.Ctx.SetUserValue(web.CallerKey{}, owner)
		web.AdmitAsLocal(rq)
		return nil
	}
	if rq.Node.Config.Auth != config.AuthAuto {
		return h.permit(rq, r)
	}
	why := whyNotLocal(rq)
	if why == "" {
		web.AdmitAsLocal(rq)
	}
	err := h.permit(rq, r)
	if err != nil && model.CodeOf(err) == model.CodeUnauthenticated {
		return explainAuto(err, why)
	}
	return err
}

// permit does the work of Permit, once it is decided which auth mode applies to the request.
func (h *Handlers) permit(rq web.Request, r *web.ServedRoute) error {
	mode := web.AuthMode(rq)
	guarded := r.Resource == access.Access || r.Resource == access.Diagnostics
	switch {
	case r.Resource == access.Public, mode == config.AuthOff && !guarded:
		return nil
	case mode == config.AuthOff:
		what := "access rights can be read and changed"
		if r.Resource == access.Diagnostics {
			what = "a node's internals can be read"
		}
		return model.Errorf(model.CodeForbidden, "while auth.mode is %s, %s only through the socket of a node: "+
			"on its machine, add --data-dir DIR (or --server unix://DIR/admin.sock), where DIR is the node's cluster.data_dir", describeOff(rq), what)
	}
	refused, err := h.authorize(rq, r)
	if refused == nil || err != nil {
		return err
	}
	rq.Node.Counters.Refusals[refused.why].Inc()
	if mode == config.AuthObserve && !guarded {
		h.observed.logOnce(rq.Node.Logger, rq, r, refused)
		return nil
	}
	if web.HTTPStatus(model.CodeOf(refused.err)) == fasthttp.StatusUnauthorized {
		rq.SetAuthChallenge(refused.why != web.RefusalNoCredentials)
		if rq.Node.Authenticator.HasNoAdmin(rq.Node.Base) {
			return errNoAdmin
		}
	}
	return refused.err
}

// describeOff explains, for error messages, why authentication is off for this request. The text completes the phrase
// "auth.mode is".
func describeOff(rq web.Request) string {
	if rq.Node.Config.Auth == config.AuthAuto {
		return "auto and the caller is on loopback"
	}
	return "off"
}

// authorize authenticates the caller and checks the caller's rights. It returns the reason to refuse the request, or
// nil. An error means that it cannot decide right now.
func (h *Handlers) authorize(rq web.Request, r *web.ServedRoute) (*refusal, error) {
	caller, err := h.authenticate(rq, r)
	switch {
	case identity.IsCredentialRejected(err):
		return &refusal{web.RefusalBadCredentials, web.Unauthenticated(err)}, nil
	case err != nil:
		return nil, err
	case caller == nil:
		return &refusal{web.RefusalNoCredentials, model.Errorf(model.CodeUnauthenticated, "this needs a token: send it as Authorization: Bearer TOKEN (with oprc-pm: OPRC_TOKEN or --token-file)")}, nil
	}
	rq.Ctx.SetUserValue(web.CallerKey{}, caller)
	if !isPrivate(rq.Node, rq.Ctx) {
		return &refusal{web.RefusalPlainHTTP, web.Unauthenticated(errUnencryptedCredentials)}, nil
	}
	if warning := caller.Warning(rq.Ctx.Time()); warning != "" {
		rq.Ctx.Response.Header.Set(model.HeaderTokenWarning, web.HeaderSafe(warning))
	}
	return refusalOf(web.RefusalNoPermission, rq.Authorize(caller, r)), nil
}

// refusalOf wraps err in a refusal. It returns nil if err is nil.
func refusalOf(why string, err error) *refusal {
	if err == nil {
		return nil
	}
	return &refusal{why, err}
}

// authenticate returns the caller that the request's token, cookie or client certificate identifies, or nil if the
// request has no credentials.
func (h *Handlers) authenticate(rq web.Request, r *web.ServedRoute) (*identity.Caller, error) {
	if token, decides := rq.PresentedToken(); decides {
		if r.Resource == access.Kubernetes {
			site, _ := rq.PathParam("name") // the route refuses a bad name
			token = identity.StripSitePrefix(site, token)
		}
		return h.authenticateToken(rq, r, token)
	}
	if token := rq.PresentedCookie(); token != nil {
		// Caches treat a response as private if the request had an Authorization header, but not if
		// it had a cookie.
		rq.Ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "private")
		return h.authenticateToken(rq, r, token)
	}
	if session := rq.Ctx.TLSConnectionState(); session != nil && len(session.PeerCertificates) > 0 {
		ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
		defer ctx.Release()
		return rq.Node.Authenticator.AuthenticateCertificate(ctx, session.PeerCertificates[0])
	}
	if len(rq.Ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)) > 0 {
		return nil, errBasic
	}
	return nil, nil
}

// authenticateToken returns the caller that a token belongs to.
func (h *Handlers) authenticateToken(rq web.Request, r *web.ServedRoute, token []byte) (*identity.Caller, error) {
	known := rq.Node.Authenticator.CachedCaller(identity.HashOf(token))
	if known != nil && r.Has(web.SingleRead) && web.AuthMode(rq) == config.AuthEnforce {
		return known, nil // checked again in the view that the response is read from
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	if known != nil {
		return rq.Node.Authenticator.Recheck(ctx, known)
	}
	wrong, err := h.badCredentialsLimiter(rq)
	if err != nil {
		return nil, err
	}
	found, err := rq.Node.Authenticator.Authenticate(ctx, string(token))
	if identity.IsCredentialRejected(err) {
		wrong.Allow() // counts the failure
	}
	return found, err
}

// isPrivate reports whether the request arrived over TLS, from loopback or from a trusted proxy, so that nobody could
// eavesdrop. The hop from the client to a trusted proxy is the proxy's responsibility.
func isPrivate(node *web.Node, ctx *fasthttp.RequestCtx) bool {
	if ctx.IsTLS() {
		return true
	}
	peer := conns.IP(ctx.RemoteAddr())
	return peer.IsLoopback() || web.IsTrustedProxy(*node.TrustedProxies.Load(), peer)
}

// errBasic is returned if a request's only credential is an Authorization header that is not accepted, such as a Basic
// password in a request that a foreign web page may have sent.
var errBasic = fmt.Errorf("%w, or a token as the Basic password of a request that no foreign web page sends", identity.ErrMalformed)
