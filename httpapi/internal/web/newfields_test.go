package web

import (
	"fmt"
	"testing"

	"github.com/oprc/oprc-pm/model"
	"github.com/oprc/oprc-pm/storage"
)

// TestOverridesWaitForEveryNode: a leader that doesn't know them would replace the units.
func TestOverridesWaitForEveryNode(t *testing.T) {
	t.Parallel()
	behind := model.Errorf(model.CodeFailedPrecondition, "n3 must be upgraded")
	node := &Node{Deps: Deps{Understood: func(storage.Command) error { return behind }}}
	put := func(overrides map[string]model.EnvOverride) storage.Command {
		command, err := storage.NewPutDeployment(model.Deployment{
			Key: "d", PackageName: "p", ClassKey: "C", EnvOverrides: overrides,
			Functions: []model.FunctionDeploymentSpec{{FunctionKey: "f", Config: map[string]string{"A": `"env_overrides":{`}}},
		}, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		return command
	}
	plain, differs := put(nil), put(map[string]model.EnvOverride{"a": {Config: map[string]string{"A": "b"}}})
	for name, c := range map[string]struct {
		command storage.Command
		refused bool
	}{
		"no overrides":       {plain, false},
		"overrides":          {differs, true},
		"among others":       {storage.Together{Commands: []storage.Command{plain, differs}}, true},
		"others without any": {storage.Together{Commands: []storage.Command{plain}}, false},
		"another command":    {storage.Barrier{}, false},
	} {
		if err := node.CheckNewFields(c.command); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused %t", name, err, c.refused)
		}
	}
}

func TestNewFieldsWaitForEveryNode(t *testing.T) {
	t.Parallel()
	node := &Node{Deps: Deps{KnowFields: func(string) error { return model.Errorf(model.CodeFailedPrecondition, "n3 must be upgraded") }}}
	for document, want := range map[string]string{
		`"options":{"a":"b"}`:           "options: n3 must be upgraded",
		`"wasm_fuel":7`:                 "wasm_fuel: n3 must be upgraded",
		`"config":{"java_options":"a"}`: "<nil>",
		`"description":"\"options\":"`:  "<nil>",
	} {
		for _, put := range []storage.Command{storage.PutPackage{Document: []byte(document)}, storage.PutDeployment{Document: []byte(document)}} {
			if got := fmt.Sprint(node.CheckNewFields(storage.Together{Commands: []storage.Command{put}})); got != want {
				t.Errorf("%T with %s: got %s, want %s", put, document, got, want)
			}
		}
	}
}

// Fault: beside a node of 0.7 a document with secrets was stored, and that node would have run the
// function without them.
// Expected: only the fields of later releases are refused, wherever they stand, and no key of the same name.
func TestSecretsWaitForNodesOfRelease07(t *testing.T) {
	t.Parallel()
	node := &Node{Deps: Deps{KnowFields: func(since string) error {
		if since == "0.7" {
			return nil
		}
		return model.Errorf(model.CodeFailedPrecondition, "n3 needs %s", since)
	}}}
	const secrets, pull = "secrets: n3 needs 0.8", "pull_secrets: n3 needs 0.8"
	for text, want := range map[string]string{
		`functions: [{function_key: f, secrets: [db]}]`:                           secrets,
		`functions: [{function_key: f, pull_secrets: [db]}]`:                      pull,
		`env_overrides: {a: {secrets: [db]}}`:                                     secrets,
		`env_overrides: {a: {functions: [{function_key: f, pull_secrets: [r]}]}}`: pull,
		`functions: [{function_key: f, secrets: [], pull_secrets: null}]`:         "<nil>",
		`functions: [{function_key: f, config: {secrets: '["db"]'}}]`:             "<nil>",
		`env_overrides: {secrets: {config: {pull_secrets: db}}}`:                  "<nil>",
		`odgm: {log: warn, cpu_limit: 1, memory_limit: 1Gi}`:                      "cpu_limit: n3 needs 0.13",
		`odgm: {collections: [c], memory_limit: 1Gi}`:                             "memory_limit: n3 needs 0.13",
		`functions: [{function_key: f, provision_config: {cpu_limit: 1}}]`:        "<nil>",
		`odgm: {volume: {sync: periodic, size: 1Gi}}`:                             "sync: n3 needs 0.11",
		`odgm: {env_node_ids: {secrets: [1]}, options: {a: b}, zenoh_mode: peer}`: "<nil>",
	} {
		d, _, err := model.DecodeDeployment([]byte("{key: d, package_name: p, class_key: C, "+text+"}"), model.YAML)
		if err != nil {
			t.Fatal(err)
		}
		put, err := storage.NewPutDeployment(d, storage.Upsert, 0)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(node.CheckNewFields(put)); got != want {
			t.Errorf("%s: got %s, want %s", text, got, want)
		}
	}
}
