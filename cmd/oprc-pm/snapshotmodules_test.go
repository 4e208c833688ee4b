package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
)

// TestBackupsHoldModules restores into new nodes with empty disks, in every way.
//
// Fault: The nodes are lost with their disks, and only a backup is left.
// Expected: The new nodes serve its modules. A restore names those that it lacks.
func TestBackupsHoldModules(t *testing.T) {
	t.Parallel()
	dir, scheduled := t.TempDir(), t.TempDir()
	const module = wasmHeader + "counter"
	id := modules.IDOf([]byte(module))
	old := startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+scheduled)
	oprc(t, old, fmt.Sprintf(counterPackage, writeBelow(t, dir, "counter.wasm", module)), "apply", "-f", "-").want(t, cli.ExitOK)
	// This one is on another server, and must fail no backup.
	foreign := modules.IDOf(nil)
	oprc(t, old, "name: p\nfunctions: [{key: f, provision_config: {wasm_module_url: 'https://example.org/"+foreign+"'}}]", "apply", "-f", "-").want(t, cli.ExitOK)

	saved := filepath.Join(dir, "pm.backup")
	r := oprc(t, old, "", "cluster", "snapshot", "save", saved).want(t, cli.ExitOK)
	contains(t, r.out, "pm.backup.modules: 1 module")
	contains(t, r.err, foreign+" is not saved")
	contains(t, oprc(t, "", "", "cluster", "snapshot", "inspect", saved).want(t, cli.ExitOK).out, "1 of 2 beside the file")
	piped := oprc(t, old, "", "cluster", "snapshot", "save", "-").want(t, cli.ExitOK)
	contains(t, piped.err, "names 2 modules and holds none")
	name := strings.Fields(strings.Split(oprc(t, old, "", "cluster", "snapshot", "run").want(t, cli.ExitOK).out, "\n")[1])[0]

	link := filepath.Join(t.TempDir(), "latest")
	if err := os.Symlink(saved, link); err != nil {
		t.Fatal(err)
	}
	for _, file := range []string{saved, link, filepath.Join(scheduled, name)} {
		server := startServer(t, "memory")
		r := oprc(t, server, "", "cluster", "snapshot", "restore", file).want(t, cli.ExitOK)
		contains(t, r.err, foreign+" is not restored")
		if !servesModule(t, server, module) || strings.Contains(r.err, id) {
			t.Errorf("%s: the module is not back\n%s", file, r.err)
		}
	}
	for _, from := range []string{scheduled, dir} {
		server := startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+from, "OPRC_BACKUP_RESTORE_IF_EMPTY=true", "OPRC_BACKUP_INTERVAL=0")
		if !servesModule(t, server, module) {
			t.Errorf("the module is not back after the first start from %s", from)
		}
	}

	server := startServer(t, "memory")
	alone := writeBelow(t, t.TempDir(), "piped.backup", piped.out)
	contains(t, oprc(t, server, "", "cluster", "snapshot", "restore", alone).want(t, cli.ExitOK).err, id+" is not restored", "piped.backup.modules")
	if err := os.WriteFile(filepath.Join(saved+".modules", id+".wasm"), []byte("other"), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, oprc(t, server, "", "cluster", "snapshot", "restore", saved, "--force", "--yes").want(t, cli.ExitOK).err, id+" is not restored", "damaged")
}

// TestBackupsWaitOnceForASilentNode counts the modules for which a command meets a 503, because it
// repeats such a request for its whole timeout.
//
// Fault: A node is down, so the others can't say that a lost module does not exist, or take uploads.
// Expected: save and restore each wait for one module. save still gets those that its node has.
func TestBackupsWaitOnceForASilentNode(t *testing.T) {
	t.Parallel()
	server, dir := startServer(t, "memory"), t.TempDir()
	text := "name: p\nfunctions:\n"
	for i := range 4 {
		text += fmt.Sprintf("- {key: lost%d, provision_config: {wasm_module_url: 'http://pm/%064d'}}\n", i, i)
		text += fmt.Sprintf("- {key: f%d, provision_config: {wasm_module_url: %q}}\n", i, writeBelow(t, dir, fmt.Sprint(i, ".wasm"), fmt.Sprint(wasmHeader, i)))
	}
	oprc(t, server, text, "apply", "-f", "-").want(t, cli.ExitOK)

	var mu sync.Mutex
	var refused []string
	node := &httputil.ReverseProxy{Transport: &http.Transport{DisableKeepAlives: true}, Rewrite: func(r *httputil.ProxyRequest) {
		r.Out.URL.Scheme, r.Out.URL.Host = "http", strings.TrimPrefix(server, "http://")
	}}
	degraded := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id := path.Base(r.URL.Path)
		if !modules.IsID(id) || r.URL.Query().Has("here") {
			node.ServeHTTP(w, r)
			return
		}
		mu.Lock()
		refused = append(refused, id)
		mu.Unlock()
		http.Error(w, `{"error":"a node did not answer","code":"unavailable"}`, http.StatusServiceUnavailable)
	}))
	defer degraded.Close()
	waitedOnce := func(command string) {
		t.Helper()
		mu.Lock()
		defer mu.Unlock()
		if ids := slices.Compact(refused); len(ids) != 1 {
			t.Errorf("%s waited for %d modules, want 1", command, len(ids))
		}
		refused = nil
	}

	saved := filepath.Join(dir, "pm.backup")
	r := oprc(t, degraded.URL, "", "cluster", "snapshot", "save", saved, "--timeout=10ms").want(t, cli.ExitOK)
	contains(t, r.out, "pm.backup.modules: 4 modules")
	contains(t, r.err, "3 is not saved: a node did not answer")
	waitedOnce("save")
	r = oprc(t, degraded.URL, "", "cluster", "snapshot", "restore", saved, "--force", "--yes", "--timeout=10ms")
	contains(t, r.err, "3 is not restored", "the documents are restored, but not every module")
	waitedOnce("restore")
}

// TestSaveFailsIfTheNodeIsLost: a script must not take a backup without its modules for complete.
//
// Fault: The node dies after it has sent the backup file.
// Expected: save fails.
func TestSaveFailsIfTheNodeIsLost(t *testing.T) {
	t.Parallel()
	server, dir := startServer(t, "memory"), t.TempDir()
	oprc(t, server, "name: p\nfunctions: [{key: f, provision_config: {wasm_module_url: 'http://pm/"+modules.IDOf(nil)+"'}}]", "apply", "-f", "-").want(t, cli.ExitOK)
	file := oprc(t, server, "", "cluster", "snapshot", "save", "-").want(t, cli.ExitOK).out
	dying := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if modules.IsID(path.Base(r.URL.Path)) {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, file)
	}))
	defer dying.Close()
	if r := oprc(t, dying.URL, "", "cluster", "snapshot", "save", filepath.Join(dir, "pm.backup"), "--timeout=10ms"); r.code == cli.ExitOK || !strings.Contains(r.err, "save module") {
		t.Errorf("got exit code %d and %s", r.code, r.err)
	}
}

// TestRestoreFromAnArchive sends a backup as docs/recovery.md does, through the system's tar.
func TestRestoreFromAnArchive(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	const module = wasmHeader + "counter"
	old := startServer(t, "memory")
	oprc(t, old, fmt.Sprintf(counterPackage, writeBelow(t, dir, "counter.wasm", module)), "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, old, "", "cluster", "snapshot", "save", filepath.Join(dir, "pm.backup")).want(t, cli.ExitOK)
	writeBelow(t, dir, "._pm.backup", "attributes of macOS")
	archiveOf := func(names ...string) string {
		out, err := exec.CommandContext(t.Context(), "tar", append([]string{"-C", dir, "-cf", "-"}, names...)...).Output()
		if err != nil {
			t.Fatal(err)
		}
		return string(out)
	}
	whole := archiveOf("pm.backup.modules", "._pm.backup", "pm.backup")

	server, restore := startServer(t, "memory"), []string{"cluster", "snapshot", "restore", "-"}
	for want, input := range map[string]string{
		"has no tar archive with a backup": archiveOf("pm.backup.modules"),
		"is not a whole tar archive":       "a backup alone",
		"ends in the middle of pm.backup":  archiveOf("pm.backup")[:600],
		"both pm.backup and counter.wasm":  archiveOf("pm.backup", "counter.wasm"),
	} {
		contains(t, oprc(t, server, input, restore...).want(t, cli.ExitUsage).err, want)
	}
	contains(t, oprc(t, server, whole, append(restore, "--force")...).want(t, cli.ExitUsage).err, "add --yes")
	contains(t, oprc(t, server, whole, restore...).want(t, cli.ExitOK).out, "uploaded 1 module", "restored the archive: 1 package")
	if !servesModule(t, server, module) {
		t.Error("the module is not back")
	}
}
