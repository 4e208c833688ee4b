//go:build !quick

package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
	"github.com/oprc/oprc-pm/internal/classes/modules"
	"github.com/oprc/oprc-pm/internal/dev/testetcd"
)

// TestModulesOverEtcd: nodes over an etcd have no port for each other, and use the API.
//
// Fault: One node takes an upload, and another joins later.
// Expected: The second fetches the module that a document names without being asked, and any other
// when it is asked for it.
func TestModulesOverEtcd(t *testing.T) {
	t.Parallel()
	endpoint := testetcd.Start(t, 1).Endpoints()[0]
	start := func(dir string) string {
		return startServer(t, "etcd", "ETCD_ENDPOINTS="+endpoint, "OPRC_ARTIFACT_DIR="+dir, "OPRC_ARTIFACT_BASE_URL=http://pm/modules")
	}
	firstDir, secondDir := t.TempDir(), t.TempDir()
	const named, unnamed = wasmHeader + "named", "unnamed"
	text := fmt.Sprintf("name: p\nfunctions: [{key: f, provision_config: {wasm_module_url: %q}}]", writeBelow(t, t.TempDir(), "a.wasm", named))
	oprc(t, start(firstDir), text, "apply", "-f", "-").want(t, cli.ExitOK)
	if _, err := modules.FolderUnder(firstDir).PutBytes([]byte(unnamed)); err != nil {
		t.Fatal(err)
	}

	second := start(secondDir)
	waitFor(t, "the second node's lease, which it takes while it begins to serve", func() error {
		if got := oprc(t, second, "", "cluster", "health").want(t, cli.ExitOK).out; !strings.Contains(got, "2 nodes, failure tolerance 1") {
			return fmt.Errorf("cluster health prints %s", got)
		}
		return nil
	})
	waitFor(t, "the module on the second node", func() error {
		if !modules.FolderUnder(secondDir).Has(modules.IDOf([]byte(named))) {
			return modules.ErrMissing
		}
		return nil
	})
	if got, want := oprc(t, second, text, "apply", "-f", "-").want(t, cli.ExitOK).out, "package/p unchanged\n"; got != want {
		t.Errorf("through the second node: got %q, want %q", got, want)
	}
	if !servesModule(t, second, unnamed) {
		t.Error("the second node does not serve the module that only the first has")
	}
}

// TestMigration takes everything from memory to raft to etcd, once by export and once
// by snapshot.
func TestMigration(t *testing.T) {
	t.Parallel()
	servers := testetcd.Start(t, 1)
	memory, raft := startServer(t, "memory"), startServer(t, "raft")
	etcd := startServer(t, "etcd", "ETCD_ENDPOINTS="+strings.Join(servers.Endpoints(), ","), "ETCD_KEY_PREFIX=/a")
	filled(t, memory)
	want, lines := exportOf(t, memory), userLines(t, memory)
	if len(lines) < 8 {
		t.Fatalf("only %d documents: %v", len(lines), lines)
	}
	from := memory
	for _, to := range []string{raft, etcd} {
		oprc(t, to, oprc(t, from, "", "export").want(t, cli.ExitOK).out, "import", "-f", "-").want(t, cli.ExitOK)
		from = to
		equal(t, exportOf(t, to), want)
		for name, line := range userLines(t, to) {
			equal(t, name+" "+line, name+" "+lines[name])
		}
		r := oprc(t, to, want, "import", "-f", "-").want(t, cli.ExitOK)
		if strings.Count(r.out, "unchanged\n") != strings.Count(r.out, "\n") {
			t.Errorf("the same import again:\n%s", r.out)
		}
	}

	// All of it: raft's state into another etcd, and that back into raft.
	other := startServer(t, "etcd", "ETCD_ENDPOINTS="+strings.Join(servers.Endpoints(), ","), "ETCD_KEY_PREFIX=/b")
	file := filepath.Join(t.TempDir(), "raft.backup")
	oprc(t, raft, "", "cluster", "snapshot", "save", file).want(t, cli.ExitOK)
	r := oprc(t, other, "", "cluster", "snapshot", "restore", file).want(t, cli.ExitOK)
	contains(t, r.out, "restored "+file+": ")
	equal(t, exportOf(t, other), want)
	oprc(t, other, "", "cluster", "snapshot", "save", file).want(t, cli.ExitOK)
	oprc(t, raft, "", "delete", "deployment", "--all", "--yes")
	oprc(t, raft, "yes\n", "cluster", "snapshot", "restore", file, "--force").want(t, cli.ExitOK)
	equal(t, exportOf(t, raft), want)
}
