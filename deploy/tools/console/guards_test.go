package main

import (
	"context"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// token makes a token with a role.
func (p *platform) token(role model.Role) string { return p.tokenIn(model.AllProjects, role) }

// tokenIn makes a token with a role in one project.
func (p *platform) tokenIn(project string, role model.Role) string {
	return p.tokenWith(model.Grant{Role: role, Project: project})
}

// tokenWith makes a token, and makes it the principal of grants.
func (p *platform) tokenWith(grants ...model.Grant) string {
	p.Helper()
	t, secret, err := identity.Issue("console", "test", time.Hour, time.Now())
	if err != nil {
		p.Fatal(err)
	}
	known, err := storage.NewTokenRecord(t)
	if err != nil {
		p.Fatal(err)
	}
	records := []storage.AccessRecord{known}
	for _, grant := range grants {
		grant.Principal = t.Principal()
		record, err := storage.NewGrantRecord(grant)
		if err != nil {
			p.Fatal(err)
		}
		records = append(records, record)
	}
	p.apply(storage.PutAccess{Seen: p.accessIndex(), Records: records}, nil)
	return secret
}

// accessIndex is that of the last change of who may do what.
func (p *platform) accessIndex() (seen uint64) {
	p.Helper()
	_, err := p.store.View(context.Background(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		seen, err = storage.AccessIndex(r)
		return err
	})
	if err != nil {
		p.Fatal(err)
	}
	return seen
}

// TestLogin: a user without permission sees only the sign-in form, and then the page
// that was requested.
func TestLogin(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	p.addClusters(3)
	p.addPackages()
	p.deploy(1, "checkout", model.StateRunning)
	b.open(p.url + "/#/deployments/checkout")
	b.see("Sign in", "Token")
	if strings.Contains(b.text(), "billing") {
		t.Errorf("the page shows what is guarded:\n%s", b.text())
	}
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.picture("login", "few", "light")
	b.press("oprc_wrong\r")
	b.wait("a refusal", `document.querySelector("form [role=alert]")`)
	eval[string](b, `document.querySelector("#token").select() ?? ""`)
	b.press(p.token(model.RoleViewer) + "\r")
	b.see("checkout", "Running", "Conditions", "Live", "You need the developer role to change this.")
	if open := eval[int](b, `document.querySelectorAll(".actions button:not(:disabled, [aria-expanded])").length`); open != 0 {
		t.Errorf("%d buttons offer changes to somebody who may only read", open)
	}

	b.open(p.url + "/") // the tab keeps it
	b.see("All is well")
	b.click("Sign out")
	b.see("Sign in")
	if kept := eval[int](b, "sessionStorage.length"); kept != 0 {
		t.Errorf("%d things are kept after signing out", kept)
	}
}

// below is the address of a proxy that puts the path /pm in front of a platform. It shows a
// token, if it has one.
func (p *platform) below(token string) string {
	p.Helper()
	target, err := url.Parse(p.url)
	if err != nil {
		p.Fatal(err)
	}
	proxy := &httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Path = strings.TrimPrefix(r.In.URL.Path, "/pm")
		r.SetURL(target)
		r.Out.Header.Set("X-Forwarded-Prefix", "/pm")
		if token != "" {
			r.Out.Header.Set("Authorization", "Bearer "+token)
		}
	}}
	outside := http.NewServeMux()
	outside.Handle("/pm/", proxy)
	server := httptest.NewServer(outside)
	p.Cleanup(func() {
		server.CloseClientConnections() // the page's stream
		server.Close()
	})
	return server.URL + "/pm/"
}

// TestPathPrefix: the page works behind a proxy that puts a path in front, for everybody,
// with a token, and where the proxy knows who somebody is.
func TestPathPrefix(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	b.open(newTeam(t).below(""))
	b.see("4 items need attention", "Live")
	b.click("cart")
	b.see("Conditions")
	b.goTo("#/packages")
	b.see("billing")

	p := newPlatform(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	p.addClusters(3)
	p.addPackages()
	p.deploy(1, "checkout", model.StateRunning)
	viewer := p.token(model.RoleViewer)
	b.open(p.below("") + "#/deployments/checkout")
	b.signIn(viewer)
	b.see("checkout", "Running", "Conditions", "Live", "Sign out")
	b.goTo("#/deployments")
	b.equalsAPI(viewer)
	b.open(p.below(viewer))
	b.see("All is well", "Live")
	b.goTo("#/packages")
	b.see("billing")
}

// TestTextStaysText: whatever people write is shown as they wrote it.
func TestTextStaysText(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newPlatform(t, nil)
	p.addClusters(3)
	p.addPackages()
	const markup = `<img src=x onerror="pwned=1"><script>pwned=1</script>"'&amp;`
	long := strings.Repeat("long", 125)
	d, unit := observedAs(model.StateDown, []string{p.clusters[0].Name})
	d.Status.LastError, unit.LastError = markup+" \u202eleft", markup
	p.deploy(0, "cart", model.StateRunning)
	unit.ID, unit.DeploymentKey, unit.Cluster, unit.Generation = "u", "cart", p.clusters[0].Name, 1
	p.apply(storage.RecordUnitStatus{Deployment: "cart", Generation: 1, Put: []model.UnitStatus{unit}, Observed: &d}, nil)
	p.apply(storage.RecordEvents{Events: []model.Event{
		{At: ago(time.Minute), Type: model.EventAlarm, Kind: model.EventAboutDeployment, Name: "cart", Reason: "Told", Message: markup + long},
	}}, nil)
	for _, route := range []string{"#/", "#/deployments", "#/deployments/cart", "#/deployments/cart/events", "#/events"} {
		b.open(p.url + "/" + route)
		b.see(markup)
		for _, width := range []int64{1280, 360} {
			b.size(width, 800)
			if wide := eval[int64](b, "document.documentElement.scrollWidth"); wide > width {
				t.Errorf("%s: the page is %d pixels wide on a screen of %d", route, wide, width)
			}
		}
		if eval[bool](b, `"pwned" in window || document.querySelector("main img, main script") !== null`) {
			t.Errorf("%s: a text became a part of the page", route)
		}
	}
}
