package httpapi

import (
	"bufio"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
)

// sendAs parses a request as it comes over the wire, and returns the response. Lines are separated by |.
func (g *guardedServer) sendAs(from net.Addr, lines string) *fasthttp.Response {
	g.Helper()
	var request fasthttp.Request
	if err := request.Read(bufio.NewReader(strings.NewReader(strings.ReplaceAll(lines, "|", "\r\n") + "\r\n\r\n"))); err != nil {
		g.Fatal(err)
	}
	ctx := new(fasthttp.RequestCtx)
	ctx.Init(&request, from, nil)
	g.http.Handler(ctx)
	return &ctx.Response
}

const listPackagesAt = "GET /api/v1/packages HTTP/1.1|Host: "

// Fault: strangers call a node with default settings: directly, through a proxy on its machine, and
// from a page whose name resolves to loopback.
// Expected: each gets a 401 that says what to do, whether or not an admin exists.
func TestDefaultModeAdmitsOnlyLoopback(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, DefaultConfig().Auth)
	check := func() {
		for _, host := range []string{"localhost", "LocalHost:8080", "127.0.0.1:8080", "127.0.0.1", "127.3.0.1:80", "[::1]:8080", "[::1]"} {
			if got := g.sendAs(nearby, listPackagesAt+host); got.StatusCode() != 200 {
				t.Errorf("host %s: %s", host, got)
			}
		}
		refused := []*fasthttp.Response{
			g.sendAs(faraway, listPackagesAt+"localhost"),
			g.sendAs(faraway, listPackagesAt+"localhost|X-Forwarded-For: 127.0.0.1"),
		}
		for _, rest := range []string{
			"news.example:8080", "localhost.news.example", "127.0.0.1.news.example:8080", "192.0.2.1:8080",
			"localhost|Forwarded: for=192.0.2.7", "localhost|via: 1.1 proxy", "localhost|X-Real-IP: 192.0.2.7",
			"localhost|X-Forwarded-For: 127.0.0.1", "localhost|x-forwarded-proto: https", "localhost|X-Forwarded-Anything:",
		} {
			refused = append(refused, g.sendAs(nearby, listPackagesAt+rest))
		}
		for i, got := range refused {
			for _, want := range []string{"401 Unauthorized", "auth.mode", "--insecure", "--tls-dir"} {
				if !strings.Contains(got.String(), want) {
					t.Errorf("the answer to request %d lacks %q: %s", i, want, got)
				}
			}
		}
	}
	check()
	g.issue(model.RoleAdmin, time.Hour)
	check()
}

// Every route answers a caller on loopback as under off, and a caller behind a proxy as under enforce.
func TestAutoIsOffOrEnforce(t *testing.T) {
	t.Parallel()
	for mode, headers := range map[config.AuthMode]string{config.AuthOff: "", config.AuthEnforce: "|Via: 1.1 proxy"} {
		for _, role := range []model.Role{"", model.RoleViewer, model.RoleOperator, model.RoleAdmin} {
			auto, other := newGuarded(t, config.AuthAuto), newGuarded(t, mode)
			asker := func(g *guardedServer) func(string) int {
				rest := " HTTP/1.1|Host: localhost|Content-Length: 0" + headers
				if role != "" {
					_, token := g.issue(role, time.Hour)
					rest += "|Authorization: Bearer " + token
				}
				return func(target string) int { return g.sendAs(nearby, target+rest).StatusCode() }
			}
			askAuto, askOther := asker(auto), asker(other)
			for _, r := range auto.routes() {
				if r.Name == "watch" || strings.Contains(r.Path, "pprof") {
					continue // these take the connection, or much time
				}
				target := r.Method + " " + strings.NewReplacer("{", "", "}", "").Replace(r.Path)
				if got, want := askAuto(target), askOther(target); got != want {
					t.Errorf("%s as %q: status %d, but %d under %s", target, role, got, want, mode)
				}
			}
		}
	}
}

func TestAutoAdmitsNobodyBehindADeclaredProxy(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthAuto)
	cfg := DefaultConfig()
	cfg.TrustedProxies = []string{"10.0.0.0/8"}
	g.Reconfigure(cfg)
	if got := g.sendAs(nearby, listPackagesAt+"localhost"); got.StatusCode() != 401 {
		t.Errorf("with trusted proxies: %s", got)
	}
	cfg = DefaultConfig()
	cfg.PublicURL = "https://pm.example"
	g.Server = New(cfg, Deps{Store: g.store})
	if got := g.sendAs(nearby, listPackagesAt+"localhost"); got.StatusCode() != 401 {
		t.Errorf("with a public URL: %s", got)
	}
}

func TestNoForeignPageReadsByDefault(t *testing.T) {
	t.Parallel()
	got := newGuarded(t, config.AuthAuto).sendAs(nearby, listPackagesAt+"localhost|Origin: https://news.example|Sec-Fetch-Site: cross-site")
	if allowed := got.Header.Peek(fasthttp.HeaderAccessControlAllowOrigin); len(allowed) > 0 {
		t.Errorf("pages of the origin %s may read", allowed)
	}
}
