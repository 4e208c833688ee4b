package main

import (
	"fmt"
	"strings"
	"testing"

	"github.com/oprc/oprc-pm/cmd/oprc-pm/internal/cli"
)

// projectsExport returns an export that includes projects, without the line that names the cluster.
func projectsExport(t *testing.T, server string) string {
	t.Helper()
	_, text, _ := strings.Cut(oprc(t, server, "", "export", "--projects").want(t, cli.ExitOK).out, "\n")
	return text
}

// withTeams starts a server with two teams that have resources of every kind. One team exceeds its
// limits.
func withTeams(t *testing.T) (server string) {
	t.Helper()
	server = startOwned(t)
	oprc(t, server, "", "create", "cluster", "east", "--url", "http://127.0.0.1:1").want(t, cli.ExitOK)
	for _, team := range []string{"shared", "shop", "bank"} {
		oprc(t, server, "", "project", "create", team).want(t, cli.ExitOK)
		needs := ""
		if team != "shared" {
			needs = "dependencies: [shared-p]\n"
		}
		text := fmt.Sprintf("name: %[1]s-p\n%[2]sclasses: [{key: C}]\n---\nkey: %[1]s-d\npackage_name: %[1]s-p\nclass_key: C\ntarget_envs: [east]\n---\nruntime_states:\n- {key: %[1]s-s, class_key: C, deployment_id: %[1]s-d}\n", team, needs)
		oprc(t, server, text, "apply", "-f", "-", "--project", team).want(t, cli.ExitOK)
		oprc(t, server, "", "access", "grant", "developer", "corp:"+team, "--project", team).want(t, cli.ExitOK)
	}
	oprc(t, server, "name: free\n", "apply", "-f", "-").want(t, cli.ExitOK)
	oprc(t, server, "", "access", "grant", "viewer", "group/corp:all", "--project", "shop").want(t, cli.ExitOK)
	oprc(t, server, "", "access", "grant", "admin", "corp:root").want(t, cli.ExitOK)
	oprc(t, server, "", "project", "set", "shop", "--max-packages", "5", "--max-bytes", "1").want(t, cli.ExitOK)
	oprc(t, server, "", "token", "create", "secret", "--role", "viewer", "--project", "bank").want(t, cli.ExitOK)
	return server
}

// TestExportsSayProjects: an import restores documents to their projects, both in an empty cluster
// and in one that has changed. Exporting again gives the same result.
func TestExportsSayProjects(t *testing.T) {
	t.Parallel()
	first, second := withTeams(t), startOwned(t)
	want := projectsExport(t, first)
	contains(t, want, "projects:\n  - name: shop\n    created_at: ", "    limits:\n      packages: 5\n      bytes: 1\n", "group: corp:all\n", "principal: corp:bank\n",
		"project: shop\nname: shop-p\n", "project: default\nname: free\n", "project: bank\n    key: bank-s\n")
	for _, hidden := range []string{"corp:root", "sha256", "secret", "created_by"} {
		if strings.Contains(want, hidden) {
			t.Errorf("the export has %s in it:\n%s", hidden, want)
		}
	}
	if plain := exportOf(t, first); strings.Contains(plain, "project") {
		t.Errorf("an export that nobody wanted projects in has them:\n%s", plain)
	}
	oprc(t, second, want, "import", "-f", "-").want(t, cli.ExitOK)
	equal(t, projectsExport(t, second), want)
	r := oprc(t, second, want, "import", "-f", "-", "--prune").want(t, cli.ExitOK)
	if strings.Count(r.out, " unchanged\n") != strings.Count(r.out, "\n") {
		t.Errorf("imported once more:\n%s", r.out)
	}
	// Others have their own projects meanwhile, and somebody changed these.
	oprc(t, second, "", "project", "create", "later").want(t, cli.ExitOK)
	oprc(t, second, "name: later-p\n", "apply", "-f", "-", "--project", "later").want(t, cli.ExitOK)
	oprc(t, second, "", "project", "set", "shop", "--max-packages", "6", "--max-bytes", "none").want(t, cli.ExitOK)
	oprc(t, second, "name: more\n", "apply", "-f", "-", "--project", "shop").want(t, cli.ExitOK)
	oprc(t, second, "", "delete", "package", "shop-p", "--cascade").want(t, cli.ExitOK)
	oprc(t, second, "", "project", "move", "bank-p", "--to", "later").want(t, cli.ExitOK)
	oprc(t, second, "", "access", "revoke", "developer", "corp:shop", "--project", "shop").want(t, cli.ExitOK)
	r = oprc(t, second, want, "import", "-f", "-", "--prune").want(t, cli.ExitOK)
	contains(t, r.out, "project/shop updated", "package/shop-p created", "package/bank-p moved to project bank", "package/more deleted")
	oprc(t, second, "", "get", "package", "later-p").want(t, cli.ExitOK)
	oprc(t, second, "", "delete", "package", "later-p").want(t, cli.ExitOK)
	oprc(t, second, "", "project", "delete", "later").want(t, cli.ExitOK)
	equal(t, projectsExport(t, second), want)
}

// TestImportIntoOneProject leaves the others alone, also when it prunes.
func TestImportIntoOneProject(t *testing.T) {
	t.Parallel()
	server := withTeams(t)
	r := oprc(t, server, "name: shop-p\nclasses: [{key: C}]\n# end of export: 1 document\n", "import", "-f", "-", "--prune", "--project", "bank")
	contains(t, r.want(t, cli.ExitFailure).err, `package "shop-p" is in a project that this request may not change`)
	r = oprc(t, server, "name: new\n# end of export: 1 document\n", "import", "-f", "-", "--prune", "--project", "bank").want(t, cli.ExitOK)
	equal(t, r.out, "package/new created\ndeployment/bank-d deleted\npackage/bank-p deleted\n")
	// The output of get names the project too, but only an export determines the project.
	shown := oprc(t, server, "", "get", "package", "shop-p", "-o", "yaml").want(t, cli.ExitOK).out
	contains(t, shown, "project: shop")
	oprc(t, server, strings.ReplaceAll(strings.Replace(shown, "project: shop", "project: gone", 1), "shop-p", "copy"), "import", "-f", "-", "--project", "bank").want(t, cli.ExitOK)
	whole := projectsExport(t, server)
	contains(t, oprc(t, server, whole, "import", "-f", "-", "--project", "bank").want(t, cli.ExitUsage).err, "leave out --project")
	contains(t, oprc(t, server, whole, "apply", "-f", "-").want(t, cli.ExitUsage).err, "only oprc-pm import accepts")
	for _, wrong := range []string{"projects: [{name: A}]", "projects: [{name: a, grants: [{role: admin, principal: x}]}]", "projects: [{name: a, limits: {packages: -1}}]", "projects: [{name: a}, {name: a}]"} {
		oprc(t, server, wrong, "import", "-f", "-").want(t, cli.ExitUsage)
	}
	equal(t, projectsExport(t, server), whole)
}
