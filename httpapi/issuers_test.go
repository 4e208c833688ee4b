package httpapi

import (
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// newBelieving is newGuarded with a provider that it believes, under the name corp.
func newBelieving(t *testing.T, mode config.AuthMode) (*guardedServer, *testissuer.Provider) {
	t.Helper()
	p := testissuer.New(t)
	cfg := config.DefaultIssuer()
	cfg.URL, cfg.Audiences, cfg.ClientID = p.URL, []string{"oprc-pm-api"}, testissuer.ClientID
	return newGuardedWith(t, mode, func(d *Deps) {
		d.Issuers = issuers.New(map[string]config.Issuer{"corp": cfg}, slog.New(slog.DiscardHandler))
	}), p
}

func jsonTime(t time.Time) string { return strconv.FormatInt(t.Unix(), 10) }

func (g *guardedServer) grant(grant model.Grant) {
	g.Helper()
	grant.Project = model.AllProjects
	record, err := storage.NewGrantRecord(grant)
	if err != nil {
		g.Fatal(err)
	}
	g.change(func(seen uint64) storage.Command {
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}
	})
}

// TestProgramsWithTokensOfIssuers: a service account has the rights granted to its name and its
// groups, checked on each request. A bad token gets 401 and is never treated as "anonymous".
func TestProgramsWithTokensOfIssuers(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	claims := func(sub string, life time.Duration) string {
		return `{"iss":"` + p.URL + `","sub":"` + sub + `","aud":"oprc-pm-api","groups":["ci"],"exp":` + jsonTime(time.Now().Add(life)) + `}`
	}
	token := p.Sign(t, jose.RS256, claims("system:serviceaccount:shop:ci", time.Hour))
	status := func(method, path, token, body string, want int) {
		t.Helper()
		if ctx := g.call(method, path, "Bearer "+token, nearby, body); ctx.Response.StatusCode() != want {
			t.Errorf("%s %s: status %d, want %d: %s", method, path, ctx.Response.StatusCode(), want, ctx.Response.Body())
		}
	}
	const pkg = `{"name":"shop","classes":[{"key":"c"}]}`
	status("GET", "/api/v1/packages", token, "", 403)
	g.grant(model.Grant{Group: "corp:ci", Role: model.RoleViewer})
	status("GET", "/api/v1/packages", token, "", 200)
	status("PUT", "/api/v1/packages/shop", token, pkg, 403)
	developer := model.Grant{Principal: "corp:system:serviceaccount:shop:ci", Role: model.RoleDeveloper}
	g.grant(developer)
	status("PUT", "/api/v1/packages/shop", token, pkg, 201)
	status("PUT", "/api/v1/packages/shop", p.Sign(t, jose.ES256, claims("system:serviceaccount:shop:ci2", time.Hour)), pkg, 403)
	status("GET", "/api/v1/packages/shop", token, "", 200)
	developer.Project = model.AllProjects
	g.change(func(seen uint64) storage.Command {
		return storage.DeleteAccess{Seen: seen, Keys: []string{storage.GrantRecord(developer.ID())}}
	})
	status("PUT", "/api/v1/packages/shop", token, pkg, 403)
	status("GET", "/api/v1/packages/shop", token, "", 200)

	expired := g.call("GET", "/api/v1/packages", "Bearer "+p.Sign(t, jose.RS256, claims("x", -time.Hour)), nearby, "")
	if expired.Response.StatusCode() != 401 || !strings.Contains(string(expired.Response.Body()), "expired at") {
		t.Errorf("an expired token: status %d: %s", expired.Response.StatusCode(), expired.Response.Body())
	}
	status("GET", "/api/v1/packages", token[:len(token)-9], "", 401)
	p.Down.Store(true)
	status("GET", "/api/v1/packages", token, "", 200)
}

// TestIssuerThatIsDown: a caller whose identity cannot be checked is not reported as unknown.
func TestIssuerThatIsDown(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	p.Down.Store(true)
	token := p.Sign(t, jose.RS256, `{"iss":"`+p.URL+`","sub":"x","aud":"oprc-pm-api","exp":`+jsonTime(time.Now().Add(time.Hour))+`}`)
	got := g.call("GET", "/api/v1/packages", "Bearer "+token, nearby, "")
	if got.Response.StatusCode() != 503 || len(got.Response.Header.Peek("Retry-After")) == 0 {
		t.Errorf("status %d: %s", got.Response.StatusCode(), got.Response.Body())
	}
}
