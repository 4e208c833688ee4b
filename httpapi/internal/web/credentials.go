package web

import (
	"bytes"
	"encoding/base64"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
)

// The platform's command line has no option for a token, but sends the user and the password of its
// URL as Basic authorization. So a token may be that password. No response asks for Basic, because
// a browser would keep the password and send it by itself.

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
	if err != nil || !identity.Resembles(string(password)) {
		return nil, true
	}
	return password, true
}

// ShownToken returns the token in the Authorization header, and whether that header decides who the
// caller is. If it does not, a cookie or a certificate may. A browser adds a Basic password to the
// requests of any page, so from a browser it counts only where a cookie would.
func (rq Request) ShownToken() (token []byte, decides bool) {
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
	// Browsers accept cookies with this prefix only over HTTPS, and only from this exact host.
	LoginCookie   = "__Host-oprc"
	AttemptCookie = "__Host-oprc-attempt"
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

// ShownCookie returns the token in the browser's cookie if the request comes from a console page,
// and otherwise nil.
func (rq Request) ShownCookie() []byte {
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
	return ok && rq.ReachedAs(from)
}

// HasCookie reports whether the cookie is the request's credential.
func (rq Request) HasCookie() bool {
	_, decides := rq.ShownToken()
	return !decides && rq.ShownCookie() != nil
}

// dropCookie deletes the cookie of a token that is no longer valid.
func (rq Request) dropCookie() {
	if rq.HasCookie() {
		rq.SetCookie(LoginCookie, "", 0, fasthttp.CookieSameSiteStrictMode)
	}
}
