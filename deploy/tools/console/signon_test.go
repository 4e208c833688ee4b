package main

import (
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/issuers"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/internal/dev/testissuer"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestSignOn: a user opens a page, signs in with a company account, and stays signed in on that
// page until signing out. No script can read the user's credentials.
func TestSignOn(t *testing.T) {
	t.Parallel()
	provider := testissuer.New(t)
	cfg := config.DefaultIssuer()
	cfg.URL, cfg.ClientID = provider.URL, testissuer.ClientID

	// Browsers keep such cookies over HTTPS only.
	var proxy *httputil.ReverseProxy
	outside := httptest.NewTLSServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { proxy.ServeHTTP(w, r) }))
	p := newPlatformWith(t, func(c *httpapi.Config) { c.Auth, c.PublicURL = config.AuthEnforce, outside.URL },
		issuers.New(map[string]config.Issuer{"corp": cfg}, slog.New(slog.DiscardHandler)))
	target, err := url.Parse(p.url)
	if err != nil {
		t.Fatal(err)
	}
	proxy = &httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) { r.SetURL(target) }}
	t.Cleanup(func() {
		outside.CloseClientConnections() // the page's stream
		outside.Close()
	})
	provider.AllowRedirect(outside.URL + "/api/v1/login/corp/callback")
	p.addClusters(3)
	p.addPackages()
	p.deploy(1, "checkout", model.StateRunning)
	grant, err := storage.NewGrantRecord(model.Grant{Principal: "corp:" + testissuer.DefaultSubject, Role: model.RoleViewer, Project: model.AllProjects})
	p.apply(storage.PutAccess{Records: []storage.AccessRecord{grant}}, err)

	b := newTab(t)
	b.trustAnyCertificate()
	b.open(outside.URL + "/#/deployments/checkout")
	b.see("Sign in with corp", "Token")
	b.picture("signon", "few", "light")
	b.click("Sign in with corp")
	b.see("checkout", "Running", "Conditions", "Live", "corp:"+testissuer.DefaultSubject, "Sign out")
	if cookies := eval[string](b, "document.cookie"); strings.Contains(cookies, "oprc") {
		t.Errorf("scripts can read %q", cookies)
	}
	b.click("Sign out")
	b.see("Sign in with corp")

	provider.SetBehavior(testissuer.Behavior{Subject: "bob", IDToken: `{"hasgroups":true}`})
	b.click("Sign in with corp")
	b.see("corp did not name your groups", "more groups than its tokens hold")
}
