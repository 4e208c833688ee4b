package auth

import (
	"encoding/base64"
	"encoding/json"
	"net/url"
	"strings"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// Users sign in to the web console through a redirect to their issuer (identity provider) and back. The state needed to
// finish the sign-in is kept in a cookie, so that any node can finish it. The user's new token then goes in a second
// cookie, which scripts cannot read and which is valid only for requests from the console's own pages.

const (
	// attemptLifetime is how long a user has to sign in.
	attemptLifetime = 10 * time.Minute
	// maxPage limits the length of the console page to open after the sign-in, and maxCode limits the authorization
	// code that an issuer sends back. Both are in bytes.
	maxPage = 1 << 10
	maxCode = 8 << 10
)

// webAttempt is the state of a browser's sign-in in progress. It is kept in a cookie.
type webAttempt struct {
	issuers.LoginAttempt
	// Page is the console page to open after the sign-in.
	Page string `json:"page"`
}

// BeginLogin redirects a browser to an issuer.
func BeginLogin(rq web.Request, name string) error {
	if web.AuthMode(rq) == config.AuthOff {
		return signInDisabledError(rq)
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	flow, err := rq.Node.Issuers.Flow(ctx, name)
	if err != nil {
		return issuerFailed(rq, name, err)
	}
	if err := refusesSignIn(rq); err != nil {
		return err
	}
	attempt := webAttempt{LoginAttempt: issuers.NewLoginAttempt(callback(rq, name)), Page: string(rq.Ctx.QueryArgs().Peek("page"))}
	if len(attempt.Page) > maxPage || !strings.HasPrefix(attempt.Page, "#") {
		attempt.Page = ""
	}
	text, err := json.Marshal(attempt)
	if err != nil {
		return err
	}
	if rq.Ctx.IsGet() { // HEAD must not disturb a sign-in in progress
		rq.SetCookie(web.LoginAttemptCookie, base64.RawURLEncoding.EncodeToString(text), attemptLifetime, fasthttp.CookieSameSiteLaxMode)
	}
	goTo(rq, flow.AuthCodeURL(attempt.LoginAttempt))
	return nil
}

// FinishLogin handles a browser that returns from an issuer.
func (h *Handlers) FinishLogin(rq web.Request, name string) error {
	var attempt webAttempt
	text, err := base64.RawURLEncoding.DecodeString(string(rq.Ctx.Request.Header.Cookie(web.LoginAttemptCookie)))
	if err != nil || json.Unmarshal(text, &attempt) != nil || attempt.Redirect != callback(rq, name) {
		return model.Errorf(model.CodeInvalid, "this login did not begin in this browser within the last %v: start again at %s/", attemptLifetime, origin(rq)+rq.Node.ConsoleBasePath())
	}
	// Only the issuer's response ends the sign-in attempt and clears its cookie. A HEAD request for the URL, or a
	// response for an older browser tab, must not end it.
	if !rq.Ctx.IsGet() {
		goTo(rq, origin(rq)+rq.Node.ConsoleBasePath()+"/")
		return nil
	}
	args := rq.Ctx.QueryArgs()
	if string(args.Peek("state")) == attempt.State {
		rq.SetCookie(web.LoginAttemptCookie, "", 0, fasthttp.CookieSameSiteLaxMode)
	}
	if refused := args.Peek("error"); len(refused) > 0 {
		return model.Errorf(model.CodeForbidden, "%s did not sign you in: %s %s", name, web.Printable(refused), web.Printable(args.Peek("error_description")))
	}
	code := args.Peek("code")
	if len(code) > maxCode {
		return web.InvalidField("code", "code is longer than %d bytes", maxCode)
	}
	ctx := rq.TimeoutContext(rq.Node.LiveConfig.Load().RequestTimeout)
	defer ctx.Release()
	flow, err := rq.Node.Issuers.Flow(ctx, name)
	if err != nil {
		return issuerFailed(rq, name, err)
	}
	tokens, err := flow.ExchangeCode(ctx, attempt.LoginAttempt, string(args.Peek("state")), string(code))
	if err != nil {
		return issuerFailed(rq, name, err)
	}
	login, err := h.signIn(rq, tokens)
	if err != nil {
		return err
	}
	if login.Warning != "" {
		rq.SetCookie(web.WarningCookie, url.PathEscape(login.Warning), time.Minute, fasthttp.CookieSameSiteLaxMode)
	}
	rq.SetCookie(web.LoginCookie, login.Secret, identity.LoginLifetime, fasthttp.CookieSameSiteStrictMode)
	goTo(rq, origin(rq)+rq.Node.ConsoleBasePath()+"/"+attempt.Page)
	return nil
}

// issuerFailed returns an error that explains why the sign-in failed.
func issuerFailed(rq web.Request, name string, err error) error {
	if identity.IsCredentialRejected(err) {
		return web.Unauthenticated(err)
	}
	if model.CodeOf(err) != model.CodeInternal {
		return err
	}
	rq.Node.LoggerFor(rq.Ctx).Warn("sign-in at an issuer is unavailable", "issuer", name, "err", err)
	return &model.Error{Code: model.CodeUnavailable, Message: "the issuer " + name + " cannot sign anybody in right now: the log of node " + rq.Node.NodeName + " says why", Err: err}
}

// origin returns this server's URL as the client sees it, without a trailing slash.
func origin(rq web.Request) string {
	if public := rq.Node.PublicAddress.Origin.Text; public != "" {
		return public + rq.PathPrefix()
	}
	scheme := "http://"
	if rq.Ctx.IsTLS() {
		scheme = "https://"
	}
	return scheme + string(rq.Ctx.Host()) + rq.PathPrefix()
}

// callback returns the URL to which an issuer redirects browsers.
func callback(rq web.Request, issuer string) string {
	return origin(rq) + LoginPath + "/" + issuer + "/callback"
}

// goTo redirects a browser, and forbids caching of the redirect.
func goTo(rq web.Request, location string) {
	h := &rq.Ctx.Response.Header
	h.Set(fasthttp.HeaderCacheControl, "no-store")
	h.Set("Referrer-Policy", "no-referrer")
	h.Set(fasthttp.HeaderLocation, location)
	rq.Ctx.SetStatusCode(fasthttp.StatusSeeOther)
}
