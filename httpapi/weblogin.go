package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/identity"
	"github.com/oprc/oprc-pm/internal/issuers"
	"github.com/oprc/oprc-pm/model"
)

// People sign in to the console by a way to their issuer and back. What is to be known at its end
// is in a cookie, so that any node can finish it. Then their token is in another one, which no
// script reads, and which counts for requests of the console's own pages only.

const (
	// Browsers take cookies of such names over HTTPS only, and from this very host.
	loginCookie   = "__Host-oprc"
	attemptCookie = "__Host-oprc-attempt"
	// warningCookie brings the warning of a sign-in to the console, whose script reads it.
	warningCookie = "__Host-oprc-warning"
	// attemptLifetime is how long somebody may take to sign in.
	attemptLifetime = 10 * time.Minute
	// maxPage bounds the page that was asked for, maxCode what an issuer sends back, in bytes.
	maxPage = 1 << 10
	maxCode = 8 << 10
)

// webAttempt is what attemptCookie holds.
type webAttempt struct {
	issuers.Attempt
	// Page is that of the console to go to then.
	Page string `json:"page"`
}

// handleBeginLogin sends a browser to an issuer.
func (s *Server) handleBeginLogin(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	if s.cfg.Auth == config.AuthOff {
		return errNobodySignsIn
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	flow, err := s.deps.Issuers.Flow(ctx, name)
	if err != nil {
		return rq.issuerFailed(name, err)
	}
	if err := rq.refusesSignIn(); err != nil {
		return err
	}
	attempt := webAttempt{Attempt: issuers.NewAttempt(rq.callback(name)), Page: string(rq.ctx.QueryArgs().Peek("page"))}
	if len(attempt.Page) > maxPage || !strings.HasPrefix(attempt.Page, "#") {
		attempt.Page = ""
	}
	text, err := json.Marshal(attempt)
	if err != nil {
		return err
	}
	if rq.ctx.IsGet() { // HEAD leaves a sign-in alone that is under way
		rq.setCookie(attemptCookie, base64.RawURLEncoding.EncodeToString(text), attemptLifetime, fasthttp.CookieSameSiteLaxMode)
	}
	rq.goTo(flow.URL(attempt.Attempt))
	return nil
}

// handleFinishLogin takes a browser that comes back from an issuer.
func (s *Server) handleFinishLogin(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	var attempt webAttempt
	text, err := base64.RawURLEncoding.DecodeString(string(rq.ctx.Request.Header.Cookie(attemptCookie)))
	if err != nil || json.Unmarshal(text, &attempt) != nil || attempt.Redirect != rq.callback(name) {
		return model.Errorf(model.CodeInvalid, "this is the end of a login that did not begin in this browser within the last %v: begin at %s/", attemptLifetime, rq.origin()+s.consoleBelow())
	}
	// Only the issuer's answer ends the attempt: no probe of the address, and no older tab.
	if !rq.ctx.IsGet() {
		rq.goTo(rq.origin() + s.consoleBelow() + "/")
		return nil
	}
	args := rq.ctx.QueryArgs()
	if string(args.Peek("state")) == attempt.State {
		rq.setCookie(attemptCookie, "", 0, fasthttp.CookieSameSiteLaxMode)
	}
	if refused := args.Peek("error"); len(refused) > 0 {
		return model.Errorf(model.CodeForbidden, "%s did not sign you in: %s %s", name, printable(refused), printable(args.Peek("error_description")))
	}
	code := args.Peek("code")
	if len(code) > maxCode {
		return invalidField("code", "code is longer than %d bytes", maxCode)
	}
	ctx := rq.deadline(s.live.Load().RequestTimeout)
	defer ctx.release()
	flow, err := s.deps.Issuers.Flow(ctx, name)
	if err != nil {
		return rq.issuerFailed(name, err)
	}
	tokens, err := flow.Finish(ctx, attempt.Attempt, string(args.Peek("state")), string(code))
	if err != nil {
		return rq.issuerFailed(name, err)
	}
	login, err := rq.signIn(tokens)
	if err != nil {
		return err
	}
	if login.Warning != "" {
		rq.setCookie(warningCookie, url.PathEscape(login.Warning), time.Minute, fasthttp.CookieSameSiteLaxMode)
	}
	rq.setCookie(loginCookie, login.Token, identity.LoginLifetime, fasthttp.CookieSameSiteStrictMode)
	rq.goTo(rq.origin() + s.consoleBelow() + "/" + attempt.Page)
	return nil
}

// issuerFailed words why somebody cannot be signed in.
func (rq request) issuerFailed(name string, err error) error {
	if identity.Refused(err) {
		return unauthenticated(err)
	}
	if model.CodeOf(err) != model.CodeInternal {
		return err
	}
	rq.s.logger(rq.ctx).Warn("nobody can sign in at an issuer", "issuer", name, "err", err)
	return &model.Error{Code: model.CodeUnavailable, Message: "the issuer " + name + " does not sign anybody in now: the log of node " + rq.s.deps.NodeName + " says why", Err: err}
}

// origin is where the client finds this server, without a slash at its end.
func (rq request) origin() string {
	if public := rq.s.public.origin.Text; public != "" {
		return public + rq.prefix()
	}
	scheme := "http://"
	if rq.ctx.IsTLS() {
		scheme = "https://"
	}
	return scheme + string(rq.ctx.Host()) + rq.prefix()
}

// callback is where an issuer sends browsers back to.
func (rq request) callback(issuer string) string {
	return rq.origin() + loginPath + "/" + issuer + "/callback"
}

// goTo sends a browser elsewhere. No cache keeps where.
func (rq request) goTo(location string) {
	h := &rq.ctx.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set(fasthttp.HeaderLocation, location)
	rq.ctx.SetStatusCode(fasthttp.StatusSeeOther)
}

// setCookie gives the browser a cookie for this host alone; without a lifetime it takes it away.
func (rq request) setCookie(name, value string, lifetime time.Duration, site fasthttp.CookieSameSite) {
	cookie := fasthttp.AcquireCookie()
	defer fasthttp.ReleaseCookie(cookie)
	cookie.SetKey(name)
	cookie.SetValue(value)
	cookie.SetPath("/")
	cookie.SetSecure(true)
	cookie.SetHTTPOnly(name != warningCookie)
	cookie.SetSameSite(site)
	if cookie.SetMaxAge(int(lifetime.Seconds())); lifetime == 0 {
		cookie.SetExpire(fasthttp.CookieExpireDelete)
	}
	rq.ctx.Response.Header.SetCookie(cookie)
}

// shownCookie is the token in the browser's cookie, if a page of the console sends the request;
// nil: there is none.
func (rq request) shownCookie() []byte {
	h := &rq.ctx.Request.Header
	token := h.Cookie(loginCookie)
	if len(token) == 0 {
		return nil
	}
	site := string(h.PeekBytes(headerFetchSite))
	if site == "same-origin" {
		return token
	}
	from, ok := config.ParseOrigin(string(h.PeekBytes(headerOrigin)))
	if site == "" && ok && rq.reachedAs(from) {
		return token
	}
	return nil
}

// hasCookie tells whether the cookie is what says who sends a request.
func (rq request) hasCookie() bool {
	return len(rq.ctx.Request.Header.Peek(fasthttp.HeaderAuthorization)) == 0 && rq.shownCookie() != nil
}

// dropCookie takes away a token that is good for nothing.
func (rq request) dropCookie() {
	if rq.hasCookie() {
		rq.setCookie(loginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
}
