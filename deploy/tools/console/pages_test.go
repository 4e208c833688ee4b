package main

import (
	"flag"
	"fmt"
	"path/filepath"
	"slices"
	"testing"
)

// pictures is a folder for pictures of all pages:
//
//	go -C deploy/tools test ./console -run TestPages -args -pictures /tmp/pages
var pictures = flag.String("pictures", "", "`DIR` that gets pictures of all pages")

// routes are the pages, with a text that each shows once it is there.
var routes = []struct{ name, route, text string }{
	{"overview", "#/", "The last 24 hours"},
	{"deployments", "#/deployments", "Degraded"},
	{"filtered", "#/deployments?q=package:shop", "Clusters"},
	{"deployment", "#/deployments/cart", "Conditions"},
	{"placement", "#/deployments/cart/placement", "Reasons"},
	{"history", "#/deployments/cart/events", "not found"},
	{"revisions", "#/deployments/cart/history", "never ran everywhere"},
	{"logs", "#/deployments/cart/logs", "line 0"},
	{"objects", "#/deployments/cart/objects", "oprc-pm objects import cart -f FILE"},
	{"invoke", "#/deployments/cart/invoke", "oprc-pm invoke cart open"},
	{"yaml", "#/deployments/cart/yaml", "package_name: shop"},
	{"missing", "#/deployments/none", "does not exist"},
	{"packages", "#/packages", "billing"},
	{"package", "#/packages/shop", "registry.example.com/shop/open:1.0.0"},
	{"package-yaml", "#/packages/shop/yaml", "name: shop"},
	{"clusters", "#/clusters", "connection refused"},
	{"map", "#/clusters?map=zone", "3 clusters"},
	{"cluster", "#/clusters/north-02", "Classes here"},
	{"events", "#/events", "38 units"},
	{"control-plane", "#/control-plane", "node-3"},
	{"apply", "#/apply", "before anything is stored"},
}

// mainHas is an expression that tells whether the page has a text, also across coloured parts.
func mainHas(text string) string {
	return `(m => [m.textContent, m.innerHTML].some(all => all.includes(` + quoted(text) + `)))(document.querySelector("main"))`
}

// TestPages holds every page to WCAG A and AA, in both colour schemes.
func TestPages(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newTeam(t)
	b.open(p.url)
	b.loadAxe()
	// What is dark differs in colours only.
	for scheme, rules := range map[string][]string{"light": nil, "dark": {"color-contrast"}} {
		b.scheme(scheme)
		for _, r := range routes {
			b.goTo(r.route)
			b.wait(r.name, mainHas(r.text))
			for _, violation := range b.violations(rules...) {
				t.Errorf("%s, %s: %s", r.name, scheme, violation)
			}
			if scheme == "light" {
				b.roomForReasons(r.name)
			}
			b.picture(r.name, "few", scheme)
		}
	}
}

// TestWaysOn: on a phone the menu leads to the pages, and a rollback that needs a choice leads to the history.
func TestWaysOn(t *testing.T) {
	t.Parallel()
	b := newTab(t).size(390, 800)
	b.open(newTeam(t).url)
	b.see("4 items need attention")
	b.click("Menu")
	b.see("Live")
	b.loadAxe()
	for _, violation := range b.violations() {
		t.Error(violation)
	}
	b.bothSchemes("menu")
	b.click("Deployments")
	b.wait("the list, and no menu", `location.hash === "#/deployments" && !document.querySelector("header nav").checkVisibility()`)

	for _, list := range []string{"deployments", "packages", "clusters"} {
		b.goTo("#/" + list + "/none")
		b.see("Not found", "Go to the "+list)
	}
	b.goTo("#/deployments/checkout/placement")
	b.wait("reasons below the cluster", `document.querySelector("[aria-label=Placement] .below")?.checkVisibility()`)

	b.goTo("#/deployments/checkout")
	b.see("Replicas wanted")
	b.click("Roll back…")
	b.click("Choose a revision in the history")
	b.wait("the history", `location.hash.endsWith("/history") && !document.querySelector("dialog")`)
}

// TestLargePages draws the pages of a large platform, when pictures are asked for.
func TestLargePages(t *testing.T) {
	t.Parallel()
	if *pictures == "" {
		return
	}
	b := newTab(t)
	p := newCompany(t, 10_000, 1_000)
	p.morePackages(2_000)
	b.open(p.url)
	for _, scheme := range []string{"light", "dark"} {
		b.scheme(scheme)
		for _, r := range routes {
			if slices.Contains([]string{"overview", "deployments", "clusters", "map", "packages", "package"}, r.name) {
				b.goTo(r.route)
				b.wait(r.name, `document.querySelector("main table, main .map")`)
				b.picture(r.name, "many", scheme)
			}
		}
	}
}

// roomForReasons checks the tables on a tablet and on laptops.
//
// Fault: the other columns left 25 pixels for the reason why a server is unhealthy.
// Expected: a column of reasons has room for a few words.
func (b *tab) roomForReasons(page string) {
	b.Helper()
	for _, width := range []int64{768, 1024, 1280} {
		if tight := eval[[]string](b.size(width, 800), `[...document.querySelectorAll("th.why")].filter(h => h.offsetWidth < 160).map(h => h.innerText + ": " + h.offsetWidth)`); len(tight) > 0 {
			b.Errorf("%s, %d px: columns are too narrow: %q", page, width, tight)
		}
	}
}

// picture keeps how a page looks, wide and narrow.
func (b *tab) picture(page, size, scheme string) {
	b.Helper()
	if *pictures == "" {
		return
	}
	for _, width := range []int64{1280, 360} {
		b.size(width, 800)
		b.shoot(filepath.Join(*pictures, fmt.Sprintf("%s-%s-%s-%d.png", page, size, scheme, width)))
	}
	b.size(1280, 800)
}
