package main

import (
	"path/filepath"
	"strings"
	"testing"
)

// TestSharingAPlatform follows docs/security.md from one team to two: a package moves to its own
// project, and a user manages only that project.
func TestSharingAPlatform(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	data := filepath.Join(dir, "data")
	inBackground(t, nil, serverArgs(dir, "--auth-mode", "enforce")...)
	server := "http://" + awaitReadyFile(t, filepath.Join(dir, "ready.json")).HTTPAddr
	with := func(token, input string, args ...string) result {
		return runIn(t.Context(), []string{"OPRC_SERVER=" + server, "OPRC_TOKEN=" + strings.TrimSpace(token)}, input, args...)
	}
	admin := cli(t, "", "", "access", "init", "--data-dir", data).want(t, exitOK).out
	with(admin, "name: base\n---\nname: site\ndependencies: [base]\n", "apply", "-f", "-").want(t, exitOK)
	with(admin, "", "project", "create", "shop").want(t, exitOK)
	with(admin, "", "project", "move", "site").want(t, exitUsage)
	contains(t, with(admin, "", "project", "move", "site", "--to", "shop").want(t, exitConflict).err, `"site" depends on "base" of project "default"`)
	contains(t, with(admin, "", "project", "move", "site", "base", "--to", "shop", "--dry-run").want(t, exitOK).out, "package/site would move to project shop")
	contains(t, with(admin, "", "project", "move", "site", "base", "--to", "shop").want(t, exitOK).out, "package/base moved to project shop")
	contains(t, with(admin, "", "project", "move", "site", "--to", "shop").want(t, exitOK).out, "package/site in project shop already")
	contains(t, with(admin, "", "project", "move", "gone", "--to", "shop").want(t, exitNotFound).err, "gone")

	lead := with(admin, "", "token", "create", "lead", "--role", "admin", "--project", "shop").want(t, exitOK).out
	contains(t, with(lead, "", "get", "packages").want(t, exitOK).out, "site", "base")
	ci := with(lead, "", "token", "create", "ci", "--role", "developer").want(t, exitOK).out
	with(ci, "name: more\n", "apply", "-f", "-").want(t, exitOK)
	contains(t, with(lead, "", "access", "grant", "viewer", "corp:ann").want(t, exitOK).out, "corp:ann is viewer in project shop")
	list := with(lead, "", "access", "list").want(t, exitOK).out
	if contains(t, list, "corp:ann", "admin in project shop"); strings.Count(list, "\n") != 4 {
		t.Errorf("the admin of one project is told of other roles:\n%s", list)
	}
	contains(t, with(lead, "", "access", "grant", "admin", "corp:ann", "--project", "default").want(t, exitFailure).err, "in project default")
}
