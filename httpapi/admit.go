package httpapi

import (
	"bytes"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/access"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/identity"
	"github.com/oprc/oprc-pm/internal/shell"
	"github.com/oprc/oprc-pm/model"
)

// Every request passes permit, whatever its route: who sends it, and whether that one may do
// this at all. What a read shows is looked at again in the view that it is answered from
// (see scope.go), so that a right that was taken away is gone on every node.

// challenge tells clients how to say who they are.
const challenge = `Bearer realm="oprc-pm"`

// errPlain is for credentials that others may have read.
var errPlain = errors.New("the credentials came over plain HTTP, where others can read them: replace them (oprc-pm token rotate), and use HTTPS")

// errNoAdmin is for requests to a closed node before there are any tokens.
// (The first admin would keep the tokens of a backup from coming back.)
var errNoAdmin = model.Errorf(model.CodeUnauthenticated, "this needs a token, and no admin exists yet: "+
	"on the machine of this node, run `oprc-pm cluster snapshot restore FILE --data-dir DIR` if there is a backup, "+
	"or else `oprc-pm access init --data-dir DIR`; DIR is the node's data directory")

// refusals are the words for refusal.why.
var refusals = []string{whyNobody, whyBad, whyPlain, whyNoRight}

// refusal is why a request is not answered: what the client hears, and the word for metrics.
type refusal struct {
	why string
	err error
}

// Words for refusal.why.
const (
	whyNobody  = "no_credentials"
	whyBad     = "bad_credentials"
	whyPlain   = "plain_http"
	whyNoRight = "no_right"
)

// permit finds out who sends a request, and refuses it when that one may not do this.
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
		what := "who may do what is told and changed"
		if r.resource == access.Insides {
			what = "nodes tell of their insides"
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

// challenge asks for credentials, or for others.
func (rq request) challenge(shown bool) {
	value := challenge
	if shown {
		value += `, error="invalid_token"`
		rq.dropCookie()
	}
	rq.ctx.Response.Header.Set(fasthttp.HeaderWWWAuthenticate, value)
}

// judge returns why a request is to be refused, or nil. An error says that this cannot be
// found out now.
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

// refusalOf is nil when there is no reason to refuse.
func refusalOf(why string, err error) *refusal {
	if err == nil {
		return nil
	}
	return &refusal{why, err}
}

func unauthenticated(err error) error {
	return &model.Error{Code: model.CodeUnauthenticated, Message: err.Error(), Err: err}
}

// recognize finds out whose credentials were shown; nil: there are none.
func (s *Server) recognize(rq request, r *servedRoute) (*identity.Caller, error) {
	if shown := rq.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization); len(shown) > 0 {
		scheme, token, _ := bytes.Cut(shown, []byte(" "))
		if !strings.EqualFold(string(scheme), "Bearer") {
			return nil, identity.ErrMalformed
		}
		return s.bearer(rq, r, bytes.TrimSpace(token))
	}
	if token := rq.shownCookie(); token != nil {
		// Caches on the way know that of the header Authorization, and not of a cookie.
		rq.ctx.Response.Header.Set(fasthttp.HeaderCacheControl, "private")
		return s.bearer(rq, r, token)
	}
	if session := rq.ctx.TLSConnectionState(); session != nil && len(session.PeerCertificates) > 0 {
		ctx := rq.deadline(s.live.Load().RequestTimeout)
		defer ctx.release()
		return s.guard.Certified(ctx, session.PeerCertificates[0])
	}
	return nil, nil
}

// bearer finds out whose token was shown.
func (s *Server) bearer(rq request, r *servedRoute, token []byte) (*identity.Caller, error) {
	known := s.guard.Known(identity.HashOf(token))
	if known != nil && r.viewed && s.cfg.Auth == config.AuthEnforce {
		return known, nil // the view that the answer is from is asked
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
		wrong.Allow() // counts it
	}
	return found, err
}

// may refuses what a caller has no right to. What he may not read is answered as if it were
// not there.
func (rq request) may(c *identity.Caller, r *servedRoute) error {
	if mayCall(c, r) {
		return nil
	}
	if r.scope == access.One && r.verb == access.Read && r.resource != access.Logs { // a viewer sees the deployment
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

// projectFlag keeps a suggested grant to the project that a request is about, if a role there
// is enough: without the flag it would hold in all projects.
func (rq request) projectFlag(c *identity.Caller, r *servedRoute) string {
	project := string(rq.ctx.Request.Header.Peek(headerProject))
	if project == "" && len(c.Projects) > 0 {
		project = slices.Min(slices.Collect(maps.Keys(c.Projects)))
	}
	if !r.tenants || !model.ValidProject(project) || !access.RightsIn(access.Least(r.resource, r.verb)).Has(r.resource, r.verb) {
		return ""
	}
	return " --project " + project
}

// isPrivate tells whether nobody else could read the request on its way, as far as this
// platform reaches: what comes to a trusted proxy is its own affair.
func (s *Server) isPrivate(ctx *fasthttp.RequestCtx) bool {
	if ctx.IsTLS() {
		return true
	}
	peer := peerAddr(ctx)
	return peer.IsLoopback() || isTrusted(*s.proxies.Load(), peer)
}
