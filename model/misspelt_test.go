package model_test

import (
	"testing"

	"github.com/oprc/oprc-pm/model"
)

// The error for a misspelled field suggests the right name, anywhere in any kind of document.
func TestFieldHint(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ body, path, want string }{
		"function":            {"name: p\nfunctions: [{key: f, provision_config: {container_imgae: a}}]", "functions[0].provision_config.container_imgae", "container_image"},
		"class":               {"name: p\nclasses: [{key: C, functionBinding: []}]", "classes[0].functionBinding", "function_bindings"},
		"package":             {"name: p\nclasses: []\ndeployment: []", "deployment", "deployments"},
		"embedded deployment": {"name: p\nclasses: [{key: C}]\ndeployments: [{key: d, class_key: C, target_env: [a]}]", "deployments[0].target_env", "target_envs"},
		"deployment":          {"key: d\nclass_key: C\npackage_name: p\nodgm: {lgo: warn}", "odgm.lgo", "log"},
		"below a cluster":     {"key: d\nclass_key: C\npackage_name: p\nenv_overrides: {edge-1: {provision_config: {prot: 80}}}", "env_overrides.edge-1.provision_config.prot", "port"},
		"cluster":             {"name: c\nurl: http://c\nenvironmetns: [a]", "environmetns", "environments"},
		"other name":          {"name: c\nurl: http://c\nauthentification: {}", "authentification", "authentication"},
		"clusters":            {"clusters: [{name: c, url: http://c, lables: {}}]", "clusters[0].lables", "labels"},
		"list":                {"- {key: d, class_key: C, package_name: p, rollout: {waev: 1}}", "[0].rollout.waev", "wave"},
		"list of the API":     {"items: [{key: d, class_key: C, package_name: p, rollout: {waev: 1}}]", "items[0].rollout.waev", "wave"},
		"odd name":            {"name: p\nclasses: []\n\"ver sion\": 1", `["ver sion"]`, "version"},
		"nothing like it":     {"name: p\nclasses: []\ncolour: red", "colour", ""},
		// resource_version is the store's.
		"not to be written": {"name: p\nclasses: []\nresource_versio: 1", "resource_versio", ""},
	} {
		found, err := model.DecodeManifests([]byte(c.body), model.YAML)
		if err != nil || len(found) != 1 || len(found[0].Unknown) != 1 || found[0].Unknown[0] != c.path {
			t.Errorf("%s: %+v, %v; want the unknown field %s", name, found, err, c.path)
			continue
		}
		want := c.want
		if want != "" {
			want = ", did you mean " + want + "?"
		}
		if got := found[0].FieldHint(c.path); got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
	if got, want := model.FieldHint[model.Deployment]("odgm.lgo"), ", did you mean log?"; got != want {
		t.Errorf("of a single deployment: got %q, want %q", got, want)
	}
	if got, want := model.FieldHint[model.Package]("functions[0].container_image"), ", did you mean it indented below provision_config?"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
	if got := (model.Manifest{}).FieldHint("a"); got != "" {
		t.Errorf("of no document: %q", got)
	}
}

// Fields of the platform's own tools are no mistakes.
func TestPlatformFieldsAreKnown(t *testing.T) {
	t.Parallel()
	const body = `{"name": "p", "functions": [{"key": "f"}], "classes": [{"key": "C", "function_bindings": [{"name": "f", "function_key": "f", "access_modifier": "PUBLIC", "immutable": true}]}]}`
	p, unknown, err := model.DecodePackage([]byte(body), model.JSON)
	if err != nil || unknown != nil {
		t.Fatalf("unknown fields %q, error %v", unknown, err)
	}
	if p.Classes[0].FunctionBindings[0].Stateless {
		t.Error("the function would be called without its object")
	}
}
