package httpapi

import (
	"errors"
	"maps"
	"slices"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// Every request passes through permit, whatever its route: permit authenticates the caller and
// checks that the operation is allowed at all. A read is checked again in the view that it is
// answered from (see authrecheck.go), so that a revoked right is gone on every node.

// challenge tells clients how to authenticate.
const challenge = `Bearer realm="oprc-pm"`

// errPlain is returned for credentials that were sent unencrypted.
var errPlain = errors.New("the credentials came over plain HTTP, where others can read them: replace them (oprc-pm token rotate), and use HTTPS")

// errNoAdmin is returned by a node that requires tokens before any exist. (The message suggests a
// restore first: once an admin exists, a backup's tokens are not restored.)
var errNoAdmin = model.Errorf(model.CodeUnauthenticated, "this needs a token, and no admin exists yet: "+
	"on the machine of this node, run `oprc-pm cluster snapshot restore FILE --data-dir DIR` if there is a backup, "+
	"or else `oprc-pm access init --data-dir DIR`; DIR is the node's data directory")

// refusals lists the values of refusal.why.
var refusals = []string{whyNobody, whyBad, whyPlain, whyNoRight}

// refusal describes why a request is refused: the error for the client, and the label for metrics.
type refusal struct {
	why string
	err error
}

// Values of refusal.why.
const (
	whyNobody  = "no_credentials"
	whyBad     = "bad_credentials"
	whyPlain   = "plain_http"
	whyNoRight = "no_right"
)

// permit authenticates the caller, and refuses the request if the caller may not make it.
func (s *Server) permit(rq request, r *servedRoute) error {
	if owner := s.owner(rq.ctx.Conn()); owner != nil {
		rq.ctx.SetUserValue(callerKey{}, owner)
		return nil
	}
	mode := s.cfg.Auth
	guarded := r.resource == access.Access || r.resource == access.Insides
	switch {
	case r.resource == access.Public, mode == config.AuthOff && !guarded:
		return nil
	case mode == config.AuthOff:
		what := "access rights can be read and changed"
		if r.resource == access.Insides {
			what = "a node's internals can be read"
		}
		return model.Errorf(model.CodeForbidden, "while auth.mode is off, %s only through the socket of a node: "+
			"on its machine, add --data-dir DIR (or --server unix://DIR/admin.sock), where DIR is the node's cluster.data_dir", what)
	}
	refused, err := s.judge(rq, r)
	if refused == nil || err != nil {
		return err
	}
	s.metrics.refusals[refused.why].Inc()
	if mode == config.AuthObserve && !guarded {
		s.observed.tell(s.deps.Logger, rq, r, refused)
		return nil
	}
	if status(model.CodeOf(refused.err)) == fasthttp.StatusUnauthorized {
		rq.challenge(refused.why != whyNobody)
		if rq.s.guard.HasNoAdmin(rq.s.base) {
			return errNoAdmin
		}
	}
	return refused.err
}

// challenge asks for credentials, or for different ones if some were sent.
func (rq request) challenge(shown bool) {
	value := challenge
	if shown {
		value += `, error="invalid_token"`
		rq.dropCookie()
	}
	rq.ctx.Response.Header.Set(fasthttp.HeaderWWWAuthenticate, value)
}

// judge returns the reason to refuse a request, or nil. An error means that it cannot decide right
// now.
func (s *Server) judge(rq request, r *servedRoute) (*refusal, error) {
	caller, err := s.recognize(rq, r)
	switch {
	case identity.Refused(err):
		return &refusal{whyBad, unauthenticated(err)}, nil
	case err != nil:
		return nil, err
	case caller == nil:
		return &refusal{whyNobody, model.Errorf(model.CodeUnauthenticated, "this needs a token: send it as Authorization: Bearer TOKEN (with oprc-pm: OPRC_TOKEN or --token-file)")}, nil
	}
	rq.ctx.SetUserValue(callerKey{}, caller)
	if !s.isPrivate(rq.ctx) {
		return &refusal{whyPlain, unauthenticated(errPlain)}, nil
	}
	return refusalOf(whyNoRight, rq.may(caller, r)), nil
}

// refusalOf returns nil if there is no reason to refuse.
func refusalOf(why string, err error) *refusal {
	if err == nil {
		return nil
	}
	return &refusal{why, err}
}

func unauthenticated(err error) error {
	return &model.Error{Code: model.CodeUnauthenticated, Message: err.Error(), Err: err}
}

// recognize returns the owner of the request's credentials, or nil if there are none.
func (s *Server) recognize(rq request, r *servedRoute) (*identity.Caller, error) {
	if token, decides := rq.shownToken(); decides {
		return s.bearer(rq, r, token)
	}
	if token := rq.shownCookie(); token != nil {
		// Caches treat a response as private if the request had an Authorization header, but not if
		// it had a cookie.
		rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "private")
		return s.bearer(rq, r, token)
	}
	if session := rq.ctx.TLSConnectionState(); session != nil && len(session.PeerCertificates) > 0 {
		ctx := rq.deadline(s.live.Load().RequestTimeout)
		defer ctx.release()
		return s.guard.Certified(ctx, session.PeerCertificates[0])
	}
	if len(rq.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)) > 0 {
		return nil, errBasic
	}
	return nil, nil
}

// bearer returns the owner of a token.
func (s *Server) bearer(rq request, r *servedRoute, token []byte) (*identity.Caller, error) {
	known := s.guard.Known(identity.HashOf(token))
	if known != nil && r.has(oneView) && s.cfg.Auth == config.AuthEnforce {
		return known, nil // checked again in the view that the response is read from
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	if known != nil {
		return s.guard.Current(ctx, known)
	}
	wrong, err := s.wrongOf(rq)
	if err != nil {
		return nil, err
	}
	found, err := s.guard.Find(ctx, string(token))
	if identity.Refused(err) {
		wrong.Allow() // counts the failure
	}
	return found, err
}

// may refuses a request that the caller has no right to make. An object that the caller may not
// read is reported as not found.
func (rq request) may(c *identity.Caller, r *servedRoute) error {
	if mayCall(c, r) {
		return nil
	}
	if r.scope == access.One && r.verb == access.Read && r.resource != access.Logs && r.resource != access.Objects { // a viewer sees the deployment
		return rq.missing(r)
	}
	needed := access.Least(r.resource, r.verb)
	who := "has no role"
	switch {
	case c.Role != "":
		who = "has the role " + string(c.Role)
	case len(c.Projects) > 0:
		who = "has roles in single projects only"
	}
	return model.Errorf(model.CodeForbidden, "this needs the role %s, and %s %s: an admin can give it (oprc-pm access grant %s %s%s)",
		needed, c.Principal, who, needed, shell.Quote(c.Principal), rq.projectFlag(c, r))
}

// projectFlag limits a suggested grant to the request's project, if a role there is enough. Without
// the flag the grant would apply to all projects.
func (rq request) projectFlag(c *identity.Caller, r *servedRoute) string {
	project := string(rq.ctx.Request.Header.Peek(headerProject))
	if project == "" && len(c.Projects) > 0 {
		project = slices.Min(slices.Collect(maps.Keys(c.Projects)))
	}
	if !r.has(forTenants) || !model.ValidProject(project) || !access.RightsIn(access.Least(r.resource, r.verb)).Has(r.resource, r.verb) {
		return ""
	}
	return " --project " + project
}

// isPrivate reports whether the request was safe from eavesdropping within this platform. The hop
// from the client to a trusted proxy is the proxy's responsibility.
func (s *Server) isPrivate(ctx *fasthttp.RequestCtx) bool {
	if ctx.IsTLS() {
		return true
	}
	peer := peerAddr(ctx)
	return peer.IsLoopback() || isTrusted(*s.proxies.Load(), peer)
}
