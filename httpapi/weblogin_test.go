package httpapi_test

import (
	"io"
	"log/slog"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

const (
	loginCookie   = "__Host-oprc"
	attemptCookie = "__Host-oprc-attempt"
)

// browser is one that keeps cookies, and the console that it has open.
type browser struct {
	*testing.T
	*http.Client
	provider *testissuer.Provider
	console  string
}

func openBrowser(t *testing.T) *browser {
	t.Helper()
	b := &browser{T: t, provider: testissuer.New(t)}
	cfg := config.DefaultIssuer()
	cfg.URL, cfg.ClientID = b.provider.URL, testissuer.ClientID
	a := start(t, options{config: func(c *httpapi.Config) { c.Auth = config.AuthEnforce }, deps: func(d *httpapi.Deps) {
		d.Issuers = issuers.New(map[string]config.Issuer{"corp": cfg}, slog.New(slog.DiscardHandler))
	}})
	address, client, _ := serveTLS(t, a)
	grant, err := storage.NewGrantRecord(model.Grant{Principal: "corp:" + testissuer.DefaultSubject, Role: model.RoleDeveloper, Project: model.AllProjects})
	if err == nil {
		_, err = a.store.Apply(t.Context(), storage.Request{Command: storage.PutAccess{Records: []storage.AccessRecord{grant}}})
	}
	if err != nil {
		t.Fatal(err)
	}
	b.Client, b.console = client, "https://"+address
	if b.Jar, err = cookiejar.New(nil); err != nil {
		t.Fatal(err)
	}
	b.provider.AllowRedirect(b.console + "/api/v1/login/corp/callback")
	return b
}

// ask sends a request with headers as "Name: value", and returns its answer, read.
func (b *browser) ask(method, path, body string, headers ...string) (*http.Response, string) {
	b.Helper()
	request, err := http.NewRequestWithContext(b.Context(), method, b.console+path, strings.NewReader(body))
	if err != nil {
		b.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		request.Header.Set(name, value)
	}
	response, err := b.Do(request)
	if err != nil {
		b.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		b.Fatal(err)
	}
	if allowed := response.Header.Get("Access-Control-Allow-Credentials"); allowed != "" {
		b.Errorf("%s %s: pages of others may use the cookie: %q", method, path, allowed)
	}
	return response, string(text)
}

func (b *browser) status(want int, method, path, body string, headers ...string) {
	b.Helper()
	if got, text := b.ask(method, path, body, headers...); got.StatusCode != want {
		b.Errorf("%s %s %q: status %d, want %d: %.300s", method, path, headers, got.StatusCode, want, text)
	}
}

func (b *browser) cookie(name string) string {
	b.Helper()
	u, err := url.Parse(b.console)
	if err != nil {
		b.Fatal(err)
	}
	for _, c := range b.Jar.Cookies(u) {
		if c.Name == name {
			return c.Value
		}
	}
	return ""
}

const sameOrigin = "Sec-Fetch-Site: same-origin"

// TestWebLogin follows a user who opens a console page, is sent to the issuer and back to that
// page, works signed in, and signs out.
func TestWebLogin(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	b.status(401, "GET", "/api/v1/packages", "", sameOrigin)
	var sent []*http.Response
	b.CheckRedirect = func(r *http.Request, _ []*http.Request) error { sent = append(sent, r.Response); return nil }
	response, text := b.ask("GET", "/api/v1/login/corp?page="+url.QueryEscape("#/deployments/cart"), "")
	if got := response.Request.URL.String(); response.StatusCode != 200 || got != b.console+"/#/deployments/cart" {
		t.Fatalf("status %d at %s: %.300s", response.StatusCode, got, text)
	}
	for _, r := range []*http.Response{sent[0], sent[len(sent)-1]} {
		set := strings.Join(r.Header.Values("Set-Cookie"), "\n")
		for _, want := range []string{"__Host-", "Path=/", "HttpOnly", "Secure"} {
			if !strings.Contains(strings.ToLower(set), strings.ToLower(want)) {
				t.Errorf("cookies without %s: %s", want, set)
			}
		}
		if strings.Contains(set, loginCookie+"=") && !strings.Contains(set, "SameSite=Strict") || strings.Contains(strings.ToLower(set), "domain") {
			t.Errorf("cookies that go elsewhere: %s", set)
		}
	}
	if b.cookie(attemptCookie) != "" {
		t.Error("the cookie of the way there is left")
	}

	b.status(200, "GET", "/api/v1/packages", "", sameOrigin)
	b.status(200, "GET", "/api/v1/packages", "", "Origin: "+b.console)
	if _, text := b.ask("GET", "/api/v1/session", "", sameOrigin); !strings.Contains(text, `"principal":"corp:id1"`) {
		t.Errorf("the session: %s", text)
	}
	if _, text := b.ask("GET", "/api/v1/session", "", sameOrigin, "Authorization: "+basic("ann", "for the proxy")); !strings.Contains(text, `"signed_in":true`) {
		t.Errorf("the session behind a proxy that passes its password on: %s", text)
	}
	const pkg = `{"name":"shop","classes":[{"key":"K"}]}`
	// Other origins, even on the same site, and requests that name no origin.
	for _, from := range []string{"Accept: */*", "Sec-Fetch-Site: cross-site", "Sec-Fetch-Site: same-site", "Sec-Fetch-Site: none", "Origin: https://evil.example.com", "Origin: null"} {
		b.status(401, "GET", "/api/v1/packages", "", from)
		if got, text := b.ask("POST", "/api/v1/packages", pkg, from); got.StatusCode != 401 && got.StatusCode != 403 {
			t.Errorf("a write with %q: status %d: %s", from, got.StatusCode, text)
		}
	}
	b.status(201, "POST", "/api/v1/packages", pkg, sameOrigin)

	token := b.cookie(loginCookie)
	b.status(200, "DELETE", "/api/v1/login", "", sameOrigin)
	if b.cookie(loginCookie) != "" {
		t.Error("the cookie is left")
	}
	b.status(401, "GET", "/api/v1/packages", "", sameOrigin, "Authorization: Bearer "+token)
	// An invalid cookie is deleted.
	b.status(401, "GET", "/api/v1/packages", "", sameOrigin, "Cookie: "+loginCookie+"="+token)
	got, _ := b.ask("GET", "/api/v1/packages", "", sameOrigin, "Cookie: "+loginCookie+"="+token)
	if set := got.Header.Get("Set-Cookie"); !strings.HasPrefix(set, loginCookie+"=;") || !strings.Contains(set, "1970") && !strings.Contains(set, "2009") {
		t.Errorf("a bad cookie is not cleared: %q", set)
	}
}

// TestWebLoginsThatFail: a response that the browser did not request signs nobody in.
func TestWebLoginsThatFail(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	var back *url.URL
	b.CheckRedirect = func(r *http.Request, _ []*http.Request) error {
		if strings.HasSuffix(r.URL.Path, "/callback") && r.URL.Query().Get("code") != "" {
			back = r.URL
			return http.ErrUseLastResponse
		}
		return nil
	}
	begin := func() string {
		t.Helper()
		b.ask("GET", "/api/v1/login/corp?page=//evil.example.com/", "")
		if back == nil {
			t.Fatal("the issuer sent nobody back")
		}
		return strings.TrimPrefix(back.String(), b.console)
	}
	first := begin()
	jar := b.Jar
	b.Jar, _ = cookiejar.New(nil)
	b.status(400, "GET", first, "")
	b.Jar = jar
	second := begin()
	b.status(401, "GET", first, "") // the answer to another question
	if b.cookie(loginCookie) != "" {
		t.Fatal("somebody is signed in")
	}
	b.status(403, "GET", second+"&error=access_denied&error_description=no", "")
	b.status(400, "GET", second, "") // one answer for each
	b.status(404, "GET", "/api/v1/login/other", "")
	last := begin()
	b.provider.Down.Store(true)
	b.status(503, "GET", last, "")
	b.provider.Down.Store(false)
	good := begin()
	// None of these is the answer, so none ends the attempt.
	b.ask("OPTIONS", good, "")
	b.ask("HEAD", good, "")
	b.status(403, "GET", "/api/v1/login/corp/callback?error=access_denied", "")
	if response, _ := b.ask("GET", good, ""); response.Request.URL.String() != b.console+"/" || b.cookie(loginCookie) == "" {
		t.Errorf("a page elsewhere: went to %s", response.Request.URL)
	}
}

// A user who takes too long must start again.
func TestWebAttemptEnds(t *testing.T) {
	t.Parallel()
	b := openBrowser(t)
	b.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	response, _ := b.ask("GET", "/api/v1/login/corp", "")
	for _, c := range response.Cookies() {
		if c.MaxAge != int((10*time.Minute).Seconds()) || c.SameSite != http.SameSiteLaxMode {
			t.Errorf("the cookie of the way there: %v", c)
		}
	}
	if len(response.Cookies()) != 1 {
		t.Errorf("cookies: %v", response.Cookies())
	}
}
