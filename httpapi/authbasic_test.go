package httpapi

import (
	"encoding/base64"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

func basicOf(pair string) string { return "Basic " + base64.StdEncoding.EncodeToString([]byte(pair)) }

// Fault: the platform's command line, which can only send Basic authorization, got 401.
// Expected: a token as the password counts like a bearer token, unless a foreign page sends it. No
// response asks for Basic, and neither responses nor the log hold the password.
func TestTokenAsBasicPassword(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	issued, token := g.issue(model.RoleDeveloper, time.Hour)
	_, viewer := g.issue(model.RoleViewer, time.Hour)
	good := basicOf("me:" + token)
	for _, tt := range []struct {
		name, authorization, header string
		from                        net.Addr
		want                        int
	}{
		{"password", good, "", nearby, 201},
		{"no user", basicOf(":" + token), "", nearby, 200},
		{"in place of the user", basicOf(token + ":"), "", nearby, 200},
		{"lower case", "basic" + good[5:], "", nearby, 200},
		{"own page", good, "Sec-Fetch-Site: same-origin", nearby, 200},
		{"viewer", basicOf("me:" + viewer), "", nearby, 403},
		{"plain HTTP", good, "", faraway, 401},
		{"mistyped", basicOf("me:" + token[:len(token)-1]), "", nearby, 401},
		{"other password", basicOf("me:secret"), "", nearby, 401},
		{"not base64", good + "!", "", nearby, 401},
		{"other scheme", "Digest" + good[5:], "", nearby, 401},
		{"foreign page", good, "Sec-Fetch-Site: cross-site", nearby, 401},
		{"page of the same site", good, "Sec-Fetch-Site: same-site", nearby, 401},
		// With a bearer token, such a page may write.
		{"page on the operator's machine", good, "Origin: http://localhost:3000", nearby, 401},
	} {
		var request fasthttp.Request
		request.Header.SetMethod(put)
		request.SetRequestURI("/api/v1/packages/p")
		request.SetBodyString(`{"name":"p"}`)
		request.Header.SetContentType(web.ContentTypeJSON)
		request.Header.Set(fasthttp.HeaderAuthorization, tt.authorization)
		if name, value, ok := strings.Cut(tt.header, ": "); ok {
			request.Header.Set(name, value)
		}
		ctx := new(fasthttp.RequestCtx)
		ctx.Init(&request, tt.from, nil)
		g.http.Handler(ctx)
		got, asked := ctx.Response.StatusCode(), string(ctx.Response.Header.Peek(fasthttp.HeaderWWWAuthenticate))
		if got != tt.want || strings.Contains(asked, "Basic") {
			t.Errorf("%s: status %d, want %d; challenge %q: %s", tt.name, got, tt.want, asked, ctx.Response.Body())
		}
		if who := web.IdentityOf(ctx).Principal; got < 300 && who != issued.Principal() {
			t.Errorf("%s: the audit log would name %q", tt.name, who)
		}
		if seen := ctx.Response.String() + g.log.String(); strings.Contains(seen, token[20:40]) || strings.Contains(seen, good[40:60]) {
			t.Errorf("%s: the password shows in %s", tt.name, seen)
		}
	}
}

// Wrong tokens count against their address, however they are sent.
func TestWrongBasicTokensAreThrottled(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	for range 10000 {
		if g.call(get, "/api/v1/packages", basicOf("me:oprc_guess"), nearby, "").Response.StatusCode() == fasthttp.StatusTooManyRequests {
			return
		}
	}
	t.Error("no guess was throttled")
}
