package httpapi_test

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/httpapi"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/model"
)

// scripted starts a server with a compiler that makes of each source a module that says so.
func scripted(t *testing.T, more ...func(*httpapi.Deps)) *api {
	t.Helper()
	compiler := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		w.Header().Set("Content-Type", "application/wasm")
		_, _ = w.Write(append([]byte("module of "), body...))
	}))
	t.Cleanup(compiler.Close)
	dir := t.TempDir()
	return start(t, options{
		config: func(c *httpapi.Config) {
			c.Scripts.CompilerURL, c.Scripts.ArtifactDir, c.Scripts.ArtifactBaseURL = compiler.URL, dir, "http://pm:8080/api/v1/artifacts"
		},
		deps: func(d *httpapi.Deps) {
			for _, change := range more {
				change(d)
			}
		},
	})
}

type scriptAnswer struct {
	DeploymentKey string `json:"deployment_key"`
	ArtifactID    string `json:"artifact_id"`
	ArtifactURL   string `json:"artifact_url"`
}

const artifacts = "/api/v1/artifacts"

// TestScriptsAndTheirModules: each build is remembered with its source.
func TestScriptsAndTheirModules(t *testing.T) {
	t.Parallel()
	first := scripted(t)
	build := func(source string) scriptAnswer {
		t.Helper()
		return decode[scriptAnswer](t, first.must(first.do(call{"POST", "/api/v1/scripts/build", `{"source":"` + source + `","package_name":"shop","class_key":"Cart"}`, nil}), 200).body)
	}
	one, two := build("1"), build("2")
	if one.ArtifactID == two.ArtifactID || two.ArtifactURL != "http://pm:8080/api/v1/artifacts/"+two.ArtifactID {
		t.Errorf("built %+v and %+v", one, two)
	}
	if got := string(first.must(first.get("/api/v1/scripts/shop/Cart"), 200).body); !strings.Contains(got, `"source":"2"`) {
		t.Errorf("the source is %s", got)
	}
	uploaded := modules.IDOf([]byte("uploaded"))
	first.must(first.do(call{"PUT", artifacts + "/" + uploaded, "uploaded", nil}), 200)
	first.must(first.do(call{"PUT", artifacts + "/" + uploaded, "other", nil}), 400)
	list := decode[[]struct {
		ID        string
		HasSource bool `json:"has_source"`
	}](t, first.must(first.get(artifacts), 200).body)
	if len(list) != 3 {
		t.Errorf("the modules are %+v", list)
	}
	for _, module := range list {
		if module.HasSource != (module.ID != uploaded) {
			t.Errorf("%+v", module)
		}
	}
	got := first.must(first.get(artifacts+"/"+one.ArtifactID), 200)
	if !strings.HasPrefix(string(got.body), "module of ") || got.header.Get("Content-Type") != "application/wasm" || !strings.Contains(got.header.Get("Cache-Control"), "immutable") {
		t.Errorf("the module is %q, %v", got.body, got.header)
	}
}

// TestDeployScript changes its own class and function, and nothing else of the package.
func TestDeployScript(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	a.must(a.putPackage("shop", "kept"), 201)
	for range 2 {
		got := decode[scriptAnswer](t, a.must(a.do(call{"POST", "/api/v1/scripts/deploy", `{"source":"1","package_name":"shop","class_key":"New","function_bindings":[{"name":"add"}]}`, nil}), 200).body)
		if got.DeploymentKey != "shop-New" {
			t.Errorf("deployed as %+v", got)
		}
		p := decode[model.Package](t, a.must(a.get(pkgs+"/shop"), 200).body)
		if len(p.Classes) != 2 || p.Classes[0].Key != "K" || len(p.Functions) != 2 || p.Metadata.Tags[0] != "kept" || *p.Functions[1].ProvisionConfig.WasmModuleURL != got.ArtifactURL {
			t.Errorf("the package is %+v", p)
		}
	}
	a.must(a.get(deps+"/shop-New"), 200)
	if got := string(a.must(a.get("/api/v1/scripts/shop/shop-New-wasm"), 200).body); !strings.Contains(got, `"source":"1"`) {
		t.Errorf("its function's source is %s", got)
	}
}

// TestBadScripts: a name that would be a path, or too much, is refused before anything is built.
func TestBadScripts(t *testing.T) {
	t.Parallel()
	a := scripted(t)
	for body, want := range map[string]int{
		`{"source":"1","package_name":"../x","class_key":"C"}`: 400, `{"source":"1","package_name":"p","class_key":"a/b"}`: 400,
		`{"source":"1","package_name":"p"}`: 400, `{"source":"","package_name":"p","class_key":"C"}`: 400, `[]`: 400, ``: 400,
		`{"package_name":"p","class_key":"C","source":"` + strings.Repeat("x", 1<<20+1) + `"}`: 413,
	} {
		if got := a.do(call{"POST", "/api/v1/scripts/build", body, nil}); got.status != want {
			t.Errorf("%.80s: %d, want %d: %s", body, got.status, want, got.body)
		}
	}
	a.must(a.do(call{"POST", "/api/v1/scripts/test", `{"source":"1"}`, nil}), 400)
	a.must(a.get("/api/v1/scripts/p/C"), 404)
	if got := string(a.must(a.get(artifacts), 200).body); got != "[]\n" {
		t.Errorf("there are modules: %s", got)
	}
	none := start(t, options{})
	none.must(none.get("/api/v1/scripts/p/C"), 503)
}
