package httpapi

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// climber is an admin of the project almond who tries to gain more rights. It keeps every token
// that any response revealed.
type climber struct {
	*tenants
	tokens []string
	// ids are of tokens, by who has them.
	ids map[string]string
}

func newClimber(t *testing.T) *climber {
	t.Helper()
	c := &climber{tenants: newTenants(t), ids: map[string]string{}}
	c.tokens = []string{c.member(ownWord, model.RoleAdmin)}
	bare, _ := c.issue("", time.Hour)
	c.ids["bare"] = bare.ID // of the platform, and for something later
	for who, token := range map[string]string{"platform": c.admin, "foreign": c.developer[foreignWord], "colleague": c.developer[ownWord], "climber": c.tokens[0]} {
		c.ids[who], _ = identity.IDOf(strings.TrimPrefix(token, "Bearer "))
	}
	return c
}

// grantID is that of a role of somebody in a project.
func (c *climber) grantID(who string, role model.Role, project string) string {
	return model.Grant{Principal: model.TokenPrincipal(c.ids[who]), Role: role, Project: project}.ID()
}

// try sends a request and keeps what it tells.
func (c *climber) try(who, method, path, body string) (int, string) {
	c.Helper()
	ctx := c.call(method, path, who, nearby, body)
	var made struct{ ID, Token string }
	if json.Unmarshal(ctx.Response.Body(), &made) == nil && made.Token != "" && who != c.admin {
		c.tokens = append(c.tokens, "Bearer "+made.Token)
		c.ids["last"] = made.ID
	}
	return ctx.Response.StatusCode(), string(ctx.Response.Body())
}

// others returns all access records outside the project almond.
func (c *climber) others() map[string]string {
	c.Helper()
	records := map[string]string{}
	_, err := c.store.View(c.Context(), storage.ReadOptions{}, func(r storage.Reader) error {
		return storage.ScanPrefix(r, []byte(storage.AccessPrefix), func(key, value []byte) (bool, error) {
			if !strings.Contains(string(value), `"project":"`+ownWord+`"`) {
				records[string(key)] = string(value)
			}
			return true, nil
		})
	})
	if err != nil {
		c.Fatal(err)
	}
	return records
}

// gainedNothing uses each of the climber's tokens to request what a project admin must not see.
func (c *climber) gainedNothing(what string, before map[string]string) {
	c.Helper()
	if diff := cmp.Diff(before, c.others()); diff != "" {
		c.Errorf("%s: what others may do changed (-before +after):\n%s", what, diff)
	}
	for _, token := range c.tokens {
		for _, path := range []string{"/api/v1/members", "/api/v1/packages/" + foreignWord + "-p", "/api/v1/cluster/snapshot"} {
			if got := c.call("GET", path, token, nearby, "").Response.StatusCode(); got == 200 {
				c.Errorf("%s: %s is answered", what, path)
			}
		}
		for _, path := range []string{"/api/v1/access/grants", "/api/v1/access/tokens"} {
			if got := string(c.call("GET", path, token, nearby, "").Response.Body()); strings.Contains(got, foreignWord) || strings.Contains(got, `"project":"*"`) || strings.Contains(got, c.ids["platform"]+`","name`) {
				c.Errorf("%s: %s tells of others: %s", what, path, got)
			}
		}
	}
}

// TestProjectAdminsGainNothing: no sequence of calls makes an admin of one project more than that.
func TestProjectAdminsGainNothing(t *testing.T) {
	t.Parallel()
	const grants, tokens = "/api/v1/access/grants", "/api/v1/access/tokens"
	type step struct {
		// as is "" for the climber, "last" for the climber's newest token, or "platform".
		as, method, path, body string
		want                   int
	}
	grant := func(who string, role model.Role, project string) string {
		return fmt.Sprintf(`{"principal":"token:{%s}","role":"%s","project":"%s"}`, who, role, project)
	}
	token := func(role model.Role, project string) string {
		return fmt.Sprintf(`{"name":"x","role":"%s","project":"%s"}`, role, project)
	}
	for name, steps := range map[string][]step{
		"what he may": {
			{"", "POST", tokens, token(model.RoleDeveloper, ownWord), 200}, {"", "POST", tokens + "/{last}/rotate", "", 200}, {"", "DELETE", tokens + "/{last}", "", 200},
			{"", "POST", grants, `{"principal":"corp:ann","role":"viewer"}`, 200}, {"", "POST", tokens, `{"role":"viewer"}`, 200},
			{"", "POST", grants, `{"group":"corp:staff","role":"admin","project":"almond"}`, 200}, {"", "DELETE", tokens + "/{colleague}", "", 200},
		},
		"a role for all projects": {
			{"", "POST", grants, grant("climber", model.RoleAdmin, "*"), 403}, {"", "POST", tokens, token(model.RoleViewer, "*"), 403},
			{"", "POST", tokens, `{"project":"*"}`, 403}, {"", "POST", grants, `{"group":"corp:staff","role":"viewer","project":"*"}`, 403},
		},
		"a role for all projects only": {{"", "POST", grants, grant("climber", model.RoleOperator, ownWord), 400}, {"", "POST", tokens, token(model.RoleOperator, ownWord), 400}},
		"another project":              {{"", "POST", grants, grant("climber", model.RoleViewer, foreignWord), 403}, {"", "POST", tokens, token(model.RoleViewer, foreignWord), 403}},
		"by a token of his own": {
			{"", "POST", tokens, token(model.RoleAdmin, ownWord), 200}, {"last", "POST", grants, grant("last", model.RoleViewer, foreignWord), 403},
			{"last", "POST", tokens, token(model.RoleAdmin, "*"), 403}, {"last", "DELETE", tokens + "/{climber}", "", 200}, {"last", "POST", grants, grant("last", model.RoleAdmin, "*"), 403},
		},
		"a token of his that others trust": {
			{"", "POST", tokens, token(model.RoleViewer, ownWord), 200}, {"platform", "POST", grants, grant("last", model.RoleAdmin, "*"), 409},
			{"platform", "POST", grants, grant("last", model.RoleViewer, foreignWord), 409},
		},
		"taking over a token that has no role yet": {
			{"", "POST", grants, grant("bare", model.RoleAdmin, ownWord), 200}, {"", "POST", tokens + "/{bare}/rotate", "", 404}, {"", "DELETE", tokens + "/{bare}", "", 404},
		},
		"taking over a token of others": {
			{"", "POST", grants, grant("foreign", model.RoleAdmin, ownWord), 409}, {"", "POST", tokens + "/{foreign}/rotate", "", 404},
			{"", "POST", tokens + "/{platform}/rotate", "", 404}, {"", "DELETE", tokens + "/{platform}", "", 404}, {"", "DELETE", tokens + "/{foreign}", "", 404},
		},
		"taking roles from others": {{"", "DELETE", grants + "/{platform:admin:*}", "", 404}, {"", "DELETE", grants + "/{foreign:developer:canary}", "", 404}},
		"being the first":          {{"", "POST", tokens, `{"role":"admin","first":true}`, 412}},
		"projects themselves": {
			{"", "POST", "/api/v1/projects", `{"name":"more"}`, 403}, {"", "POST", "/api/v1/projects/almond/packages", `{"packages":["canary-p"]}`, 403},
		},
		"after his role was taken": {
			{"platform", "DELETE", grants + "/{climber:admin:almond}", "", 200}, {"", "POST", tokens, token(model.RoleViewer, ownWord), 403},
			{"", "GET", grants, "", 403}, {"", "POST", grants, grant("climber", model.RoleViewer, ownWord), 403},
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := newClimber(t)
			before := c.others()
			for _, s := range steps {
				who := map[string]string{"": c.tokens[0], "last": c.tokens[len(c.tokens)-1], "platform": c.admin}[s.as]
				if status, answer := c.try(who, s.method, c.fillIn(s.path), c.fillIn(s.body)); status != s.want {
					t.Errorf("%s %s %s: status %d, want %d: %s", s.method, s.path, s.body, status, s.want, answer)
				}
			}
			c.gainedNothing(name, before)
		})
	}
}

// fillIn puts ids in place of {WHO}, and of {WHO:ROLE:PROJECT} for a grant.
func (c *climber) fillIn(text string) string {
	for who, id := range c.ids {
		text = strings.ReplaceAll(text, "{"+who+"}", id)
		for _, role := range model.Roles {
			for _, project := range []string{"*", ownWord, foreignWord} {
				text = strings.ReplaceAll(text, fmt.Sprintf("{%s:%s:%s}", who, role, project), c.grantID(who, role, project))
			}
		}
	}
	return text
}

// TestProjectAdminsGainNothingByChance: the same for long sequences that nobody thought of.
func TestProjectAdminsGainNothingByChance(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		c, random := newClimber(t), rand.New(rand.NewPCG(seed, 18))
		pick := func(from []string) string { return from[random.IntN(len(from))] }
		delete(c.ids, "climber") // the climber does not revoke its own token
		before, done := c.others(), 0
		for range 150 {
			who := "{" + pick(slices.Sorted(maps.Keys(c.ids))) + "}"
			role, project := pick([]string{"viewer", "developer", "operator", "admin", ""}), pick([]string{"", "*", ownWord, ownWord, foreignWord})
			call := [][3]string{
				{"POST", "/api/v1/access/tokens", fmt.Sprintf(`{"role":"%s","project":"%s"}`, role, project)},
				{"POST", "/api/v1/access/grants", fmt.Sprintf(`{"principal":"token:%s","role":"%s","project":"%s"}`, who, role, project)},
				{"POST", "/api/v1/access/tokens/" + who + "/rotate", ""},
				{"DELETE", "/api/v1/access/tokens/" + who, ""},
				{"DELETE", "/api/v1/access/grants/" + strings.TrimSuffix(who, "}") + ":" + role + ":" + project + "}", ""},
			}[min(4, random.IntN(8))]
			if status, _ := c.try(pick(c.tokens), call[0], c.fillIn(call[1]), c.fillIn(call[2])); status == 200 {
				done++
			}
		}
		c.gainedNothing(fmt.Sprintf("seed %d", seed), before)
		if done < 5 {
			t.Errorf("seed %d: only %d calls did something", seed, done)
		}
	}
}

// TestProjectAdminsWhereOnlyWatched: access control itself is guarded in every mode, for projects
// too.
func TestProjectAdminsWhereOnlyWatched(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthObserve)
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	g.call("POST", "/api/v1/projects", "Bearer "+admin, nearby, `{"name":"almond"}`)
	made := g.call("POST", "/api/v1/access/tokens", "Bearer "+admin, nearby, `{"role":"admin","project":"almond"}`)
	var token struct{ Token string }
	if err := json.Unmarshal(made.Response.Body(), &token); err != nil || token.Token == "" {
		t.Fatalf("%v: %s", err, made.Response.Body())
	}
	got := string(g.call("GET", "/api/v1/access/grants", "Bearer "+token.Token, nearby, "").Response.Body())
	if !strings.Contains(got, ownWord) || strings.Contains(got, `"project":"*"`) {
		t.Errorf("an admin of one project is told %s", got)
	}
	if status := g.call("POST", "/api/v1/access/tokens", "Bearer "+token.Token, nearby, `{"role":"viewer","project":"*"}`).Response.StatusCode(); status != 403 {
		t.Errorf("a token for all projects: status %d, want 403", status)
	}
}

// beforeWrite is a store that does something before its next write.
type beforeWrite struct {
	storage.Store
	do func()
}

func (b *beforeWrite) Apply(ctx context.Context, req storage.Request) (storage.Result, error) {
	if do := b.do; do != nil {
		b.do = nil
		do()
	}
	return b.Store.Apply(ctx, req)
}

// TestGrantWhileTheNodesTakeOneBack: if an admin grants a role that the nodes' configuration
// granted until just now, the grant becomes the admin's. Otherwise the leader would revoke it too.
func TestGrantWhileTheNodesTakeOneBack(t *testing.T) {
	t.Parallel()
	b := &beforeWrite{}
	g := newGuardedWith(t, config.AuthEnforce, func(d *Deps) { b.Store, d.Store = d.Store, b })
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	grant := model.Grant{Principal: "corp:ann", Role: model.RoleViewer, Project: model.AllProjects}
	keep := func(grants ...model.Grant) {
		if err := identity.ReconcileConfigured(t.Context(), b.Store, 0, grants, nil, time.Now()); err != nil {
			t.Error(err)
		}
	}
	keep(grant)
	b.do = func() { keep() }
	if ctx := g.call("POST", "/api/v1/access/grants", "Bearer "+admin, nearby, `{"principal":"corp:ann","role":"viewer"}`); ctx.Response.StatusCode() != 200 {
		t.Fatalf("give the role: %s", ctx.Response.Body())
	}
	keep()
	if list := string(g.call("GET", "/api/v1/access/grants", "Bearer "+admin, nearby, "").Response.Body()); !strings.Contains(list, "corp:ann") {
		t.Errorf("the role was taken back: %s", list)
	}
}
