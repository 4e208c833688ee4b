package httpapi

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
	s := &Server{deps: Deps{Understood: func(storage.Command) error { return behind }}}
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
		if err := s.checkNewFields(c.command); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want refused %t", name, err, c.refused)
		}
	}
}

func TestNewFieldsWaitForEveryNode(t *testing.T) {
	t.Parallel()
	s := &Server{deps: Deps{KnowNewFields: func() error { return model.Errorf(model.CodeFailedPrecondition, "n3 must be upgraded") }}}
	for document, want := range map[string]string{
		`"options":{"a":"b"}`:           "options: n3 must be upgraded",
		`"wasm_fuel":7`:                 "wasm_fuel: n3 must be upgraded",
		`"config":{"java_options":"a"}`: "<nil>",
		`"description":"\"options\":"`:  "<nil>",
	} {
		for _, put := range []storage.Command{storage.PutPackage{Document: []byte(document)}, storage.PutDeployment{Document: []byte(document)}} {
			if got := fmt.Sprint(s.checkNewFields(storage.Together{Commands: []storage.Command{put}})); got != want {
				t.Errorf("%T with %s: got %s, want %s", put, document, got, want)
			}
		}
	}
}
