package httpapi_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

const applyPath = "/api/v1/apply"

// applied is the answer to an apply, as far as the tests look at it.
type applied struct {
	Stored bool
	Things []struct {
		Kind, Name, Outcome, Diff string
		Line, Rolls, Omitted      int
		Plan                      *planned
		Others                    []planned
	}
	Problems []model.Problem
}

// words are KIND/NAME@LINE OUTCOME of all things.
func (a applied) words() []string {
	var words []string
	for _, thing := range a.Things {
		words = append(words, fmt.Sprintf("%s/%s@%d %s", thing.Kind, thing.Name, thing.Line, thing.Outcome))
	}
	return words
}

func (a *api) applyText(query, text string, headers ...string) answer {
	return a.do(call{"POST", applyPath + query, text, append([]string{"Content-Type: application/yaml"}, headers...)})
}

const changeOfShop = `# what a team keeps in its repository
name: shop
version: "2"
classes: [{key: K}]
deployments:
- {key: a, class_key: K, target_envs: [edge-1]}
- {key: b, class_key: K, target_envs: [edge-2]}
---
name: stock
dependencies: [shop]
classes: [{key: Item}]
---
{"key": "s", "package_name": "stock", "class_key": "Item"}
---
clusters:
- {name: core, url: "http://core"}
---
runtime_states: [{key: one, class_key: K, deployment_id: a}]
`

// A dry run stores nothing and foretells what the same text then does.
func TestApply(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", deps, deploymentJSON("other", "shop", "edge-3"), nil}), 200)
	before := a.dump()
	first := a.must(a.applyText("?dry_run=true&allow=followers:shop", changeOfShop), 200)
	dry := decode[applied](t, first.body)
	if diff := cmp.Diff(before, a.dump()); diff != "" {
		t.Fatalf("the dry run changed the store (-before +after):\n%s", diff)
	}
	want := []string{"cluster/core@16 created", "package/shop@2 updated", "package/stock@9 created", "deployment/a@6 created", "deployment/b@7 created", "deployment/s@13 created", "runtime-state/one@18 created"}
	if diff := cmp.Diff(want, dry.words()); diff != "" || dry.Stored {
		t.Errorf("stored: %t; things (-want +got):\n%s", dry.Stored, diff)
	}
	shop, deployment := dry.Things[1], dry.Things[3]
	if !strings.Contains(shop.Diff, "+version: \"2\"\n") || !strings.Contains(shop.Diff, "--- stored/package/shop\n") {
		t.Errorf("diff of the package:\n%s", shop.Diff)
	}
	if p := deployment.Plan; p == nil || len(p.Changes) != 1 || p.Changes[0].Action != "create" || p.Changes[0].Cluster != "edge-1" {
		t.Errorf("plan of the deployment: %+v", p)
	}
	if len(shop.Others) != 1 || shop.Others[0].ID != "other" || shop.Rolls != 3 {
		t.Errorf("the package rolls %d deployments, others are %+v", shop.Rolls, shop.Others)
	}
	a.must(a.applyText("", changeOfShop), 409)
	done := decode[applied](t, a.must(a.applyText("?allow=followers:shop", changeOfShop, "If-Match: "+first.header.Get("ETag")), 200).body)
	if diff := cmp.Diff(dry.words(), done.words()); diff != "" || !done.Stored {
		t.Errorf("stored: %t; things (-foretold +done):\n%s", done.Stored, diff)
	}
	a.must(a.get(deps+"/s"), 200)
	a.must(a.get(clusters+"/core"), 200)
	a.must(a.get(rts+"/one"), 200)
	again := decode[applied](t, a.must(a.applyText("", changeOfShop), 200).body)
	for _, thing := range again.Things {
		if thing.Outcome != "unchanged" || thing.Diff != "" {
			t.Errorf("applied again, %s/%s is %s:\n%s", thing.Kind, thing.Name, thing.Outcome, thing.Diff)
		}
	}
}

// An object that changed since it was read is not overwritten. The control plane's own updates
// don't count as changes.
func TestApplyOverwritesNothing(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	text := deploymentJSON("d", "shop", "edge-1")
	shown := a.must(a.applyText("?dry_run=true", text), 200).header.Get("ETag")
	a.must(a.do(call{"POST", deps, deploymentJSON("d", "shop", "edge-2"), nil}), 200)
	refused := decode[errorBody](t, a.must(a.applyText("", text, "If-Match: "+shown), 412).body)
	if !strings.Contains(refused.Error, "nothing was stored") {
		t.Errorf("refusal: %s", refused.Error)
	}
	shown = a.must(a.applyText("?dry_run=true", text), 200).header.Get("ETag")
	a.recordRevision("d", 1, "t", true)
	a.must(a.applyText("", text, "If-Match: "+shown), 200)
	if got := decode[model.Deployment](t, a.must(a.get(deps+"/d"), 200).body).TargetEnvs; len(got) != 1 || got[0] != "edge-1" {
		t.Errorf("it is in %v", got)
	}
	a.must(a.applyText("", text, "If-Match: *"), 400)
	a.must(a.applyText("", text, "If-None-Match: *"), 400)
}

// Each refusal says where in the text it is about, and leaves everything as it was.
func TestApplyRefuses(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", deps, deploymentJSON("taken", "shop", "edge-1"), nil}), 200)
	a.must(a.putPackage("spare"), 201)
	before := a.dump()
	for name, c := range map[string]struct {
		query, text string
		status      int
		// problem is PATH@LINE of the first one, message a part of the error.
		problem, message string
	}{
		"nothing":             {"", " \n", 400, "body@0", "a body is required"},
		"comments":            {"", "# later\n---\n", 400, "body@0", "contains no package, deployment or cluster"},
		"no YAML":             {"", "name: shop\nclasses: [\n", 400, "document 1@2", "malformed YAML"},
		"no JSON":             {"", "{\"name\": \"shop\",\n\"a\" \"b\"}", 400, "document 1@2", "malformed JSON"},
		"a wrong value":       {"", "name: x\n---\nname: shop\ndisabled: maybe\n", 400, "document 2: disabled@4", "true or false"},
		"something else":      {"", "name: x\n---\napiVersion: v1\n", 400, "document 2@3", "neither a package"},
		"twice":               {"", "name: x\n---\nname: x\n", 400, "package/x@3", "more than once"},
		"many times":          {"", strings.Repeat("- name: x\n", 200), 400, "package/x@2", "more problems are not listed"},
		"in a circle":         {"", "name: x\ndependencies: [y]\n---\nname: y\ndependencies: [x]\n", 400, "package/x: dependencies@0", "cycle"},
		"unknown field":       {"?strict=true", "name: x\nversion: 1\ncolour: red\n", 400, "document 1: colour@3", "not a known field"},
		"no such package":     {"", "name: x\n---\nkey: d\nclass_key: K\npackage_name: none\n", 404, "deployment/d: package_name@5", `package "none" does not exist`},
		"no such class":       {"", "name: x\nclasses: [{key: C}]\ndeployments:\n- key: ok\n  class_key: C\n- key: d\n  class_key: D\n", 400, "document 1: deployments[1].class_key@7", "D"},
		"a deployed class":    {"", "name: x\n---\nname: shop\nclasses: [{key: L}]\n", 409, "package/shop: classes@4", "taken"},
		"only one":            {"", "name: shop\nclasses: [{key: L}]\n", 409, "package/shop: classes@2", "taken"},
		"of another package":  {"", "name: x\n---\nkey: taken\npackage_name: spare\nclass_key: K\n", 409, "deployment/taken: package_name@4", "belongs to package"},
		"cluster by settings": {"", "name: x\n---\nname: fixed\nurl: http://elsewhere\n", 409, "cluster/fixed@3", "managed by the configuration"},
		"a cluster's URL":     {"", "clusters:\n- name: x\n  url: nowhere\n", 400, "document 1: clusters[0].base_url@3", "http://"},
		"unrunnable":          {"", "name: x\nfunctions:\n- key: f\n  provision_config:\n    memory_limit: 512m\n", 400, "document 1: functions[0].provision_config.memory_limit@5", "512Mi"},
	} {
		if name == "cluster by settings" {
			a.apply(putClusterOfConfig(t, "fixed"))
			before = a.dump()
		}
		for _, dryRun := range []string{"true", "false"} {
			query := "?dry_run=" + dryRun + strings.Replace(c.query, "?", "&", 1)
			got := decode[errorBody](t, a.must(a.applyText(query, c.text), c.status).body)
			problem := ""
			if len(got.Problems) > 0 {
				problem = fmt.Sprintf("%s@%d", got.Problems[0].Path, got.Problems[0].Line)
			}
			if problem != c.problem || !strings.Contains(got.Error, c.message) {
				t.Errorf("%s: %s in %q, want %s with %q", name, problem, got.Error, c.problem, c.message)
			}
		}
		if diff := cmp.Diff(before, a.dump()); diff != "" {
			t.Errorf("%s: a refused text changed the store (-before +after):\n%s", name, diff)
		}
	}
	a.must(a.do(call{"POST", applyPath, "name: x", []string{"Content-Type: text/html"}}), 415)
	a.must(a.do(call{"POST", applyPath + "?dry-run=true", `{"name":"x"}`, nil}), 400)
}

// A text that is too long to store at once is stored in parts, each package together with its
// deployments.
func TestApplyOfALongText(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", deps, deploymentJSON("moves", "shop", "edge-1"), nil}), 200)
	var text strings.Builder
	for i := range 40 {
		fmt.Fprintf(&text, "name: p%d\nmetadata: {description: %s}\nclasses: [{key: K}]\n---\n", i, strings.Repeat("x", 4000))
	}
	for i := range 400 {
		fmt.Fprintf(&text, "key: d%d\npackage_name: p%d\nclass_key: K\nenv_overrides: {edge-1: {config: {a: %s}}}\n---\n", i, i%40, strings.Repeat("x", 4000))
	}
	text.WriteString("name: shop\nclasses: [{key: Other}]\n---\nkey: moves\npackage_name: shop\nclass_key: Other\n")
	before := a.store.Status().AppliedIndex
	dry := decode[applied](t, a.must(a.applyText("?dry_run=true", text.String()), 200).body)
	done := decode[applied](t, a.must(a.applyText("", text.String()), 200).body)
	if diff := cmp.Diff(dry.words(), done.words()); diff != "" || len(done.Things) != 442 {
		t.Errorf("%d things (-foretold +done):\n%s", len(done.Things), diff)
	}
	if parts := a.store.Status().AppliedIndex - before; parts != 3 {
		t.Errorf("it was stored in %d parts, want 3", parts)
	}
	omitted := 0
	for _, thing := range done.Things {
		omitted += thing.Omitted
	}
	if omitted != 0 {
		t.Errorf("%d deployments were not looked at", omitted)
	}
}

// A deployment that was rolled back doesn't follow its package, which is all that the text holds.
func TestApplyTellsWhatStaysRolledBack(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", deps, `{"key":"d","package_name":"shop","class_key":"K","rollout":{"return_to":3}}`, nil}), 200)
	got := decode[applied](t, a.must(a.applyText("?dry_run=true", "name: shop\nversion: 9\nclasses: [{key: K}]\n"), 200).body)
	if len(got.Problems) != 1 || got.Problems[0].Path != "deployment/d" || !strings.Contains(got.Problems[0].Message, "rolled back to revision 3") {
		t.Errorf("problems: %+v", got.Problems)
	}
}

// Problems that don't prevent storing a text are still reported.
func TestApplyTellsWhatHasNoEffect(t *testing.T) {
	t.Parallel()
	a := startPlanning(t)
	a.must(a.do(call{"POST", deps, deploymentJSON("d", "shop", "edge-1"), nil}), 200)
	a.must(a.do(call{"POST", deps + "/d/pause", "", nil}), 200)
	a.must(a.do(call{"POST", clusters + "/edge-1/cordon", "", nil}), 200)
	text := "name: edge-1\nurl: http://edge-1\n---\nkey: d\npackage_name: shop\nclass_key: K\ncolour: red\ntarget_env: [edge-1]\n" +
		"functions:\n- function_key: f\n  provision_config: {port: 80}\ntarget_envs: [edge-1, egde-2]\n"
	got := decode[applied](t, a.must(a.applyText("?allow=field:target_env&allow=image:f&allow=function:f", text), 200).body)
	var told []string
	for _, p := range got.Problems {
		told = append(told, fmt.Sprintf("%s@%d: %s", p.Path, p.Line, p.Message))
		if p.Mistake != (len(told) <= 3 || len(told) == 6) {
			t.Errorf("%s: mistake is %t", p.Path, p.Mistake)
		}
	}
	want := []string{
		"document 2: colour@7: is not a known field and is ignored",
		"document 2: target_env@8: is not a known field and is ignored, did you mean target_envs?",
		"deployment/d: f@10: nothing to run, since container_image or wasm_module_url is missing",
		"cluster/edge-1@1: stays cordoned, although the file does not say so; to undo that, run oprc-pm uncordon edge-1",
		"deployment/d@4: stays paused, although the file does not say so; to undo that, run oprc-pm rollout resume d",
		`deployment/d: functions[0].function_key@10: function "f" is not defined in package shop; known: F`,
		"deployment/d@12: target_envs: no cluster or environment is called egde-2; known: edge-2, edge-1, edge-3",
	}
	if diff := cmp.Diff(want, told); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
	if d := decode[model.Deployment](t, a.get(deps+"/d").body); d.Rollout == nil || !d.Rollout.Paused {
		t.Errorf("the pause has ended: %s", mustJSON(t, d))
	}
}

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	text, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
