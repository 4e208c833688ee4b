package main

import (
	"context"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// revokeTokens takes all tokens away.
func (p *platform) revokeTokens() {
	p.Helper()
	var revoked storage.DeleteAccess
	_, err := p.store.View(context.Background(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		revoked.Keys = nil
		if revoked.Seen, err = storage.AccessIndex(r); err != nil {
			return err
		}
		return storage.ScanPrefix(r, []byte(storage.AccessPrefix), func(key, _ []byte) (bool, error) {
			if record := strings.TrimPrefix(string(key), storage.AccessPrefix); storage.IsTokenRecord(record) {
				revoked.Keys = append(revoked.Keys, record)
			}
			return true, nil
		})
	})
	p.apply(revoked, err)
}

// complaints records the browser's complaints about the page.
const complaints = `window.complaints = [];
	addEventListener("error", e => complaints.push(e.message));
	addEventListener("unhandledrejection", e => complaints.push(String(e.reason)));
	addEventListener("securitypolicyviolation", e => complaints.push(e.violatedDirective + " " + e.blockedURI));
	console.error = (...all) => complaints.push(all.join(" "));
	performance.setResourceTimingBufferSize(10000) ?? ""`

// refused lists the page's failed requests, except those for a named object that does not exist.
const refused = `performance.getEntriesByType("resource").filter(r => r.responseStatus >= 400 && !r.name.includes("/deployments/none")).map(r => r.responseStatus + " " + r.name).concat(complaints)`

// changing are the buttons that change something, as far as they can be clicked.
const changing = `[...document.querySelectorAll(".actions button, .buttons button, .revision button, td.act button")]
	.filter(b => !b.disabled && b.innerText !== "Diff").map(b => b.innerText)`

// TestReader: a read-only user sees every page, and which right each change requires. When the
// token is no longer valid, the console asks for a new one and returns to the same page.
func TestReader(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	b.open(p.url)
	b.signIn(p.token(model.RoleViewer))
	b.see("items need attention", "Live")
	eval[string](b, complaints)
	eval[string](b, `performance.clearResourceTimings() ?? ""`)
	for _, r := range routes {
		b.goTo(r.route)
		text := r.text
		switch r.name {
		case "apply":
			text = "You need the developer role" // in place of what to do there
		case "logs":
			text = "You need the developer role to read logs"
		case "objects":
			text = "You need the developer role to see objects"
		case "invoke":
			text = "You need the developer role to call methods"
		}
		b.wait(r.name, mainHas(text))
		if open := eval[[]string](b, changing); len(open) > 0 {
			t.Errorf("%s offers changes to a reader: %q", r.name, open)
		}
	}
	if got := eval[[]string](b, refused); len(got) > 0 {
		t.Errorf("the pages asked for what a reader does not get, or failed: %q", got)
	}
	for route, role := range map[string]string{
		"#/control-plane": "You need the operator role to make a backup.", "#/deployments/cart": "You need the developer role", "#/clusters/north-02": "You need the operator role",
	} {
		b.goTo(route)
		b.see(role)
	}
	b.goTo("#/control-plane")
	b.see("You need the operator role to list backups.", "You need the admin role to download a backup.")

	b.goTo("#/packages/shop")
	b.wait("the missing role", `document.querySelector(".actions .danger:disabled").title.includes("developer")`)
	p.revokeTokens()
	b.signIn(p.token(model.RoleViewer))
	b.see("registry.example.com/shop/open:1.0.0", "Live")
}
