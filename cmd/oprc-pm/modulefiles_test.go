package main

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
)

// counterPackage has one %q, for the module.
const counterPackage = `name: counter
classes: [{key: C, function_bindings: [{name: f, function_key: f}]}]
functions: [{key: f, function_type: WASM, provision_config: {wasm_module_url: %q}}]
deployments: [{key: counter, class_key: C, target_envs: [oaas-1]}]
`

// writeBelow writes a file and its directory, and returns its path.
func writeBelow(t *testing.T, dir, name, content string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		t.Fatal(err)
	}
	return path
}

// servesModule reports whether a node serves a module.
func servesModule(t *testing.T, server, module string) bool {
	t.Helper()
	response, err := httpClient(t).Get(server + "/api/v1/artifacts/" + modules.IDOf([]byte(module)))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	got, err := io.ReadAll(response.Body)
	return err == nil && string(got) == module
}

// TestApplyShipsModules follows a module from a path to the control plane.
//
// Fault: wasm_module_url is a path, as in the platform's own examples.
// Expected: Every command sees the URL of its hash, and only a real apply uploads it, once.
func TestApplyShipsModules(t *testing.T) {
	t.Parallel()
	server, dir := startNode(t), t.TempDir()
	const module = wasmHeader + "one"
	url := server + "/api/v1/artifacts/" + modules.IDOf([]byte(module))
	path := writeBelow(t, dir, "dist/counter.wasm", module)
	file := writeBelow(t, dir, "deploy/counter.yml", fmt.Sprintf(counterPackage, "../dist/counter.wasm"))

	oprc(t, "", "", "apply", "-f", file, "--dry-run=client").want(t, cli.ExitOK)
	oprc(t, server, "", "apply", "-f", file, "--dry-run=server").want(t, cli.ExitOK)
	contains(t, oprc(t, server, "", "diff", "-f", file).want(t, cli.ExitFailure).out, url)
	contains(t, oprc(t, server, "", "plan", "-f", file).want(t, cli.ExitFailure).out, "would be created")
	oprc(t, server, "", "rehearse", "-f", file).want(t, cli.ExitOK)
	oprc(t, server, "name: bad\nfunctions: [{key: f, provision_config: {memory_limit: 1m}}]", "apply", "-f", file, "-f", "-").want(t, cli.ExitUsage)
	if servesModule(t, server, module) {
		t.Fatal("a command that stores nothing uploaded the module")
	}

	contains(t, oprc(t, server, "", "apply", "-f", file, "--wait=1m").want(t, cli.ExitOK).out, "module/counter.wasm uploaded")
	contains(t, exportOf(t, server), url)
	if !servesModule(t, server, module) {
		t.Fatal("the module is not served")
	}
	here, err := os.Getwd()
	if err != nil {
		t.Fatal(err)
	}
	fromHere, err := filepath.Rel(here, path)
	if err != nil {
		t.Fatal(err)
	}
	if got, want := oprc(t, server, fmt.Sprintf(counterPackage, fromHere), "apply", "-f", "-").want(t, cli.ExitOK).out,
		"package/counter unchanged\ndeployment/counter unchanged\n"; got != want {
		t.Errorf("from standard input: got %q, want %q", got, want)
	}
	oprc(t, server, "", "diff", "-f", file).want(t, cli.ExitOK)

	// Without a server, a rehearsal must still tell the same module from another.
	saved := filepath.Join(dir, "pm.backup")
	oprc(t, server, "", "cluster", "snapshot", "save", saved).want(t, cli.ExitOK)
	same := oprc(t, "", "", "rehearse", "-f", file, "--from-backup", saved).want(t, cli.ExitOK).out
	writeBelow(t, dir, "dist/counter.wasm", wasmHeader+"two")
	if other := oprc(t, "", "", "rehearse", "-f", file, "--from-backup", saved); !strings.Contains(same, "no unit changes") || !strings.Contains(other.out, "counter") {
		t.Errorf("with the same module:\n%s\nwith another:\n%s%s", same, other.out, other.err)
	}

	if err := os.Remove(path); err != nil {
		t.Fatal(err)
	}
	oprc(t, server, "", "delete", "-f", file).want(t, cli.ExitOK)
}

// TestModulePathsInEveryPlace: each field that can hold a path is replaced, also if there are more
// of them than a document may have problems.
func TestModulePathsInEveryPlace(t *testing.T) { inBubble(t, testModulePathsInEveryPlace) }

func testModulePathsInEveryPlace(t *testing.T) {
	server, dir := startNode(t), t.TempDir()
	text := "name: p\nclasses: [{key: C, function_bindings: [{name: f, function_key: f0}]}]\nfunctions:\n"
	for i := range 150 {
		text += fmt.Sprintf("- {key: f%d, provision_config: {wasm_module_url: a.wasm}}\n", i)
	}
	text += `deployments:
- key: d
  class_key: C
  target_envs: [oaas-1, oaas-2]
  functions: [{function_key: f0, provision_config: {wasm_module_url: b.wasm}}]
  env_overrides:
    oaas-1: {provision_config: {wasm_module_url: c.wasm}}
    oaas-2: {functions: [{function_key: f0, provision_config: {wasm_module_url: d.wasm}}]}
`
	names := []string{"a.wasm", "b.wasm", "c.wasm", "d.wasm"}
	for _, name := range names {
		writeBelow(t, dir, name, wasmHeader+name)
	}
	writeBelow(t, dir, "p.yml", text)
	oprc(t, server, "", "apply", "-f", dir).want(t, cli.ExitOK)
	for _, name := range names {
		contains(t, exportOf(t, server), modules.IDOf([]byte(wasmHeader+name)))
		if !servesModule(t, server, wasmHeader+name) {
			t.Errorf("%s is not served", name)
		}
	}
}

// TestPathsThatAreNoModules: each is refused with its cause, and none is uploaded. What an earlier
// release stored can still be applied.
func TestPathsThatAreNoModules(t *testing.T) {
	t.Parallel()
	server, dir := startNode(t), t.TempDir()
	writeBelow(t, dir, "notes.txt", "private")
	for path, want := range map[string]string{
		"notes.txt": "notes.txt is not WebAssembly", "unbuilt.wasm": "unbuilt.wasm does not exist", ".": "is not a regular file",
	} {
		file := writeBelow(t, dir, "counter.yml", fmt.Sprintf(counterPackage, path))
		for _, verb := range []string{"apply", "apply --dry-run=client", "diff", "plan", "rehearse"} {
			contains(t, oprc(t, server, "", append(strings.Fields(verb), "-f", file)...).want(t, cli.ExitUsage).err, want, "line 3")
		}
	}

	module := writeBelow(t, dir, "counter.wasm", wasmHeader)
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, counterPackage, module) }))
	defer web.Close()
	contains(t, oprc(t, server, "", "apply", "-f", web.URL+"/counter.yml").want(t, cli.ExitUsage).err, "may not name a file on this machine")

	file := writeBelow(t, dir, "counter.yml", fmt.Sprintf(counterPackage, "notes.txt"))
	contains(t, oprc(t, server, "", "apply", "-f", file, "--force").want(t, cli.ExitOK).err, "the value stays as it is")
	contains(t, oprc(t, server, "", "apply", "-f", file).want(t, cli.ExitOK).out, "package/counter unchanged")
	oprc(t, server, "", "diff", "-f", file).want(t, cli.ExitOK)
	if servesModule(t, server, "private") || servesModule(t, server, wasmHeader) {
		t.Error("a refused file was uploaded")
	}
}

// TestNodeReadsNoPath: a node rehearses with the command line, which must not look at the node's
// disk for a client.
//
// Fault: A forced rehearsal through the API names a path.
// Expected: The path stays a path, even if the node has a module there.
func TestNodeReadsNoPath(t *testing.T) {
	t.Parallel()
	server := startNode(t)
	text := fmt.Sprintf(counterPackage, writeBelow(t, t.TempDir(), "counter.wasm", wasmHeader))
	oprc(t, server, text, "apply", "-f", "-", "--wait=1m").want(t, cli.ExitOK)
	response, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Post(server+"/api/v1/rehearse?force=true", "application/yaml", strings.NewReader(text))
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	// If the node had read the file, it would have found the module that runs already.
	report, err := io.ReadAll(response.Body)
	if err != nil || response.StatusCode != http.StatusOK || !strings.Contains(string(report), `"counter"`) {
		t.Errorf("got %s %s (%v), want a change of the deployment", response.Status, report, err)
	}
}

// wasmHeader begins every WebAssembly component.
const wasmHeader = "\x00asm\x0d\x00\x01\x00"
