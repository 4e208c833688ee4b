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

// addProject makes a project with a package in it.
func (p *platform) addProject(name string) {
	p.Helper()
	record, err := storage.NewProjectRecord(model.Project{Name: name})
	p.apply(storage.PutAccess{Seen: p.accessIndex(), Records: []storage.AccessRecord{record}}, err)
	put, err := storage.NewPutPackage(model.Package{Name: name}, storage.Create, 0)
	if err == nil {
		_, err = p.store.Apply(context.Background(), storage.Request{Command: put, From: storage.From{Projects: name}})
	}
	if err != nil {
		p.Fatal(err)
	}
}

// TestMemberOfATeam: a user with a role in one project sees that project's part of every page. The
// console says where more rights are required.
func TestMemberOfATeam(t *testing.T) {
	t.Parallel()
	b := newTab(t)
	p := newTeamWith(t, func(c *httpapi.Config) { c.Auth = config.AuthEnforce })
	p.addProject("payroll")
	b.open(p.url)
	b.signIn(p.tokenIn(model.DefaultProject, model.RoleDeveloper))
	b.see("Live")
	eval[string](b, complaints)
	eval[string](b, `performance.clearResourceTimings() ?? ""`)
	for _, r := range routes {
		b.goTo(r.route)
		text := r.text
		switch r.name {
		case "events": // others than those about clusters
			text = "Ana"
		case "control-plane":
			text = "You have roles in default."
		}
		b.wait(r.name, mainHas(text))
		if strings.Contains(b.text(), "payroll") {
			t.Errorf("%s tells a member of another team", r.name)
		}
	}
	if got := eval[[]string](b, refused); len(got) > 0 {
		t.Errorf("the pages asked for what a member does not get, or failed: %q", got)
	}
}
