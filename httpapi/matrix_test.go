package httpapi

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/VictoriaMetrics/metrics"
	"github.com/google/go-cmp/cmp"
	"github.com/valyala/fasthttp"

	"github.com/oprc/oprc-pm/fsm"
	"github.com/oprc/oprc-pm/httpapi/internal/auth"
	"github.com/oprc/oprc-pm/httpapi/internal/web"
	"github.com/oprc/oprc-pm/internal/auth/access"
	"github.com/oprc/oprc-pm/internal/auth/identity"
	"github.com/oprc/oprc-pm/internal/config"
	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
	"github.com/oprc/oprc-pm/storage/memory"
)

// public is the key in leastRoles for operations that are open to everyone.
const public model.Role = "public"

// leastRoles lists the minimum role of every operation. It is written by hand, not derived from the
// route table, so that it catches mistakes there.
var leastRoles = map[model.Role][]string{
	public: {"listDoors", "login", "logout", "beginLogin", "finishLogin", "health", "livez", "readyz", "openapi", "schema", "ui", "console", "getArtifact", "openTunnel"},
	model.RoleViewer: {
		"listPackages", "getPackage", "listVersions", "getVersion", "listDeployments", "getDeployment", "getDeploymentPlan", "getDeploymentTree", "getPackageTree", "getTrends", "listRevisions", "getRevision", "diffRevisions",
		"listDeploymentEvents", "listUnits", "listAllUnits", "listObjectBackups", "listObjectRestores", "listPublications", "getClusterMappings", "getEnvMappings", "listClasses", "listFunctions", "listRecords",
		"getRecord", "listClassRuntimes", "getClassRuntime", "getDeploymentStatus", "getTopology", "listEvents", "listClusters",
		"getCluster", "listClusterUnits", "listClusterEvents", "getClusterHealth", "listEnvs", "listEnvHealth", "getEnvHealth",
		"listRuntimeStates", "getRuntimeState", "watch", "listMembers", "getSummary", "getSession", "listProjects", "getControlPlaneHealth", "metrics", "listAuditHashes", "listWebhooks", "listArtifacts", "getArtifactStatus", "getScript",
	},
	model.RolePublisher: {"publishObjects", "undoPublication"},
	model.RoleDeveloper: {
		"createPackage", "updatePackage", "putPackage", "deletePackage", "postDeployment", "putDeployment", "deleteDeployment",
		"rollbackDeployment", "endUnit", "pauseDeployment", "resumeDeployment", "loseObjects", "putRuntimeState", "apply", "promote", "rehearse",
		"restartDeployment", "restartFunctions", "getFunctionRestart", "getLogs", "invoke", "listObjects", "getObject", "setEntry", "exportObjects", "importObjects", "backUpObjects", "exportObjectBackup",
		"prepareRestart", "restoreObjects", "cancelObjectRestore", "dismissLoss", "removePublication",
		"getFromGateway", "postToGateway", "putToGateway", "deleteAtGateway",
		"putArtifact", "compileScript", "buildScript", "testScript", "deployScript",
	},
	model.RoleOperator: {
		"liftWindows", "createCluster", "putCluster", "deleteCluster", "cordonCluster", "uncordonCluster", "protectCluster", "unprotectCluster", "drainCluster", "joinCluster", "revokeAgent", "upgradeAgent", "leaveControlPlane",
		"removeMember", "transferLeader", "compactNode", "setLogLevel", "pruneModules", "joinControlPlane", "listSnapshots", "runSnapshot", "testWebhook",
	},
	model.RoleAdmin: {
		"getFromKubernetes", "postToKubernetes", "putToKubernetes", "patchAtKubernetes", "deleteAtKubernetes",
		"saveSnapshot", "restoreSnapshot", "getProfile", "getReport", "listGrants", "createGrant", "deleteGrant", "listTokens", "createToken", "createProject", "putProject", "deleteProject", "movePackages", "rotateToken", "revokeToken",
	},
}

// guardedServer is a server without a socket, and the store that it is over.
type guardedServer struct {
	testing.TB
	*Server
	store storage.Store
	set   *metrics.Set
	log   *bytes.Buffer
}

func newGuarded(t testing.TB, mode config.AuthMode) *guardedServer {
	t.Helper()
	return newGuardedWith(t, mode, func(*Deps) {})
}

func newGuardedWith(t testing.TB, mode config.AuthMode, with func(*Deps)) *guardedServer {
	t.Helper()
	store := memory.New(fsm.NewMachine())
	t.Cleanup(func() { _ = store.Close() })
	g := &guardedServer{TB: t, store: store, set: metrics.NewSet(), log: &bytes.Buffer{}}
	cfg := DefaultConfig()
	cfg.Auth = mode
	deps := Deps{
		Store: store, Metrics: g.set, NewMachine: func() storage.Machine { return fsm.NewMachine() },
		Members: func(context.Context) ([]storage.Member, error) { return nil, nil },
		Logger:  slog.New(slog.NewTextHandler(g.log, &slog.HandlerOptions{Level: slog.LevelDebug})),
	}
	with(&deps)
	g.store = deps.Store
	g.Server = New(cfg, deps)
	return g
}

// issue makes a token with a role, "" for none, that ends after a time.
func (g *guardedServer) issue(role model.Role, lifetime time.Duration) (model.AccessToken, string) {
	g.Helper()
	t, token, err := identity.Issue("", "test", lifetime, time.Now())
	if err != nil {
		g.Fatal(err)
	}
	record, err := storage.NewTokenRecord(t)
	if err != nil {
		g.Fatal(err)
	}
	records := []storage.AccessRecord{record}
	if role != "" {
		record, err := storage.NewGrantRecord(model.Grant{Principal: t.Principal(), Role: role, Project: model.AllProjects})
		if err != nil {
			g.Fatal(err)
		}
		records = append(records, record)
	}
	g.change(func(seen uint64) storage.Command { return storage.PutAccess{Seen: seen, Records: records} })
	return t, token
}

func (g *guardedServer) change(command func(seen uint64) storage.Command) {
	g.Helper()
	var seen uint64
	_, err := g.store.View(g.Context(), storage.ReadOptions{}, func(r storage.Reader) (err error) {
		seen, err = storage.AccessIndex(r)
		return err
	})
	if err == nil {
		_, err = g.store.Apply(g.Context(), storage.Request{Command: command(seen)})
	}
	if err != nil {
		g.Fatal(err)
	}
}

var (
	nearby  = &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}
	faraway = &net.TCPAddr{IP: net.IPv4(192, 0, 2, 7), Port: 1}
)

// call sends a request from an address, with the header Authorization unless that is "".
func (g *guardedServer) call(method, path, authorization string, from net.Addr, body string) *fasthttp.RequestCtx {
	var request fasthttp.Request
	request.Header.SetMethod(method)
	request.SetRequestURI(path)
	request.SetBodyString(body)
	if authorization != "" {
		request.Header.Set(fasthttp.HeaderAuthorization, authorization)
	}
	ctx := new(fasthttp.RequestCtx)
	ctx.Init(&request, from, nil)
	g.http.Handler(ctx)
	return ctx
}

// ask calls the operation of a route, about things that do not exist.
func (g *guardedServer) ask(r web.Route, authorization string, from net.Addr) *fasthttp.RequestCtx {
	path := r.Path
	for _, parameter := range []string{"{name}", "{key}", "{id}", "{function}"} {
		path = strings.ReplaceAll(path, parameter, "none")
	}
	method := r.Method
	if r.Name == "watch" {
		method = fasthttp.MethodHead // a stream takes the connection
	}
	return g.call(method, strings.ReplaceAll(path, "{revision}", "1"), authorization, from, "")
}

func leastRole(t *testing.T, name string) model.Role {
	t.Helper()
	for role, names := range leastRoles {
		if slices.Contains(names, name) {
			return role
		}
	}
	t.Fatalf("nobody has said who may call %s: add it to leastRoles, and to docs/security.md if it is new there", name)
	return ""
}

// TestCVE202633413AndCVE202633343EveryRouteAndRole: other projects forgot to guard some operations.
// Every route is called without credentials, with bad credentials, and in each role.
func TestCVE202633413AndCVE202633343EveryRouteAndRole(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	tokens := map[model.Role]string{}
	for _, role := range append([]model.Role{""}, model.Roles...) {
		_, tokens[role] = g.issue(role, time.Hour)
	}
	_, revoked := g.issue(model.RoleAdmin, time.Hour)
	ended, _ := identity.IDOf(revoked)
	g.change(func(seen uint64) storage.Command {
		return storage.DeleteAccess{Seen: seen, Keys: []string{storage.TokenRecord(ended)}}
	})
	_, unknown, err := identity.Issue("", "", time.Hour, time.Now())
	if err != nil {
		t.Fatal(err)
	}
	admin := tokens[model.RoleAdmin]
	bad := map[string]string{
		"unknown token": "Bearer " + unknown, "revoked token": "Bearer " + revoked, "mistyped token": "Bearer " + admin[:len(admin)-1] + "~",
		"password": "Basic YWRtaW46YWRtaW4=", "no token": "Bearer", "hash": "Bearer " + identity.HashOf([]byte(admin)).String(),
	}
	for _, r := range routes {
		g.auth.CallerUsage = auth.NewHandlers().CallerUsage // forget earlier bad credentials
		least := leastRole(t, r.Name)
		check := func(who, authorization string, from net.Addr, want ...int) {
			t.Helper()
			ctx := g.ask(r, authorization, from)
			got := ctx.Response.StatusCode()
			refused := got == 401 || got == 403
			switch {
			case len(want) == 0 && refused:
				t.Errorf("%s, %s: status %d: %s", r.Name, who, got, ctx.Response.Body())
			case len(want) > 0 && !slices.Contains(want, got):
				t.Errorf("%s, %s: status %d, want %d: %.200s", r.Name, who, got, want, ctx.Response.Body())
			case got == 401 && !strings.HasPrefix(string(ctx.Response.Header.Peek("WWW-Authenticate")), "Bearer "):
				t.Errorf("%s, %s: 401 without WWW-Authenticate", r.Name, who)
			}
		}
		if least == public {
			check("nobody", "", faraway)
			check("bad credentials", bad["unknown token"], faraway)
			continue
		}
		check("nobody", "", nearby, 401)
		check("admin over plain HTTP", "Bearer "+admin, faraway, 401)
		for who, authorization := range bad {
			check(who, authorization, nearby, 401)
		}
		for i, role := range append([]model.Role{""}, model.Roles...) {
			if i > slices.Index(model.Roles, least) {
				check("role "+string(role), "Bearer "+tokens[role], nearby)
			} else {
				check("role "+string(role), "Bearer "+tokens[role], nearby, 403, 404)
			}
		}
	}
}

// TestCVE20233300HiddenIsAsMissing: a caller who may not read a document learns nothing about it,
// by name or from a list.
func TestCVE20233300HiddenIsAsMissing(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	_, none := g.issue("", time.Hour)
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	answers := func() map[string]string {
		texts := map[string]string{}
		for _, r := range routes {
			if r.Verb != access.Read || r.Resource == access.Public {
				continue
			}
			text, _, _ := strings.Cut(string(g.ask(r, "Bearer "+none, nearby).Response.Body()), `"request_id"`)
			if texts[r.Name] = text; r.Has(web.SingleRead) && !strings.Contains(text, "does not exist") {
				t.Errorf("%s of what is not there: %s", r.Name, text)
			}
		}
		return texts
	}
	missing := answers()
	for _, document := range [][2]string{
		{"/api/v1/packages/none", `{"name":"none","classes":[{"key":"c"}]}`},
		{"/api/v1/clusters/none", `{"name":"none","base_url":"http://127.0.0.1:1"}`},
		{"/api/v1/deployments/none", `{"key":"none","package_name":"none","class_key":"c","target_envs":["none"]}`},
		{"/api/v1/runtime-states/none", `{"key":"none","class_key":"c","deployment_id":"none"}`},
	} {
		if ctx := g.call("PUT", document[0], "Bearer "+admin, nearby, document[1]); ctx.Response.StatusCode() > 201 {
			t.Fatalf("put %s: %s", document[0], ctx.Response.Body())
		}
	}
	if diff := cmp.Diff(missing, answers()); diff != "" {
		t.Errorf("what is hidden shows (-missing +hidden):\n%s", diff)
	}
}

// TestRevocationHoldsEverywhere: callers that were served a moment ago are refused by every
// operation after their token was revoked or their role taken.
func TestRevocationHoldsEverywhere(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	revoked, one := g.issue(model.RoleAdmin, time.Hour)
	_, two := g.issue(model.RoleAdmin, time.Hour)
	stripped, _ := identity.IDOf(two)
	for _, token := range []string{one, two} {
		if ctx := g.call("GET", "/api/v1/packages", "Bearer "+token, nearby, ""); ctx.Response.StatusCode() != 200 {
			t.Fatalf("before: %s", ctx.Response.Body())
		}
	}
	g.change(func(seen uint64) storage.Command {
		grant := model.Grant{Principal: model.TokenPrincipal(stripped), Role: model.RoleAdmin, Project: model.AllProjects}
		return storage.DeleteAccess{Seen: seen, Keys: []string{storage.TokenRecord(revoked.ID), storage.GrantRecord(grant.ID())}}
	})
	for i, r := range routes {
		if leastRole(t, r.Name) == public {
			continue
		}
		// There are more routes than one address may send bad tokens.
		from := &net.TCPAddr{IP: net.IPv4(127, 0, 1, byte(i)), Port: 1}
		if got := g.ask(r, "Bearer "+one, from).Response.StatusCode(); got != 401 {
			t.Errorf("%s with a revoked token: status %d", r.Name, got)
		}
		if got := g.ask(r, "Bearer "+two, nearby).Response.StatusCode(); got != 403 && got != 404 {
			t.Errorf("%s without the role: status %d", r.Name, got)
		}
	}
}

// TestModes: off ignores credentials. observe serves what enforce would refuse, counts it, and
// reports it once. Access control itself is guarded in all modes.
func TestModes(t *testing.T) {
	t.Parallel()
	const grants = "/api/v1/access/grants"
	off, observe := newGuarded(t, config.AuthOff), newGuarded(t, config.AuthObserve)
	for _, authorization := range []string{"", "Bearer nonsense", "Basic YWRtaW46YWRtaW4="} {
		for _, g := range []*guardedServer{off, observe} {
			if got := g.call("GET", "/api/v1/packages", authorization, faraway, "").Response.StatusCode(); got != 200 {
				t.Errorf("packages with auth.mode %s and %q: status %d", g.node.Config.Auth, authorization, got)
			}
		}
		if got := off.call("GET", grants, authorization, nearby, "").Response.StatusCode(); got != 403 {
			t.Errorf("grants with auth.mode off: status %d", got)
		}
		if got := observe.call("GET", grants, authorization, nearby, "").Response.StatusCode(); got != 401 {
			t.Errorf("grants with auth.mode observe: status %d", got)
		}
	}
	_, admin := observe.issue(model.RoleAdmin, time.Hour)
	if got := observe.call("GET", grants, "Bearer "+admin, nearby, "").Response.StatusCode(); got != 200 {
		t.Errorf("grants for an admin with auth.mode observe: status %d", got)
	}
	observe.call("GET", "/api/v1/packages", "", faraway, "")
	var text bytes.Buffer
	observe.set.WritePrometheus(&text)
	if want := `oprc_http_auth_refusals_total{why="no_credentials"} 3`; !strings.Contains(text.String(), want) {
		t.Errorf("metrics lack %s", want)
	}
	if told := strings.Count(observe.log.String(), "why=no_credentials"); told != 1 {
		t.Errorf("the same refusal was told %d times", told)
	}
}

// TestCVE20233299AndCVE20251296TokensAreNowhere: a token's secret appears only in the response that
// creates it.
func TestCVE20233299AndCVE20251296TokensAreNowhere(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	secrets := []string{admin, identity.HashOf([]byte(admin)).String()}
	made := g.call("POST", "/api/v1/access/tokens", "Bearer "+admin, nearby, `{"name":"ci","role":"viewer"}`)
	if made.Response.StatusCode() != 200 {
		t.Fatalf("make a token: %s", made.Response.Body())
	}
	_, rest, _ := strings.Cut(string(made.Response.Body()), `"token":"`)
	secret, _, _ := strings.Cut(rest, `"`)
	if _, err := identity.IDOf(secret); err != nil {
		t.Fatalf("the answer has no token: %s", made.Response.Body())
	}
	secrets = append(secrets, secret, identity.HashOf([]byte(secret)).String())
	seen := map[string]string{}
	for _, r := range routes {
		if r.Verb == 0 && r.Name != "saveSnapshot" { // backups hold hashes, and only admins get them
			ctx := g.ask(r, "Bearer "+admin, nearby)
			seen[r.Name] = ctx.Response.String()
		}
	}
	for _, authorization := range []string{"Bearer " + secret + "x", "Basic " + secret, secret} {
		seen["refusal of "+authorization[:6]] = g.call("GET", "/api/v1/packages", authorization, nearby, "").Response.String()
	}
	seen["log"] = g.log.String()
	for where, text := range seen {
		for _, s := range secrets {
			if strings.Contains(text, s) || strings.Contains(text, s[len(s)-20:]) {
				t.Errorf("%s holds a secret", where)
			}
		}
	}
}

// TestCVE202224685BodiesAreReadAfterTheDecision: the body of an unauthorized request is never
// parsed.
func TestCVE202224685BodiesAreReadAfterTheDecision(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	if got := g.call("POST", "/api/v1/packages", "", nearby, `{"name":`).Response.StatusCode(); got != 401 {
		t.Errorf("a malformed body of nobody: status %d, want 401", got)
	}
}

// TestCVE20198336WhatIsShownIsNoToken: no value that stands in for a token in lists, responses or
// the state is accepted as a token.
func TestCVE20198336WhatIsShownIsNoToken(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	stored, admin := g.issue(model.RoleAdmin, time.Hour)
	shown := []string{"", "***", "<hidden>", "null", stored.Secrets[0].SHA256, "oprc_" + stored.ID + "_", "oprc_" + stored.ID + "_" + stored.Secrets[0].SHA256}
	for _, path := range []string{"/api/v1/access/tokens", "/api/v1/access/grants"} {
		list := g.call("GET", path, "Bearer "+admin, nearby, "").Response.Body()
		words := strings.Split(string(list), `"`)
		if len(words) < 10 {
			t.Fatalf("%s: %s", path, list)
		}
		shown = append(shown, words...)
	}
	for _, text := range shown {
		if got := g.call("GET", "/api/v1/packages", "Bearer "+text, nearby, "").Response.StatusCode(); got != 401 {
			t.Errorf("%q as a token: status %d", text, got)
		}
	}
}

// TestCVE202410975WhoDidItIsNotInTheBody: the creator of an object is identified by the
// credentials.
func TestCVE202410975WhoDidItIsNotInTheBody(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	stored, admin := g.issue(model.RoleAdmin, time.Hour)
	for path, body := range map[string]string{
		"/api/v1/access/tokens": `{"name":"x"%s}`, "/api/v1/access/grants": `{"principal":"token:x","role":"viewer"%s}`,
	} {
		made := g.call("POST", path, "Bearer "+admin, nearby, fmt.Sprintf(body, ""))
		if want := `"created_by":"` + stored.Principal() + `"`; !strings.Contains(string(made.Response.Body()), want) {
			t.Errorf("%s: %s, want %s", path, made.Response.Body(), want)
		}
		for _, claim := range []string{`,"created_by":"token:other"`, `,"managed_by":"config"`} {
			if got := g.call("POST", path, "Bearer "+admin, nearby, fmt.Sprintf(body, claim)).Response.StatusCode(); got != 400 {
				t.Errorf("%s with %s: status %d, want 400", path, claim, got)
			}
		}
	}
}

// TestCVE202347108StrangersMakeNoMetrics: no label contains a value that callers choose.
func TestCVE202347108StrangersMakeNoMetrics(t *testing.T) {
	t.Parallel()
	for _, mode := range []config.AuthMode{config.AuthObserve, config.AuthEnforce} {
		g := newGuarded(t, mode)
		ask := func(i int) {
			_, token := g.issue("", time.Hour)
			for _, authorization := range []string{"", "Bearer " + token, fmt.Sprintf("Scheme%d x", i), fmt.Sprintf("Bearer %d", i)} {
				g.call("GET", fmt.Sprintf("/api/v1/packages/p%d", i), authorization, nearby, "")
				g.call(fmt.Sprintf("METHOD%d", i), fmt.Sprintf("/path%d", i), authorization, faraway, "")
			}
		}
		ask(0)
		before := len(g.set.ListMetricNames())
		for i := range 30 {
			ask(i)
		}
		if after := len(g.set.ListMetricNames()); after != before {
			t.Errorf("%s: %d metrics, before %d", mode, after, before)
		}
	}
}

// TestTokensByTheAPI makes, rotates and ends a token.
func TestTokensByTheAPI(t *testing.T) {
	t.Parallel()
	g := newGuarded(t, config.AuthEnforce)
	_, admin := g.issue(model.RoleAdmin, time.Hour)
	tokenIn := func(ctx *fasthttp.RequestCtx) string {
		t.Helper()
		if ctx.Response.StatusCode() != 200 {
			t.Fatalf("status %d: %s", ctx.Response.StatusCode(), ctx.Response.Body())
		}
		_, rest, _ := strings.Cut(string(ctx.Response.Body()), `"token":"`)
		token, _, _ := strings.Cut(rest, `"`)
		return token
	}
	works := func(token string, want int) {
		t.Helper()
		if got := g.call("GET", "/api/v1/packages/none", "Bearer "+token, nearby, "").Response.StatusCode(); got != want {
			t.Errorf("status %d, want %d", got, want)
		}
	}
	first := tokenIn(g.call("POST", "/api/v1/access/tokens", "Bearer "+admin, nearby, `{"name":"ci","role":"viewer"}`))
	works(first, 404)
	id, _ := identity.IDOf(first)
	second := tokenIn(g.call("POST", "/api/v1/access/tokens/"+id+"/rotate", "Bearer "+admin, nearby, ""))
	works(first, 404)
	works(second, 404)
	third := tokenIn(g.call("POST", "/api/v1/access/tokens/"+id+"/rotate", "Bearer "+admin, nearby, ""))
	works(first, 401)
	works(second, 404)
	works(third, 404)
	if got := g.call("DELETE", "/api/v1/access/tokens/"+id, "Bearer "+admin, nearby, "").Response.StatusCode(); got != 200 {
		t.Errorf("revoke: status %d", got)
	}
	works(second, 401)
	works(third, 401)
	if got := g.call("POST", "/api/v1/access/tokens", "Bearer "+admin, nearby, `{"role":"admin","first":true}`).Response.StatusCode(); got != 412 {
		t.Errorf("a first admin after the first: status %d, want 412", got)
	}
}

// BenchmarkGetAllowed is BenchmarkGetPackage with and without a token to look at, in turns.
func BenchmarkGetAllowed(b *testing.B) {
	open, guarded := newGuarded(b, config.AuthOff), newGuarded(b, config.AuthEnforce)
	_, token := guarded.issue(model.RoleViewer, time.Hour)
	for _, bm := range []struct {
		name  string
		g     *guardedServer
		token string
	}{{"open", open, ""}, {"token", guarded, "Bearer " + token}} {
		b.Run(bm.name, func(b *testing.B) {
			bm.g.node.Logger = slog.New(slog.DiscardHandler)
			ctx := bm.g.call("GET", "/api/v1/packages/none", bm.token, nearby, "")
			b.ReportAllocs()
			for b.Loop() {
				ctx.Response.Reset()
				ctx.ResetUserValues()
				bm.g.http.Handler(ctx)
			}
		})
	}
}
