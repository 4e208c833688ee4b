package main

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// Fault: after a token was revoked, the next user of the tab saw the former one's deployments, clusters and drafts.
// Expected: whatever ends a session or takes a role away, nothing of it is left in the page, its scripts or its storage.
func TestASessionsDataEndsWithIt(t *testing.T) {
	t.Parallel()
	type change func(p *platform, token model.AccessToken, grant storage.AccessRecord)
	for name, end := range map[string]change{
		"revoked": func(p *platform, _ model.AccessToken, _ storage.AccessRecord) { p.revokeTokens() },
		"expired": func(p *platform, token model.AccessToken, _ storage.AccessRecord) {
			token.ExpiresAt = time.Now().Add(time.Second)
			record, err := storage.NewTokenRecord(token)
			p.apply(storage.PutAccess{Seen: p.accessIndex(), Records: []storage.AccessRecord{record}}, err)
		},
		"without a role": func(p *platform, _ model.AccessToken, grant storage.AccessRecord) {
			p.apply(storage.DeleteAccess{Seen: p.accessIndex(), Keys: []string{grant.Key}}, nil)
		},
		"in another project": func(p *platform, token model.AccessToken, grant storage.AccessRecord) {
			other, err := storage.NewGrantRecord(model.Grant{Principal: token.Principal(), Role: model.RoleDeveloper, Project: "other"})
			p.apply(storage.PutAccess{Seen: p.accessIndex(), Records: []storage.AccessRecord{other}}, err)
			p.apply(storage.DeleteAccess{Seen: p.accessIndex(), Keys: []string{grant.Key}}, nil)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			b, p := newTab(t), newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
			token, secret, err := identity.Issue("console", "test", time.Hour, time.Now())
			known, errToken := storage.NewTokenRecord(token)
			grant, errGrant := storage.NewGrantRecord(model.Grant{Principal: token.Principal(), Role: model.RoleDeveloper, Project: model.AllProjects})
			p.apply(storage.PutAccess{Records: []storage.AccessRecord{known, grant}}, errors.Join(err, errToken, errGrant))
			b.open(p.url + "/#/apply")
			b.signIn(secret)
			b.paste("name: secret-plan\n")
			b.see("1 change to make")
			b.click("Deployments")
			b.see("newsletter")
			eval[string](b, `document.querySelector("header .search").click() ?? ""`)
			b.press("news")
			eval[bool](b, "window.formerPage = true")

			end(p, token, grant)
			b.wait("a new page", `!window.formerPage && document.querySelector("header")`)
			if name == "revoked" || name == "expired" {
				b.signIn(p.tokenIn("other", model.RoleDeveloper))
			}
			b.see("Sign out")
			for _, route := range []string{"#/deployments", "#/", "#/apply"} {
				b.goTo(route)
				all := eval[string](b, `[document.querySelector("#console").outerHTML, document.querySelector("textarea")?.value, JSON.stringify(sessionStorage)].join()`)
				if strings.Contains(all, "newsletter") || strings.Contains(all, "secret-plan") {
					t.Errorf("%s has something of the former session:\n%s", route, all)
				}
			}
		})
	}
}

// Fault: a token that a chat program had put in curly quotes got a TypeError.
func TestATokenInQuotes(t *testing.T) {
	t.Parallel()
	b, p := newTab(t), newPlatform(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	b.open(p.url)
	b.enterInto("#token", "“"+p.token(model.RoleViewer)+"”")
	b.click("Sign in")
	b.see("A token has no quotes")
}

// TestRightsDependOnTheDeployment: a developer of one project is a viewer elsewhere, and also of a protected deployment.
func TestRightsDependOnTheDeployment(t *testing.T) {
	t.Parallel()
	p := newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	put, err := storage.NewPutVersion(p.shop)
	p.apply(put, err)
	d := model.Deployment{Key: "prod", PackageName: "shop", ClassKey: "Cart", TargetEnvs: []string{"north-01"}, PackageVersion: *p.shop.Version, Protected: new(true)}
	d.SetDefaults()
	command, err := storage.NewPutDeployment(d, storage.Create, 0)
	p.apply(command, err)
	viewer := model.Grant{Role: model.RoleViewer, Project: model.AllProjects}
	for _, c := range []struct {
		grant       model.Grant
		lackForCart string
		lackForProd string
	}{
		{model.Grant{Role: model.RoleDeveloper, Project: "other"}, "developer", "releaser"},
		{model.Grant{Role: model.RoleDeveloper, Project: model.DefaultProject}, "", "releaser"},
		{model.Grant{Role: model.RoleReleaser, Project: model.DefaultProject}, "", ""},
	} {
		b := newTab(t)
		b.open(p.url)
		b.signIn(p.tokenWith(viewer, c.grant))
		for _, button := range [][3]string{
			{"#/deployments/cart", "Pause rollout", c.lackForCart}, {"#/deployments/prod", "Pause rollout", c.lackForProd},
			{"#/packages/shop/versions", "Promote…", c.lackForCart},
		} {
			b.goTo(button[0])
			b.wait(fmt.Sprint(c.grant, button), `(e => e?.disabled === `+fmt.Sprint(button[2] != "")+` && e.title.includes(`+quoted(button[2])+`))(
				[...document.querySelectorAll("button")].find(e => e.innerText.startsWith(`+quoted(button[1])+`)))`)
		}
	}
}
