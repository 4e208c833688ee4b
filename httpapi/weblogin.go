package httpapi

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Users sign in to the console through a redirect to their issuer and back. The state needed to
// finish the sign-in is in a cookie, so that any node can finish it. Their token then goes in a
// second cookie, which scripts cannot read and which is valid only for requests from the console's
// own pages.

const (
	// Browsers accept cookies with this prefix only over HTTPS, and only from this exact host.
	loginCookie   = "__Host-oprc"
	attemptCookie = "__Host-oprc-attempt"
	// warningCookie carries a sign-in warning to the console, whose script reads it.
	warningCookie = "__Host-oprc-warning"
	// attemptLifetime is how long a user has to sign in.
	attemptLifetime = 10 * time.Minute
	// maxPage limits the requested page, and maxCode the code that an issuer sends back, in bytes.
	maxPage = 1 << 10
	maxCode = 8 << 10
)

// webAttempt is what attemptCookie holds.
type webAttempt struct {
	issuers.Attempt
	// Page is the console page to open after the sign-in.
	Page string `json:"page"`
}

// handleBeginLogin redirects a browser to an issuer.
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
	if rq.ctx.IsGet() { // HEAD must not disturb a sign-in in progress
		rq.setCookie(attemptCookie, base64.RawURLEncoding.EncodeToString(text), attemptLifetime, fasthttp.CookieSameSiteLaxMode)
	}
	rq.goTo(flow.URL(attempt.Attempt))
	return nil
}

// handleFinishLogin handles a browser that returns from an issuer.
func (s *Server) handleFinishLogin(rq request) error {
	name, err := rq.pathParam("name")
	if err != nil {
		return err
	}
	var attempt webAttempt
	text, err := base64.RawURLEncoding.DecodeString(string(rq.ctx.Request.Header.Cookie(attemptCookie)))
	if err != nil || json.Unmarshal(text, &attempt) != nil || attempt.Redirect != rq.callback(name) {
		return model.Errorf(model.CodeInvalid, "this login did not begin in this browser within the last %v: start again at %s/", attemptLifetime, rq.origin()+s.consoleBelow())
	}
	// Only the issuer's response ends the attempt. A probe of the URL or an older tab does not.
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

// issuerFailed returns an error that explains why the sign-in failed.
func (rq request) issuerFailed(name string, err error) error {
	if identity.Refused(err) {
		return unauthenticated(err)
	}
	if model.CodeOf(err) != model.CodeInternal {
		return err
	}
	rq.s.logger(rq.ctx).Warn("sign-in at an issuer is unavailable", "issuer", name, "err", err)
	return &model.Error{Code: model.CodeUnavailable, Message: "the issuer " + name + " cannot sign anybody in right now: the log of node " + rq.s.deps.NodeName + " says why", Err: err}
}

// origin returns this server's URL as the client sees it, without a trailing slash.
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

// callback returns the URL to which an issuer redirects browsers.
func (rq request) callback(issuer string) string {
	return rq.origin() + loginPath + "/" + issuer + "/callback"
}

// goTo redirects a browser, and forbids caching of the redirect.
func (rq request) goTo(location string) {
	h := &rq.ctx.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set(fasthttp.HeaderLocation, location)
	rq.ctx.SetStatusCode(fasthttp.StatusSeeOther)
}

// setCookie sets a cookie for this host only. A zero lifetime deletes the cookie.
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

// shownCookie returns the token in the browser's cookie if the request comes from a console page,
// and otherwise nil.
func (rq request) shownCookie() []byte {
	if token := rq.ctx.Request.Header.Cookie(loginCookie); len(token) > 0 && rq.isFromOwnPage() {
		return token
	}
	return nil
}

// isFromOwnPage reports whether a browser says that a page of this service sent the request.
func (rq request) isFromOwnPage() bool {
	h := &rq.ctx.Request.Header
	if site := h.PeekBytes(headerFetchSite); len(site) > 0 {
		return string(site) == "same-origin"
	}
	from, ok := config.ParseOrigin(string(h.PeekBytes(headerOrigin)))
	return ok && rq.reachedAs(from)
}

// hasCookie reports whether the cookie is the request's credential.
func (rq request) hasCookie() bool {
	_, decides := rq.shownToken()
	return !decides && rq.shownCookie() != nil
}

// dropCookie deletes the cookie of a token that is no longer valid.
func (rq request) dropCookie() {
	if rq.hasCookie() {
		rq.setCookie(loginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
}
