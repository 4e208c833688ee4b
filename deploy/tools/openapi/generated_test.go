// Package openapi holds the tests that others can make clients of the API from its description.
package openapi

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/oapi-codegen/oapi-codegen/v2/pkg/codegen"
	"github.com/oapi-codegen/oapi-codegen/v2/pkg/util"
	_ "github.com/oapi-codegen/runtime" // of which the generated code is made

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

func TestMain(m *testing.M) {
	defer testproc.RemoveBinary()
	m.Run()
}

// TestGeneratedClient makes a Go client from openapi.yaml, and has testdata/trial do with it what
// the tests of httpapi/client do.
func TestGeneratedClient(t *testing.T) {
	t.Parallel()
	spec, err := util.LoadSwagger("../../../httpapi/openapi.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if err := spec.Validate(t.Context()); err != nil {
		t.Error(err)
	}
	code, err := codegen.Generate(spec, codegen.Configuration{
		PackageName: "pm", Generate: codegen.GenerateOptions{Client: true, Models: true},
	})
	if err != nil {
		t.Fatal(err)
	}

	// The package is in no folder: only this run of the go command sees it.
	dir := t.TempDir()
	place, err := filepath.Abs("testdata/pm/pm.go")
	if err != nil {
		t.Fatal(err)
	}
	overlay, err := json.Marshal(map[string]any{"Replace": map[string]string{place: filepath.Join(dir, "pm.go")}})
	if err != nil {
		t.Fatal(err)
	}
	for name, text := range map[string][]byte{"pm.go": []byte(code), "overlay.json": overlay} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	node, err := testproc.StartDev()
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := node.Stop(); err != nil {
			t.Error(err)
		}
	}()
	trial := exec.CommandContext(t.Context(), "go", "run", "-overlay", filepath.Join(dir, "overlay.json"), "./testdata/trial", node.URL, node.Socket)
	trial.Env = append(os.Environ(), "CGO_ENABLED=0")
	if out, err := trial.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
