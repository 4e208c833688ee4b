package httpapi

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/backup"
)

// idToken is what an issuer gives for signing in, with further claims.
func idToken(t *testing.T, p *testissuer.Provider, more string) string {
	t.Helper()
	return p.Sign(t, jose.RS256, `{"iss":"`+p.URL+`","sub":"ann","aud":"`+testissuer.ClientID+`","groups":["staff"],"exp":`+jsonTime(time.Now().Add(time.Minute))+more+`}`)
}

// login presents an issuer's token, and returns the status and the token that the server issued.
func (g *guardedServer) login(word string) (status int, got model.TokenInfo) {
	g.Helper()
	ctx := g.call("POST", auth.LoginPath, "", nearby, fmt.Sprintf(`{"id_token":%q}`, word))
	if ctx.Response.StatusCode() == 200 {
		if err := json.Unmarshal(ctx.Response.Body(), &got); err != nil {
			g.Fatal(err)
		}
	}
	return ctx.Response.StatusCode(), got
}

func (g *guardedServer) status(method, path, token string) int {
	authorization := ""
	if token != "" {
		authorization = "Bearer " + token
	}
	return g.call(method, path, authorization, nearby, "").Response.StatusCode()
}

// TestLoginTokenStandsForThePerson: the token has the grants of the user and the user's groups,
// works without the issuer, and is valid for half a day or until sign-out.
func TestLoginTokenStandsForThePerson(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	if status, _ := g.login(idToken(t, p, "")); status != 412 {
		t.Errorf("before there is an admin: status %d", status)
	}
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	g.grant(model.Grant{Group: "corp:staff", Role: model.RoleViewer})
	status, login := g.login(idToken(t, p, ""))
	if left := time.Until(login.ExpiresAt); status != 200 || login.Principal != "corp:ann" || left > 12*time.Hour || left < 11*time.Hour {
		t.Fatalf("status %d: %+v", status, login)
	}
	p.Down.Store(true)
	if got := g.status("GET", "/api/v1/packages", login.Secret); got != 200 {
		t.Errorf("the group's right: status %d", got)
	}
	if got := g.status("DELETE", "/api/v1/packages/x", login.Secret); got != 403 {
		t.Errorf("no right: status %d", got)
	}
	if got := g.status("POST", "/api/v1/access/tokens/"+login.ID+"/rotate", admin); got != 403 {
		t.Errorf("an admin got a token that stands for somebody else: status %d", got)
	}
	own := model.Grant{Principal: "corp:ann", Role: model.RoleDeveloper, Project: model.AllProjects}
	g.grant(own)
	if got := g.status("DELETE", auth.LoginPath, login.Secret); got != 200 {
		t.Errorf("sign out: status %d", got)
	}
	if got := g.status("GET", "/api/v1/packages", login.Secret); got != 401 {
		t.Errorf("after signing out: status %d", got)
	}
	if list := g.call("GET", "/api/v1/access/grants", "Bearer "+admin, nearby, "").Response.Body(); !strings.Contains(string(list), own.ID()) {
		t.Error("signing out took the person's roles")
	}
	// A caller without a login cannot sign out.
	if got := g.status("DELETE", auth.LoginPath, admin); got != 200 || g.status("GET", "/api/v1/packages", admin) != 200 {
		t.Errorf("sign out with a program's token: status %d, or it ended", got)
	}
}

// TestWordsThatAreNoLogin: an issuer's tokens for other audiences or for programs sign nobody in,
// and a token for signing in is not valid for the API.
func TestWordsThatAreNoLogin(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	g.grant(model.Grant{Group: "corp:staff", Role: model.RoleAdmin})
	good := idToken(t, p, "")
	if got := g.status("GET", "/api/v1/packages", good); got != 401 {
		t.Errorf("an ID token as a token for the API: status %d", got)
	}
	if status, _ := g.login(good); status != 200 {
		t.Errorf("a good one: status %d", status)
	}
	if got := g.status("GET", "/api/v1/packages", good); got != 401 {
		t.Errorf("an ID token that signed somebody in, as a token for the API: status %d", got)
	}
	for what, word := range map[string]string{
		"for programs":         idToken(t, p, `,"aud":"oprc-pm-api"`),
		"for another client":   idToken(t, p, `,"aud":"other"`),
		"another client's":     idToken(t, p, `,"azp":"other"`),
		"without an end":       idToken(t, p, `,"exp":null`),
		"of another provider":  idToken(t, testissuer.New(t), ""),
		"no token":             "ann",
		"a token of this API":  func() string { _, token := g.issue(model.RoleAdmin, time.Hour); return token }(),
		"signed by who has no": good[:len(good)-8] + "AAAAAAAA",
	} {
		if status, _ := g.login(word); status != 401 {
			t.Errorf("%s: status %d", what, status)
		}
	}
	if got := g.call("POST", auth.LoginPath, "", faraway, fmt.Sprintf(`{"id_token":%q}`, good)).Response.StatusCode(); got != 403 {
		t.Errorf("where others can read the answer: status %d", got)
	}
	off, p := newBelieving(t, config.AuthOff)
	if status, _ := off.login(idToken(t, p, "")); status != 412 {
		t.Errorf("with auth.mode off: status %d", status)
	}
}

// TestTenLogins: the eleventh ends the first, and those of others stay.
func TestTenLogins(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	g.grant(model.Grant{Principal: "corp:bob", Role: model.RoleViewer})
	_, other := g.login(idToken(t, p, `,"sub":"bob"`))
	// Ann has rights in only one project, so she may not see access rights.
	record, err := storage.NewGrantRecord(model.Grant{Group: "corp:staff", Role: model.RoleDeveloper, Project: model.DefaultProject})
	if err != nil {
		t.Fatal(err)
	}
	g.change(func(seen uint64) storage.Command {
		return storage.PutAccess{Seen: seen, Records: []storage.AccessRecord{record}}
	})
	var tokens []string
	for range auth.MaxLogins + 2 {
		status, login := g.login(idToken(t, p, ""))
		if status != 200 {
			t.Fatalf("status %d", status)
		}
		tokens = append(tokens, login.Secret)
	}
	good := 0
	for _, token := range tokens {
		if g.status("GET", "/api/v1/packages", token) == 200 {
			good++
		}
	}
	if last := tokens[len(tokens)-1]; good != auth.MaxLogins || g.status("GET", "/api/v1/packages", last) != 200 {
		t.Errorf("%d tokens are good, or the last is not", good)
	}
	if got := g.status("GET", "/api/v1/packages", other.Secret); got != 200 {
		t.Errorf("that of somebody else: status %d", got)
	}
	last := tokens[len(tokens)-1]
	if out := g.status("DELETE", auth.LoginPath, last); out != 200 || g.status("GET", "/api/v1/packages", last) != 401 {
		t.Errorf("signing out: status %d, or the token is still good", out)
	}
}

// TestLoginsAreNotInBackups: a stolen backup holds no user's login. It does hold the tokens of
// programs.
func TestLoginsAreNotInBackups(t *testing.T) {
	t.Parallel()
	g, p := newBelieving(t, config.AuthEnforce)
	stored, _ := g.issue(model.RoleAdmin, time.Hour)
	_, login := g.login(idToken(t, p, ""))
	var file bytes.Buffer
	if _, err := backup.Save(t.Context(), g.store, &file, backup.SaveOptions{Node: "n", Driver: "test", Dir: t.TempDir(), At: time.Now()}); err != nil {
		t.Fatal(err)
	}
	var keys []string
	if _, err := backup.Read(&file, func(key, _ []byte) error { keys = append(keys, string(key)); return nil }); err != nil {
		t.Fatal(err)
	}
	key := func(id string) string { return storage.AccessPrefix + storage.TokenRecord(id) }
	if slices.Contains(keys, key(login.ID)) || !slices.Contains(keys, key(stored.ID)) {
		t.Errorf("the backup has %q", keys)
	}
}
