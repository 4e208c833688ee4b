package main

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// startOwned starts a node and returns its own socket, at which everybody is admin.
func startOwned(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	inBackground(t, nil, serverArgs(dir)...)
	awaitReadyFile(t, filepath.Join(dir, "ready.json"))
	return "unix://" + filepath.Join(dir, "data", "admin.sock")
}

// TestProjectVerbs makes, bounds, fills, lists and deletes a project.
func TestProjectVerbs(t *testing.T) {
	t.Parallel()
	server := startOwned(t)
	own := func(args ...string) result { return oprc(t, server, "", args...) }
	own("project", "create", "shop").want(t, cli.ExitOK)
	own("project", "set", "shop", "--max-packages", "2", "--max-deployments", "3", "--max-bytes", "64Mi").want(t, cli.ExitOK)
	own("project", "set", "shop", "--max-packages", "1", "--max-deployments", "none").want(t, cli.ExitOK)
	oprc(t, server, "name: shop\n", "apply", "-f", "-", "--project", "shop").want(t, cli.ExitOK)
	r := oprc(t, server, "name: more\n", "apply", "-f", "-", "--project", "shop").want(t, cli.ExitFailure)
	contains(t, r.err, "has 1 package and may have 1", "oprc-pm project set shop --max-packages")
	list := strings.Join(strings.Fields(own("project", "list").want(t, cli.ExitOK).out), " ")
	contains(t, list, "NAME PACKAGES DEPLOYMENTS SIZE AGE BY default 0 0 0 B", "shop 1 / 1 0 ", " / 64 MiB")
	for _, wrong := range [][]string{{"--max-packages", "many"}, {"--max-packages", "-1"}, {"--max-bytes", "64X"}, {}} {
		own(append([]string{"project", "set", "shop"}, wrong...)...).want(t, cli.ExitUsage)
	}
	own("project", "set", "none", "--max-packages", "1").want(t, cli.ExitNotFound)
	own("token", "create", "shop-ci", "--role", "developer", "--project", "shop").want(t, cli.ExitOK)
	contains(t, own("project", "delete", "shop").want(t, cli.ExitConflict).err, "still has 1 package:")
	contains(t, own("token", "list").want(t, cli.ExitOK).out, "shop-ci", "developer")
	own("delete", "package", "shop").want(t, cli.ExitOK)
	own("access", "grant", "viewer", "corp:ann", "--project", "shop").want(t, cli.ExitOK)
	contains(t, own("project", "delete", "shop").want(t, cli.ExitConflict).err, "still has 1 grant:")
	own("access", "revoke", "viewer", "corp:ann", "--project", "shop").want(t, cli.ExitOK)
	own("project", "delete", "shop").want(t, cli.ExitOK)
	if left := own("token", "list").out + own("access", "list").out; strings.Contains(left, "shop") {
		t.Errorf("the project's token or its role is left:\n%s", left)
	}
	own("project", "delete", "shop").want(t, cli.ExitNotFound)
}
