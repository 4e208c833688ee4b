package main

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/internal/modules"
)

// TestBackupsHoldModules restores into new nodes with empty disks, in every way.
//
// Fault: The nodes are lost with their disks, and only a backup is left.
// Expected: The new nodes serve its modules. A restore names those that it lacks.
func TestBackupsHoldModules(t *testing.T) {
	t.Parallel()
	dir, scheduled := t.TempDir(), t.TempDir()
	const module = wasmMagic + "counter"
	id := modules.IDOf([]byte(module))
	old := startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+scheduled)
	cli(t, old, fmt.Sprintf(counterPackage, writeBelow(t, dir, "counter.wasm", module)), "apply", "-f", "-").want(t, exitOK)
	// This one is on another server, and must fail no backup.
	foreign := modules.IDOf(nil)
	cli(t, old, "name: p\nfunctions: [{key: f, provision_config: {wasm_module_url: 'https://example.org/"+foreign+"'}}]", "apply", "-f", "-").want(t, exitOK)

	saved := filepath.Join(dir, "pm.backup")
	r := cli(t, old, "", "cluster", "snapshot", "save", saved).want(t, exitOK)
	contains(t, r.out, "pm.backup.modules: 1 module")
	contains(t, r.err, foreign+" is not saved")
	contains(t, cli(t, "", "", "cluster", "snapshot", "inspect", saved).want(t, exitOK).out, "1 of 2 beside the file")
	piped := cli(t, old, "", "cluster", "snapshot", "save", "-").want(t, exitOK)
	contains(t, piped.err, "names 2 modules and holds none")
	name := strings.Fields(strings.Split(cli(t, old, "", "cluster", "snapshot", "run").want(t, exitOK).out, "\n")[1])[0]

	for _, file := range []string{saved, filepath.Join(scheduled, name)} {
		server := startServer(t, "memory")
		r := cli(t, server, "", "cluster", "snapshot", "restore", file).want(t, exitOK)
		contains(t, r.err, foreign+" is not restored")
		if !servesModule(t, server, module) || strings.Contains(r.err, id) {
			t.Errorf("%s: the module is not back\n%s", file, r.err)
		}
	}
	for _, from := range []string{scheduled, dir} {
		server := startServer(t, "raft", "OPRC_BACKUP_DIRECTORY="+from, "OPRC_BACKUP_RESTORE_IF_EMPTY=true")
		if !servesModule(t, server, module) {
			t.Errorf("the module is not back after the first start from %s", from)
		}
	}

	server := startServer(t, "memory")
	alone := writeBelow(t, t.TempDir(), "piped.backup", piped.out)
	contains(t, cli(t, server, "", "cluster", "snapshot", "restore", alone).want(t, exitOK).err, id+" is not restored", "piped.backup.modules")
	if err := os.WriteFile(filepath.Join(saved+".modules", id+".wasm"), []byte("other"), 0o600); err != nil {
		t.Fatal(err)
	}
	contains(t, cli(t, server, "", "cluster", "snapshot", "restore", saved, "--force", "--yes").want(t, exitOK).err, id+" is not restored", "damaged")
}
