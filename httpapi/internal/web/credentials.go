package web

import (
	"bytes"
	"encoding/base64"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
)

// The platform's CLI has no option for a token, but it sends the user and the password in its server URL as Basic
// authorization. So we accept a token as the Basic password. No response asks for Basic authorization, because a
// browser would then remember the password and send it automatically.

// SplitAuthorization returns the token in the value of an Authorization header, and whether the
// scheme is Basic. The token is nil for other schemes, and for a password that is not meant as a
// token, such as the one that a proxy in front of the node asks for.
func SplitAuthorization(value []byte) (token []byte, basic bool) {
	scheme, rest, _ := bytes.Cut(value, []byte(" "))
	rest = bytes.TrimSpace(rest)
	if bytes.EqualFold(scheme, []byte("Bearer")) {
		return rest, false
	}
	if !bytes.EqualFold(scheme, []byte("Basic")) {
		return nil, false
	}
	pair, err := base64.StdEncoding.AppendDecode(nil, rest)
	user, password, _ := bytes.Cut(pair, []byte(":"))
	if len(password) == 0 {
		password = user // https://TOKEN@host
	}
	if err != nil || !identity.LooksLikeToken(string(password)) {
		return nil, true
	}
	return password, true
}

// PresentedToken returns the token in the Authorization header, and whether that header decides who the caller is. If
// it does not, a cookie or a client certificate may identify the caller. A browser adds a remembered Basic password to
// requests from any page. So, like a cookie, a browser's Basic password counts only if one of our own pages sent the
// request.
func (rq Request) PresentedToken() (token []byte, decides bool) {
	h := &rq.Ctx.Request.Header
	value := h.Peek(fasthttp.HeaderAuthorization)
	token, basic := SplitAuthorization(value)
	if !basic {
		return token, len(value) > 0
	}
	browser := len(h.PeekBytes(HeaderOrigin)) > 0 || len(h.PeekBytes(HeaderFetchSite)) > 0
	return token, token != nil && (!browser || rq.isFromOwnPage())
}

// The cookies of a sign-in.
const (
	// LoginCookie holds the token of a signed-in user, and LoginAttemptCookie holds the state of a sign-in that is in
	// progress. Browsers accept cookies with the prefix __Host- only over HTTPS, and only from this exact host.
	LoginCookie        = "__Host-oprc"
	LoginAttemptCookie = "__Host-oprc-attempt"
	// WarningCookie carries a sign-in warning to the console, whose script reads it.
	WarningCookie = "__Host-oprc-warning"
)

// SetCookie sets a cookie for this host only. A zero lifetime deletes the cookie.
func (rq Request) SetCookie(name, value string, lifetime time.Duration, site fasthttp.CookieSameSite) {
	cookie := fasthttp.AcquireCookie()
	defer fasthttp.ReleaseCookie(cookie)
	cookie.SetKey(name)
	cookie.SetValue(value)
	cookie.SetPath("/")
	cookie.SetSecure(true)
	cookie.SetHTTPOnly(name != WarningCookie)
	cookie.SetSameSite(site)
	if cookie.SetMaxAge(int(lifetime.Seconds())); lifetime == 0 {
		cookie.SetExpire(fasthttp.CookieExpireDelete)
	}
	rq.Ctx.Response.Header.SetCookie(cookie)
}

// PresentedCookie returns the token in the browser's cookie if the request comes from a console page,
// and otherwise nil.
func (rq Request) PresentedCookie() []byte {
	if token := rq.Ctx.Request.Header.Cookie(LoginCookie); len(token) > 0 && rq.isFromOwnPage() {
		return token
	}
	return nil
}

// isFromOwnPage reports whether a browser says that a page of this service sent the request.
func (rq Request) isFromOwnPage() bool {
	h := &rq.Ctx.Request.Header
	if site := h.PeekBytes(HeaderFetchSite); len(site) > 0 {
		return string(site) == "same-origin"
	}
	from, ok := config.ParseOrigin(string(h.PeekBytes(HeaderOrigin)))
	return ok && rq.WasSentTo(from)
}

// UsesCookieAuth reports whether the cookie is the request's credential.
func (rq Request) UsesCookieAuth() bool {
	_, decides := rq.PresentedToken()
	return !decides && rq.PresentedCookie() != nil
}

// dropCookie deletes the login cookie if it is the request's credential. It is called when the token in the cookie is
// no longer valid.
func (rq Request) dropCookie() {
	if rq.UsesCookieAuth() {
		rq.SetCookie(LoginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
}
