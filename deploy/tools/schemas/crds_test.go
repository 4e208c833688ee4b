package main

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	utilyaml "k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/yaml"

	"github.com/oprc/oprc-pm/internal/gitops"
)

const top = "../../.."

// servers are an API server for each kind, with the definitions as they are given out.
func servers(t *testing.T) map[string]*server {
	t.Helper()
	all := map[string]*server{}
	for _, r := range resources {
		text, err := os.ReadFile(filepath.Join(top, r.file()))
		if err != nil {
			t.Fatal(err)
		}
		if all[r.kind], err = newServer(text); err != nil {
			t.Fatalf("%s: %v", r.kind, err)
		}
	}
	return all
}

// TestDefinitions: what is given out is made from the sources, and Kubernetes takes it.
func TestDefinitions(t *testing.T) {
	t.Parallel()
	if err := run(top, true); err != nil {
		t.Error(err)
	}
}

func resourceOf(kind string, spec map[string]any) map[string]any {
	return map[string]any{"apiVersion": group + "/" + version, "kind": kind, "metadata": map[string]any{"name": "x"}, "spec": spec}
}

// parse reads YAML as kubectl does: numbers become numbers of JSON.
func parse(t *testing.T, text string) map[string]any {
	t.Helper()
	raw, err := yaml.YAMLToJSON([]byte(text))
	if err != nil {
		t.Fatal(err)
	}
	var value map[string]any
	// Whole numbers stay whole, as in an API server.
	if err := utilyaml.Unmarshal(raw, &value); err != nil {
		t.Fatal(err)
	}
	return value
}

// programReads is what the program says of a spec.
func programReads(kind string, spec any) error {
	_, err := gitops.ParseSpec(kind, spec.(map[string]any))
	return err
}

// TestExamples: documents become resources when they are indented.
func TestExamples(t *testing.T) {
	t.Parallel()
	files, err := filepath.Glob(filepath.Join(top, "deploy/examples/*.yml"))
	if err != nil || len(files) < 4 {
		t.Fatalf("got %d examples (%v)", len(files), err)
	}
	kinds := servers(t)
	for _, file := range files {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		for _, document := range strings.Split(string(text), "\n---\n") {
			spec := parse(t, document)
			if len(spec) == 0 {
				continue // comments
			}
			specs := map[string][]map[string]any{"OPackage": {spec}}
			if spec["classes"] == nil { // it only deploys
				specs = map[string][]map[string]any{}
				for _, one := range spec["deployments"].([]any) {
					deployment := one.(map[string]any)
					if deployment["package_name"] == nil {
						deployment["package_name"] = spec["name"]
					}
					specs["OClassDeployment"] = append(specs["OClassDeployment"], deployment)
				}
			}
			for kind, each := range specs {
				for _, spec := range each {
					if err := kinds[kind].take(resourceOf(kind, spec), nil); err != nil {
						t.Errorf("%s as %s: %v", filepath.Base(file), kind, err)
					}
					if err := programReads(kind, spec); err != nil {
						t.Errorf("%s as %s: the program refuses it: %v", filepath.Base(file), kind, err)
					}
				}
			}
		}
	}
}

// TestOwnExample: the example that is given out beside the definitions.
func TestOwnExample(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile(filepath.Join(top, "deploy/crds/example.yaml"))
	if err != nil {
		t.Fatal(err)
	}
	kinds := servers(t)
	documents := strings.Split(string(text), "\n---\n")
	for _, document := range documents {
		resource := parse(t, document)
		if err := kinds[resource["kind"].(string)].take(resource, nil); err != nil {
			t.Error(err)
		}
		if err := programReads(resource["kind"].(string), resource["spec"]); err != nil {
			t.Error(err)
		}
		// A client that waits for a resource must see that it has not been reconciled yet.
		if status, err := json.Marshal(resource["status"]); err != nil || string(status) != `{"observedGeneration":-1}` {
			t.Errorf("a new resource has the status %s (%v)", status, err)
		}
	}
	if len(documents) != 2 {
		t.Errorf("got %d resources, want 2", len(documents))
	}
}

// TestRefused: what the definitions refuse, the program would refuse as well.
func TestRefused(t *testing.T) {
	t.Parallel()
	const deployment = "key: a\npackage_name: p\nclass_key: C\n"
	const cluster = "name: edge-1\n"
	kinds := servers(t)
	for _, test := range []struct{ name, kind, spec, want string }{
		{"no name", "OPackage", "version: '1'\nclasses: []", "spec.name: Required"},
		{"enum", "OPackage", "name: p\nfunctions: [{key: f, function_type: SHELL}]", "Unsupported value: \"SHELL\""},
		{"no function", "OPackage", "name: p\nfunctions: [{key: f}]\nclasses: [{key: C, function_bindings: [{name: f}]}]", "function_key: Required"},
		{"port", "OPackage", "name: p\nfunctions: [{key: f, provision_config: {port: 70000}}]", "less than or equal to 65535"},
		{"negative", "OClassDeployment", deployment + "replicas: {min: -1}", "greater than or equal to 0"},
		{"text for a list", "OClassDeployment", deployment + "target_envs: edge-1", "must be of type array"},
		{"no class", "OClassDeployment", "key: a\npackage_name: p", "spec.class_key: Required"},
		{"no package", "OClassDeployment", "key: a\nclass_key: C", "spec.package_name: Required"},
		{"two names for one", "OClassDeployment", deployment + "target_envs: [a]\ntarget_clusters: [b]", "target_envs and target_clusters are the same"},
		{"class and deployment", "OClassDeployment", deployment + "placement: {affinity: [{class: X, deployment: other}]}", "must name a class or a deployment"},
		{"no address", "OCluster", cluster + "protocol: http", "base_url is required"},
	} {
		t.Run(test.name, func(t *testing.T) {
			t.Parallel()
			spec := parse(t, test.spec)
			if err := programReads(test.kind, spec); err == nil {
				t.Error("the program takes it")
			}
			if err := kinds[test.kind].take(resourceOf(test.kind, spec), nil); err == nil || !strings.Contains(err.Error(), test.want) {
				t.Errorf("got error %v, want %q in it", err, test.want)
			}
		})
	}
	t.Run("unknown field", func(t *testing.T) {
		t.Parallel()
		err := kinds["OClassDeployment"].take(resourceOf("OClassDeployment", parse(t, deployment+"replica: 3")), nil)
		if err == nil || !strings.Contains(err.Error(), "spec.replica") {
			t.Errorf("got error %v", err)
		}
	})
	t.Run("other names are taken", func(t *testing.T) {
		t.Parallel()
		err := errors.Join(kinds["OCluster"].take(resourceOf("OCluster", parse(t, cluster+"url: http://crm:8088\nprotocol: GRPC")), nil),
			kinds["OClassDeployment"].take(resourceOf("OClassDeployment", parse(t, deployment+"target_clusters: [a]\nfailover: {enabled: true, toleration: 30}")), nil))
		if err != nil {
			t.Error(err)
		}
	})
}

// TestNamesStay: a new name would mean a new document, and would orphan the old one.
func TestNamesStay(t *testing.T) {
	t.Parallel()
	kinds := servers(t)
	for kind, specs := range map[string][2]string{
		"OPackage":         {"name: a\nversion: '1'", "name: b\nversion: '1'"},
		"OClassDeployment": {"key: a\npackage_name: p\nclass_key: C", "key: b\npackage_name: p\nclass_key: C"},
		"OCluster":         {"name: a\nurl: http://crm", "name: b\nurl: http://crm"},
	} {
		before, after := resourceOf(kind, parse(t, specs[0])), resourceOf(kind, parse(t, specs[1]))
		if err := kinds[kind].take(after, before); err == nil || !strings.Contains(err.Error(), "stays") {
			t.Errorf("%s: got error %v for another name", kind, err)
		}
		if err := kinds[kind].take(before, before); err != nil {
			t.Errorf("%s: %v", kind, err)
		}
	}
}
