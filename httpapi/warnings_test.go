package httpapi_test

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
)

// TestDeploymentsInsidePackages: they are made, or the answer says that they are not.
func TestDeploymentsInsidePackages(t *testing.T) {
	t.Parallel()
	const body = `{"name":"shop","classes":[{"key":"K"}],"deployments":[{"key":"d","class_key":"K"}]}`
	tests := []struct {
		name    string
		setting bool
		query   string
		body    string
		made    bool
		warned  bool
	}{
		{"not asked for", false, "", body, false, true},
		{"none inside", false, "", `{"name":"shop","deployments":[]}`, false, false},
		{"declined", false, "?apply_deployments=false", body, false, false},
		{"asked for", false, "?apply_deployments=true", body, true, false},
		{"by the setting", true, "", body, true, false},
		{"declined against the setting", true, "?apply_deployments=false", body, false, false},
	}
	for _, tt := range tests {
		for _, request := range []struct{ method, path string }{{"POST", pkgs}, {"PUT", pkgs + "/shop"}} {
			t.Run(tt.name+" "+request.method, func(t *testing.T) {
				t.Parallel()
				a := start(t, options{config: func(c *httpapi.Config) { c.ApplyDeployments = tt.setting }})
				got := a.must(a.do(call{request.method, request.path + tt.query, tt.body, nil}), 201)
				if made := a.get(deps+"/d").status == 200; made != tt.made {
					t.Errorf("made: %t, want %t", made, tt.made)
				}
				if told := strings.Contains(string(got.body), `"warnings":["deployments: 1 embedded`); told != tt.warned {
					t.Errorf("got %s, want a warning in it: %t", got.body, tt.warned)
				}
				if warned := strings.Contains(got.header.Get("Warning"), "deployments: 1 embedded in the package, but not created"); warned != tt.warned {
					t.Errorf("warnings %q, want one: %t", got.header.Values("Warning"), tt.warned)
				}
			})
		}
	}
}

// TestUnknownTargetsWarn: a deployment may name a cluster that comes later. Who misspelt one hears
// of it from every write.
//
// Fault: A deployment names a cluster that is not there.
// Expected: It is stored, since the cluster may come later; the answer warns of it.
func TestUnknownTargetsWarn(t *testing.T) {
	t.Parallel()
	a := start(t, options{deps: func(d *httpapi.Deps) {
		d.IsClusterConfigured = func(cluster string) bool { return cluster == "soon" }
	}})
	a.must(a.do(call{"POST", clusters, `{"name":"edge-1","base_url":"` + platformCRM(t) + `","environments":["edge"]}`, nil}), 201)
	a.must(a.do(call{"POST", pkgs, `{"name":"shop","classes":[{"key":"K"}]}`, nil}), 201)
	const mars = `299 - "target_envs: no cluster or environment is called mars; known: edge-1, edge"`
	for targets, want := range map[string][]string{
		`["edge-1","edge","soon"]`: nil,
		`[]`:                       nil,
		`["mars","edge"]`:          {mars},
	} {
		deployment := `{"key":"d","package_name":"shop","class_key":"K","target_envs":` + targets + `}`
		for _, c := range []call{
			{"POST", deps, deployment, nil},
			{"PUT", deps + "/d", deployment, nil},
			{"PUT", deps + "/d?dry_run=true", deployment, nil},
			{"PUT", pkgs + "/shop?apply_deployments=true&dry_run=true", `{"name":"shop","classes":[{"key":"K"}],"deployments":[` + deployment + `]}`, nil},
			{"PUT", pkgs + "/shop?apply_deployments=true", `{"name":"shop","classes":[{"key":"K"}],"deployments":[` + deployment + `]}`, nil},
		} {
			if got := a.must(a.do(c), 200).header.Values("Warning"); !slices.Equal(got, want) {
				t.Errorf("%s %s with %s: warnings %q, want %q", c.method, c.path, targets, got, want)
			}
		}
	}
	// A class that vanishes takes the other way to store a package.
	got := a.must(a.do(call{"PUT", pkgs + "/shop?apply_deployments=true", `{"name":"shop","classes":[{"key":"L"}],
	  "deployments":[{"key":"d","class_key":"L","target_envs":["mars"]}]}`, nil}), 200)
	if warnings := got.header.Values("Warning"); !slices.Equal(warnings, []string{mars}) {
		t.Errorf("stored together: warnings %q", warnings)
	}
}

// everyLevel yields a document with an unknown member at each of its objects in turn.
func everyLevel(doc map[string]any, free []string, yield func(path string)) {
	var visit func(path string, v any)
	visit = func(path string, v any) {
		switch v := v.(type) {
		case map[string]any:
			if !slices.Contains(free, path) {
				v["misplaced"] = 1
				yield(strings.TrimPrefix(path+".misplaced", "."))
				delete(v, "misplaced")
			}
			for _, name := range slices.Sorted(maps.Keys(v)) {
				visit(path+"."+name, v[name])
			}
		case []any:
			for _, item := range v {
				visit(path+"[0]", item)
			}
		}
	}
	visit("", doc)
}

// TestMisplacedFieldsAreNamed puts a member where it does not belong, at every level.
func TestMisplacedFieldsAreNamed(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	tests := []struct {
		path, body string
		// free objects may have any member.
		free []string
	}{
		{pkgs + "/shop", `{"name":"shop","metadata":{},"classes":[{"key":"K","state_spec":{},"function_bindings":[{"name":"f","function_key":"F","access_modifier":"PUBLIC"}]}],
			"functions":[{"key":"F","provision_config":{"container_image":"x"},"config":{"A":"b"}}],"deployments":[{"key":"e","class_key":"K","odgm":{}}]}`,
			[]string{".functions[0].config"}},
		{deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","nfr_requirements":{},"odgm":{},"placement":{},"rollout":{},
			"functions":[{"function_key":"F","provision_config":{"container_image":"x"},"config":{"A":"b"}}]}`,
			[]string{".functions[0].config"}},
		{clusters + "/c", `{"name":"c","base_url":"http://c.invalid"}`, nil},
		{rts + "/r", `{"key":"r","class_key":"K","deployment_id":"d","metrics":{}}`, nil},
	}
	for _, tt := range tests {
		a.must(a.do(call{"PUT", tt.path, tt.body, nil}), 201)
		doc := decode[map[string]any](t, []byte(tt.body))
		everyLevel(doc, tt.free, func(path string) {
			body, err := json.Marshal(doc)
			if err != nil {
				t.Fatal(err)
			}
			got := a.must(a.do(call{"PUT", tt.path, string(body), nil}), 200)
			if want := `299 - "unknown field ` + path + `"`; !slices.Contains(got.header.Values("Warning"), want) {
				t.Errorf("%s: warnings %q, want %s", tt.path, got.header.Values("Warning"), want)
			}
		})
	}
}

// TestFieldsWithoutEffectAreNamed: they are stored, and the answer says that this is all.
func TestFieldsWithoutEffectAreNamed(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	const (
		without  = " is stored and has no effect"
		misnamed = `{"key":"d","package_name":"shop","class_key":"K","functions":[{"function_key":"ff","provision_config":{"container_image":"f"}}]}`
		unknown  = "functions[0].function_key: function 'ff' is not defined in package shop; known: f"
	)
	for _, tt := range []struct{ method, path, body, want string }{
		{"POST", pkgs, `{"name":"shop","classes":[{"key":"K","state_spec":{"default_provider":"memory"}},{"key":"L","state_spec":{"default_provider":"memory"}}]}`, "state_spec.default_provider" + without},
		{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"K","state_spec":{"serialization_format":"json"}}]}`, "state_spec.serialization_format" + without},
		{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"K","state_spec":{"consistency_model":"STRONG"}}]}`, ""},
		{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"K"}],"functions":[{"key":"f","provision_config":{"container_image":"f"}}]}`, ""},
		{"PUT", deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","functions":[{"function_key":"f","provision_config":{"container_image":"f"},"qos_requirement":{"availability":1}}]}`,
			"functions.qos_requirement" + without + ", nfr_requirements of the deployment has one"},
		{"POST", deps, deploymentJSON("d", "shop"), ""},
		// So are values that are probably unintended.
		{"PUT", pkgs + "/shop", `{"name":"shop","classes":[{"key":"K"}],"functions":[{"key":"f"},{"key":"g","provision_config":{"port":80}},{"key":"h","provision_config":{"container_image":"h"}}]}`,
			"f, g: nothing to run, since container_image or wasm_module_url is missing"},
		{"PUT", pkgs + "/shop", `{"name":"shop","clases":[],"classes":[{"key":"K"}],"functions":[{"key":"f","provision_config":{"container_image":"f"}}]}`, "unknown field clases, did you mean classes?"},
		{"PUT", deps + "/d", misnamed, unknown},
		{"PUT", deps + "/d?dry_run=true", misnamed, unknown},
		{"PUT", pkgs + "/shop?apply_deployments=true", `{"name":"shop","classes":[{"key":"K"}],"functions":[{"key":"f","provision_config":{"container_image":"f"}}],"deployments":[` + misnamed + `]}`, unknown},
		{"PUT", deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","functions":[{"function_key":"f","provision_config":{"port":80}}]}`,
			"f: nothing to run, since container_image or wasm_module_url is missing"},
		{"PUT", deps + "/d", `{"key":"d","package_name":"shop","class_key":"K","odgm":{"lgo":"warn"}}`, "unknown field odgm.lgo, did you mean log?"},
		{"PUT", deps + "/d?wiat=1s", deploymentJSON("d", "shop"), "unknown query parameter wiat, did you mean wait?"},
	} {
		const allowed = "allow=image:f&allow=image:g&allow=function:ff&allow=field:clases&allow=field:lgo"
		path, query, _ := strings.Cut(tt.path, "?")
		got := a.do(call{tt.method, path + "?" + strings.TrimPrefix(query+"&"+allowed, "&"), tt.body, nil})
		var want []string
		if tt.want != "" {
			want = []string{`299 - "` + tt.want + `"`}
		}
		if warnings := got.header.Values("Warning"); got.status > 201 || !slices.Equal(warnings, want) {
			t.Errorf("%s %s: status %d, warnings %q, want %q", tt.method, tt.body, got.status, warnings, want)
		}
	}
}

// TestUnknownParametersOfWrites: a parameter that resembles a known one is refused, because a
// misspelled dry run would be a real change.
func TestUnknownParametersOfWrites(t *testing.T) {
	t.Parallel()
	tests := []struct {
		method, path, body string
		// called is the right name; empty: the parameter is only warned of.
		called string
	}{
		{"PUT", deps + "/d?dryRun=true", deploymentJSON("d", "shop"), "dry_run"},
		{"POST", pkgs + "?dry-run=1", `{"name":"other"}`, "dry_run"},
		{"POST", pkgs + "?applyDeployments=true", `{"name":"other"}`, "apply_deployments"},
		{"DELETE", pkgs + "/shop?Cascade=false", "", "cascade"},
		{"DELETE", deps + "/old?Cluster=oaas-1", "", "cluster"},
		{"POST", pkgs + "?_=1", `{"name":"other"}`, ""},
		{"POST", pkgs + "?dry_run=false&colour=red", `{"name":"other"}`, ""},
	}
	for _, tt := range tests {
		t.Run(tt.path, func(t *testing.T) {
			t.Parallel()
			a := start(t, options{})
			a.must(a.putPackage("shop"), 201)
			a.putDeployment("old", "shop")
			before := a.dump()
			got := a.do(call{tt.method, tt.path, tt.body, nil})
			if tt.called == "" {
				if !strings.Contains(got.header.Get("Warning"), "unknown query parameter") || got.status != 201 {
					t.Errorf("status %d, warnings %q", got.status, got.header.Values("Warning"))
				}
				return
			}
			a.must(got, 400)
			if body := decode[errorBody](t, got.body); len(body.Problems) != 1 || body.Problems[0].Path != tt.called {
				t.Errorf("error %s does not name %s", got.body, tt.called)
			}
			if !maps.Equal(before, a.dump()) {
				t.Error("something was changed")
			}
		})
	}
	a := start(t, options{})
	if got := a.must(a.do(call{"POST", pkgs + "?force=true", `{"name":"p"}`, nil}), 201).header.Values("Warning"); len(got) > 0 {
		t.Errorf("a known parameter is warned of: %q", got)
	}
}

// TestHintsForPrograms stand in the body, where a script's author sees them.
func TestHintsForPrograms(t *testing.T) {
	t.Parallel()
	a := start(t, options{})
	got := a.must(a.do(call{"POST", "/api/v1/apply?wait=5s", `{"name":"shop"}`, nil}), 200)
	if !strings.Contains(string(got.body), "query parameter wait") {
		t.Errorf("got %s, want that wait is ignored", got.body)
	}
	got = a.must(a.do(call{"POST", pkgs + "?wait=5s", `{"name":"more","colour":1}`, nil}), 201)
	if want := `"warnings":["unknown field colour","unknown query parameter wait"]`; !strings.Contains(string(got.body), want) {
		t.Errorf("got %s, want %s", got.body, want)
	}
	for _, kind := range []string{"", "application/json"} {
		got = a.must(a.do(call{"POST", pkgs, "name: shop\n", []string{"Content-Type: " + kind}}), 400)
		if !strings.Contains(string(got.body), "Content-Type: application/yaml") {
			t.Errorf("as %q: got %s, want the header to send", kind, got.body)
		}
	}
}
