package modules

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

func TestIDIn(t *testing.T) {
	t.Parallel()
	id := IDOf(nil)
	for url, want := range map[string]string{
		"http://pm:8082/api/v1/artifacts/" + id:           id,
		"https://cdn/" + strings.ToUpper(id) + "?cache=1": id,
		"http://" + id:                  "",
		"http://cdn/" + id + ".wasm":    "",
		"file:///modules/" + id:         "",
		"oci://registry/a@sha256:" + id: "",
		"./" + id:                       "",
	} {
		if got, ok := IDFromURL(url); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t, want %q", url, got, ok, want)
		}
	}
}

// TestNames finds modules in real encodings, and not in text that only quotes a URL.
func TestNames(t *testing.T) {
	t.Parallel()
	id := IDOf(nil)
	url := "http://pm/api/v1/artifacts/" + id + "?a=1&b=2"
	quote := `"wasm_module_url":"` + url + `" "module":"` + id + `"`
	provision := &model.ProvisionConfig{WasmModuleURL: &url}
	must := func(document []byte, err error) []byte {
		if err != nil {
			t.Fatal(err)
		}
		return document
	}
	deployment := must(model.EncodeDeployment(model.Deployment{Functions: []model.FunctionDeploymentSpec{{ProvisionConfig: provision}}}))
	for _, c := range []struct {
		key, document []byte
		want          []string
	}{
		{storage.PackageKey("p"), must(model.EncodePackage(model.Package{Functions: []model.Function{{ProvisionConfig: provision}}})), []string{id}},
		{storage.PackageKey("quote"), must(model.EncodePackage(model.Package{Version: &quote})), nil},
		{storage.DeploymentKey("d"), deployment, []string{id}},
		{storage.RevisionKey("d", 1), deployment, []string{id}},
		{storage.RuntimeStateKey("d"), deployment, nil},
		{storage.ScriptKey("p", "C"), must(model.EncodeScript(model.Script{Source: quote, Builds: []model.ScriptBuild{{Module: id}}})), []string{id}},
	} {
		var names References
		names.Add(c.key, c.document)
		if diff := cmp.Diff(names.All(), c.want); diff != "" {
			t.Errorf("%s (-got +want):\n%s", c.key, diff)
		}
	}
}

func TestNeededModules(t *testing.T) {
	t.Parallel()
	const base = "http://pm/api/v1/artifacts"
	var names References
	add := func(key []byte, at, module, more string) {
		names.Add(key, []byte(`{`+more+`"wasm_module_url":"`+at+`/`+IDOf([]byte(module))+`"}`))
	}
	const good = `"good_since":"2026-01-02T03:04:05Z",`
	add(storage.PackageKey("p"), base, "package", "")
	add(storage.PackageKey("q"), base+"2", "elsewhere", "")
	add(storage.RevisionKey("d", 1), base, "good once", good)
	add(storage.RevisionKey("d", 2), base, "last good", good)
	add(storage.RevisionKey("d", 3), base, "bad", "")
	want := slices.Sorted(slices.Values([]string{IDOf([]byte("package")), IDOf([]byte("last good"))}))
	if got := names.Needed(base + "/"); !slices.Equal(got, want) || len(names.All()) != 5 || names.Needed("") != nil {
		t.Errorf("got %v of %v, want %v of five", got, names.All(), want)
	}
}
