package httpapi_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
)

// secretWrites returns a request for each route and each place in a document, with these members
// in that place.
func secretWrites(members string) []call {
	packages := []string{`{"name":"shop","classes":[{"key":"K"}],"functions":[{"key":"f","provision_config":{"container_image":"img:1"},` + members + `}]}`}
	var calls []call
	for _, place := range []string{
		`"functions":[{"function_key":"f","provision_config":{"container_image":"img:1"},%s}]`, `"env_overrides":{"a":{%s}}`, `"env_overrides":{"a":{"functions":[{"function_key":"f",%s}]}}`,
	} {
		d := `{"key":"d","package_name":"shop","class_key":"K",` + fmt.Sprintf(place, members) + `}`
		packages = append(packages, `{"name":"shop","classes":[{"key":"K"}],"deployments":[`+d+`]}`)
		calls = append(calls, call{"POST", deps + "?force=true", d, nil}, call{"PUT", deps + "/d?force=true", d, nil},
			call{"PUT", deps + "/d?dry_run=true", d, nil}, call{"POST", "/api/v1/apply?force=true", d, nil})
	}
	const with = "?force=true&apply_deployments=true"
	for _, p := range packages {
		calls = append(calls, call{"POST", pkgs + with, p, nil}, call{"POST", pkgs + "/shop" + with, p, nil}, call{"PUT", pkgs + "/shop" + with, p, nil},
			call{"PUT", pkgs + "/shop" + with, p, []string{"Content-Type: application/yaml"}}, call{"POST", "/api/v1/apply?force=true", p, nil})
	}
	return calls
}

// Fault: any text was stored as the name of a Secret.
// Expected: every route refuses a name that is no DNS label, even with force, and stores nothing.
func TestNoRouteStoresAForeignSecret(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"K"}]}`, nil}), 201)
	before := a.dump()
	for _, name := range []string{
		"", ".", "..", "a.b", ".db", "../db", "kube-system/db", `a\b`, "a%2Eb", "DB", "db ", "db\n", "a,b", "-", "*", "$(X)",
		"d\u0431", "a\u3002b", "a\uff0eb", "oaas.bank.db", "sh.helm.release.v1.oprc-pm.v1",
	} {
		for _, field := range []string{"secrets", "pull_secrets"} {
			for _, c := range secretWrites(fmt.Sprintf(`%q:["db",%q]`, field, name)) {
				if got := a.do(c); got.status != 400 || !strings.Contains(string(got.body), "."+field+"[1]") {
					t.Errorf("%s %s %s: got %d %s, want 400 with the field", c.method, c.path, c.body, got.status, got.body)
				}
			}
		}
	}
	if diff := cmp.Diff(a.dump(), before); diff != "" {
		t.Errorf("the state changed (-got +want):\n%s", diff)
	}
}

// The names of the chart's own Secrets are valid, but mean Secrets of the project, whatever project
// the documents claim.
func TestChartSecretsAreOutOfReach(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	a.must(a.do(call{"POST", clusters, `{"name":"a","base_url":"http://127.0.0.1:1","protocol":"grpc"}`, nil}), 201)
	a.setHealth("a", model.ClusterHealthy, nil)
	a.must(a.do(call{"PUT", pkgs + "/shop?apply_deployments=true", `{"project":"bank","name":"shop",
		"classes":[{"key":"K","function_bindings":[{"name":"f","function_key":"f"}]}],
		"functions":[{"key":"f","provision_config":{"container_image":"f:1"},"secrets":["oprc-pm-nodes"],"pull_secrets":["oprc-pm-api"]}],
		"deployments":[{"project":"bank","key":"d","class_key":"K","target_envs":["a"],
			"env_overrides":{"a":{"secrets":["oprc-pm-gossip"],"functions":[{"function_key":"f","pull_secrets":["oprc-pm-authorities"]}]}}}]}`, nil}), 201)
	body := a.must(a.get(deps+"/d/plan"), 200).body
	units := decode[struct{ Units []model.DeploymentUnit }](t, body).Units
	if len(units) != 1 {
		t.Fatalf("got the plan %s, want one unit", body)
	}
	f := units[0].Functions[0]
	want := []string{"oaas.default.oprc-pm-nodes", "oaas.default.oprc-pm-gossip", "oaas.default.oprc-pm-api", "oaas.default.oprc-pm-authorities"}
	if diff := cmp.Diff(slices.Concat(f.Secrets, f.PullSecrets), want); diff != "" {
		t.Errorf("-got +want:\n%s", diff)
	}
}

// A script becomes a module, so it can't replace a function that has Secrets.
func TestScriptGetsNoSecrets(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	a.must(a.do(call{"PUT", pkgs + "/shop", `{"name":"shop","functions":[{"key":"shop-K-wasm","provision_config":{"container_image":"img:1"},"secrets":["db"]}]}`, nil}), 201)
	if got := a.deployScript("1", "", 400); !strings.Contains(got.Error, "functions[0].secrets: must not be given with wasm_module_url") {
		t.Errorf("got %+v", got)
	}
}
