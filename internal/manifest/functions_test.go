package manifest_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/oprc/oprc-pm/internal/manifest"
	"github.com/oprc/oprc-pm/model"
)

// What a package leaves open may stand in its deployments, in whichever document.
func TestEmptyFunctions(t *testing.T) {
	t.Parallel()
	const (
		pkg  = "name: p\nclasses: [{key: C}]\nfunctions:\n- key: f\n- {key: g, provision_config: {port: 80}}\n- {key: h, provision_config: {wasm_module_url: \"https://example.org/h.wasm\"}}\n"
		both = "functions: [{function_key: f, provision_config: {container_image: a}}, {function_key: g, provision_config: {container_image: b}}]\n"
	)
	for name, c := range map[string]struct {
		text string
		want []string
	}{
		"package alone":          {pkg, []string{"package/p: f, g@4"}},
		"deployed as it is":      {pkg + "deployments: [{key: d, class_key: C}]\n", []string{"package/p: f, g@4"}},
		"given in a deployment":  {pkg + "---\nkey: d\npackage_name: p\nclass_key: C\n" + both, nil},
		"given before":           {"key: d\npackage_name: p\nclass_key: C\n" + both + "---\n" + pkg, nil},
		"given to another":       {pkg + "---\nkey: d\npackage_name: q\nclass_key: C\n" + both, []string{"package/p: f, g@4"}},
		"given for each cluster": {pkg + "---\nkey: d\npackage_name: p\nclass_key: C\nenv_overrides: {edge: {provision_config: {container_image: a}}}\n", nil},
		"given for one cluster":  {pkg + "---\nkey: d\npackage_name: p\nclass_key: C\nenv_overrides:\n  edge: {functions: [{function_key: f, provision_config: {container_image: a}}]}\n", nil},
		// A deployment that names functions says all of them.
		"misspelt":        {pkg + "deployments:\n- key: d\n  class_key: C\n  functions:\n  - function_key: hh\n    provision_config: {container_image: a}\n", []string{"deployment/d: functions[0].function_key@11", "package/p: f, g@4"}},
		"misspelt before": {"key: d\npackage_name: p\nclass_key: C\nfunctions: [{function_key: hh, provision_config: {container_image: a}}]\n---\n" + pkg, []string{"deployment/d: functions[0].function_key@4", "package/p: f, g@9"}},
		"taken away":      {"key: d\npackage_name: p\nclass_key: C\nfunctions:\n- {function_key: f, provision_config: {min_scale: 2}}\n", []string{"deployment/d: f@5"}},
	} {
		documents, err := model.DecodeManifests([]byte(c.text), model.YAML)
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		var functions manifest.FunctionChecker
		for _, m := range documents {
			functions.Add(m)
		}
		var got []string
		for _, p := range functions.Problems() {
			got = append(got, fmt.Sprintf("%s@%d", p.Path, p.Line))
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
