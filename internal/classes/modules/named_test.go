package modules

import (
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
		if got, ok := IDIn(url); got != want || ok != (want != "") {
			t.Errorf("%s: got %q, %t, want %q", url, got, ok, want)
		}
	}
}

// TestNamedBy finds modules in real encodings, and not in text that only quotes a URL.
func TestNamedBy(t *testing.T) {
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
		if diff := cmp.Diff(NamedBy(c.key, c.document), c.want); diff != "" {
			t.Errorf("%s (-got +want):\n%s", c.key, diff)
		}
	}
}
