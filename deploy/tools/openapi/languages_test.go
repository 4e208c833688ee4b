package openapi

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/dev/testproc"
)

// workplace is a copy of a folder of testdata, with a node whose description a generator reads.
type workplace struct {
	*testing.T
	dir, url string
}

func newWorkplace(t *testing.T, folder string) workplace {
	t.Helper()
	dir := t.TempDir()
	if err := os.CopyFS(dir, os.DirFS(filepath.Join("testdata", folder))); err != nil {
		t.Fatal(err)
	}
	node, err := testproc.StartDev()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := node.Stop(); err != nil {
			t.Error(err)
		}
	})
	return workplace{t, dir, node.URL}
}

// run runs a line of the shell, which must succeed, and returns its output. $URL is the address of the node.
func (w workplace) run(line string) string {
	w.Helper()
	cmd := exec.CommandContext(w.Context(), "bash", "-c", line)
	cmd.Dir = w.dir
	cmd.Env = append(os.Environ(), "URL="+w.url, "PATH="+filepath.Join(w.dir, "venv/bin")+":"+os.Getenv("PATH"), "NO_PROXY=127.0.0.1,"+os.Getenv("NO_PROXY"))
	out, err := cmd.CombinedOutput()
	if err != nil {
		w.Fatalf("%s: %v\n%s", line, err, out)
	}
	return string(out)
}

// generate runs a generator, which must not warn.
func (w workplace) generate(line string) {
	w.Helper()
	if out := w.run(line); strings.Contains(strings.ToLower(out), "warn") || strings.Contains(out, "⚠") {
		w.Errorf("%s warns:\n%s", line, out)
	}
}

func (w workplace) wantOutput(line string, want ...string) {
	w.Helper()
	if got := w.run(line); got != strings.Join(want, "\n")+"\n" {
		w.Errorf("%s: got\n%s\nwant %q", line, got, want)
	}
}

// TestPythonClient generates a client with the generator's defaults, as docs/rest.md does.
func TestPythonClient(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, "python")
	w.run("python3 -m venv venv && venv/bin/pip install --quiet -r requirements.txt")
	w.generate("openapi-python-client generate --url $URL/openapi.yaml --fail-on-warning")
	w.wantOutput("PYTHONPATH=oprc-pm-client python trial.py $URL",
		"created", "RUNNING", "['oaas-1']", "Package", "Deployment", "HasDeployments", "200", "204", "404")
}

// TestTypeScriptClient generates the types with the generator's defaults, as docs/rest.md does.
func TestTypeScriptClient(t *testing.T) {
	t.Parallel()
	w := newWorkplace(t, "typescript")
	w.run("npm ci --silent")
	w.generate("npx --no-install openapi-typescript $URL/openapi.yaml --output api.ts")
	w.run("npx --no-install tsc --strict --target es2022 --module nodenext trial.ts")
	w.wantOutput("node trial.js $URL", "201", "notes")
}
